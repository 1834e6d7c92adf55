/**
 * What the test does with the chart. A scenario is a list of named steps, which run in order in a namespace of their own.
 * A step throws if it fails, and may return a note to print.
 */
import { deepStrictEqual, match, notStrictEqual, ok, strictEqual } from 'node:assert';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../client/node.ts';
import type { Seaweed } from '../../tools/harness/seaweed.ts';
import { issueCertificate } from './authority.ts';
import { startBucket } from './bucket.ts';
import { productImage } from './images.ts';
import { waitFor } from './kubernetes.ts';
import { commandsUnder, commandUnder, shell } from './manual.ts';
import { idsUpTo, type Release } from './release.ts';
import { attempt, run } from './shell.ts';

export type Scenario = (release: Release) => Readonly<Record<string, () => Promise<unknown>>>;

/** The test's Kubernetes has a single host, so the pods must share it. */
const helmInstall = (values: readonly string[]): Promise<string> =>
  shell(`${commandUnder('Install', 'helm install')} --set ${['onePodPerHost=false', ...values].join(',')}`);

/** Checks that the cluster has settled, and that the traffic has come through without a failure. */
async function recovered(release: Release, replicas: number): Promise<string> {
  await release.settled(replicas);
  return release.traffic.flows();
}

/** Installs the chart with `values`, and starts the traffic. */
async function install(release: Release, replicas: number, ...values: readonly string[]): Promise<string> {
  await shell(commandUnder('Install', 'kubectl create secret'));
  await helmInstall(values);
  release.traffic.start(release.url, await release.token());
  return recovered(release, replicas);
}

async function uninstall(release: Release): Promise<void> {
  await shell('helm uninstall log --wait');
  await waitFor('the pods to go', async () => (await release.pods()).length === 0);
}

async function status(replicas: number): Promise<void> {
  const output = await shell(commandUnder('Install', 'kubectl exec'));
  const voters = [...output.matchAll(/^ *(\d+) +(?:votes|leads) +up\b/gm)].map(([, id]) => Number(id));
  deepStrictEqual(voters, idsUpTo(replicas), `status did not list every voter as up:\n${output}`);
}

/** Shows that the chart's pods were admitted by a profile that is really enforced. */
async function refusesOrdinaryPod(): Promise<void> {
  const { stderr } = await attempt(['kubectl', 'run', 'ordinary', '--image=unused', '--dry-run=server']);
  match(stderr, /forbidden: violates PodSecurity "restricted/);
}

async function rollingUpdate(release: Release): Promise<string> {
  const { repository, tag } = productImage;
  await run(['ctr', '--namespace=k8s.io', 'images', 'tag', `${repository}:${tag}`, `${repository}:next`]);
  const before = await release.uids();
  await shell(...commandsUnder('Upgrade').map((command) => command.replace('=TAG', '=next')));
  ok(!(await release.uids()).some((uid) => before.includes(uid)), 'helm returned before every pod was replaced');
  return recovered(release, 3);
}

async function evictLeader(release: Release): Promise<string> {
  await release.mayEvict();
  const leader = (await release.view()).nodes.find(({ is_leader }) => is_leader)?.id;
  ok(leader !== undefined, 'the cluster has no leader');
  const before = await release.uids();
  const first = await release.evict(leader);
  strictEqual(first.code, 0, first.stderr);
  const second = await release.evict((leader % 3) + 1);
  notStrictEqual(second.code, 0, 'a second pod was evicted while the first was still away');
  match(second.stderr, /would violate the pod's disruption budget/);
  await waitFor('the evicted pod to go', async () => !(await release.uids()).includes(before[leader - 1]!));
  const note = await recovered(release, 3);
  deepStrictEqual((await release.uids()).toSpliced(leader - 1, 1), before.toSpliced(leader - 1, 1));
  return note;
}

async function loseVolume(release: Release): Promise<string> {
  const votingDisk = async (): Promise<string | undefined> =>
    (await release.view()).nodes.find(({ id, role }) => id === 2 && role === 'votes')?.disk;
  const [volume, disk] = [await release.volumeOf(2), await votingDisk()];
  await shell(...commandsUnder('Replace a volume'));
  const note = await recovered(release, 3);
  notStrictEqual(await release.volumeOf(2), volume, 'the pod still has its old volume');
  notStrictEqual(await votingDisk(), disk, 'the lost disk still has the vote');
  return note;
}

/** Follows a section of the docs that changes the number of replicas. The three oldest pods must keep running. */
async function scale(release: Release, heading: string, replicas: number): Promise<string> {
  const before = (await release.uids()).slice(0, 3);
  await shell(...commandsUnder(heading));
  const note = await recovered(release, replicas);
  deepStrictEqual((await release.uids()).slice(0, 3), before, 'scaling has restarted a pod');
  await status(replicas);
  return note;
}

const lifecycle: Scenario = (release) => ({
  'helm install forms a cluster of three': () => install(release, 3),
  'the command in a pod shows the status': () => status(3),
  'the namespace refuses a pod that is not restricted': refusesOrdinaryPod,
  'a rolling update replaces every pod': () => rollingUpdate(release),
  'the leader is evicted, and a second eviction is refused': () => evictLeader(release),
  'a deleted volume heals by itself': () => loseVolume(release),
  'one helm upgrade grows the cluster to five voters': () => scale(release, 'Grow', 5),
  'voters and helm upgrade shrink it to three': () => scale(release, 'Shrink', 3),
  'it grows again, with the ids that were removed': () => scale(release, 'Grow', 5),
  'no call has failed, and no message is lost or doubled': () => release.audit(),
});

const tls: Scenario = (release) => ({
  'helm install serves HTTPS with a certificate from a Secret': async () => {
    // The certificate has no loopback name. The second name lets the test read from each pod.
    const hosts = [`DNS:log.${release.namespace}.svc`, `DNS:*.log-peers.${release.namespace}.svc`];
    const { cert, key } = await issueCertificate(release.folder, 'log', hosts);
    await run(['kubectl', 'create', 'secret', 'tls', 'log-tls', `--cert=${cert}`, `--key=${key}`]);
    release.scheme = 'https';
    return install(release, 3, 'tlsSecret=log-tls');
  },
  'the command in a pod shows the status': () => status(3),
  'a read without the token is refused': async () => {
    strictEqual((await fetch(`${release.url}/messages`)).status, 401);
  },
  'no call has failed, and no message is lost or doubled': () => release.audit(),
});

const single: Scenario = (release) => ({
  'helm install starts a single replica': () => install(release, 1, 'replicas=1'),
  'the command in a pod shows the status': () => status(1),
  'no call has failed, and no message is lost or doubled': () => release.audit(),
  'the log outlives helm uninstall': async () => {
    await uninstall(release);
    await helmInstall(['replicas=1']);
    await release.settled(1);
    return release.audit();
  },
});

const restore: Scenario = (release) => {
  const valuesFile = join(release.folder, 'log.yaml');
  const restoreCommands = (flags = ''): readonly string[] =>
    commandsUnder('Restore').map((line) => line.replace('log.yaml', `${valuesFile} ${flags}`));
  const firstKeptId = 3;
  let bucket: Seaweed;
  let firstTimeline: string;
  return {
    'helm install archives to S3, with keys from a Secret': async () => {
      bucket = await startBucket();
      const { AWS_ENDPOINT_URL: endpoint, AWS_REGION: region, ...keys } = bucket.env;
      const literals = Object.entries(keys).map(([name, value]) => `--from-literal=${name}=${value}`);
      await run(['kubectl', 'create', 'secret', 'generic', 'log-s3', ...literals]);
      const values = {
        image: { repository: productImage.repository },
        existingSecret: 'log-keys',
        onePodPerHost: false,
        archive: { url: `${bucket.url}/log`, existingSecret: 'log-s3', endpoint, region },
      };
      writeFileSync(valuesFile, JSON.stringify(values));
      await shell(commandUnder('Install', 'kubectl create secret'), `helm install log ./chart -f ${valuesFile} --wait`);
      release.traffic.start(release.url, await release.token());
      return recovered(release, 3);
    },
    'a trim removes the oldest messages from the volumes': async () => {
      await shell(`kubectl exec log-1 -- distributed-log trim ${firstKeptId} --yes`);
      return recovered(release, 3);
    },
    'every message reaches the bucket': async () => {
      const note = await release.audit();
      firstTimeline = await release.archived();
      return note;
    },
    'the release and all its volumes are deleted': async () => {
      await uninstall(release);
      await run(['kubectl', 'delete', 'pvc', '--all']);
    },
    'a restore of a wrong timeline fails, and names the right one': async () => {
      const commands = restoreCommands('--set restore.timeline=abcdefabcdefabcd-abcdefab');
      const output = await shell(...commands.slice(0, commands.indexOf('kubectl logs job/log-restore') + 1));
      ok(output.includes('has no timeline') && output.includes(firstTimeline), output);
      await shell(
        'kubectl wait --for=condition=failed job/log-restore',
        'kubectl delete job/log-restore pvc/data-log-1',
      );
    },
    'restore.yaml and helm install bring back three voters': async () => {
      const output = await shell(...restoreCommands());
      await release.settled(3);
      await status(3);
      strictEqual((await release.view()).first_id, firstKeptId);
      return /^Restored .*/m.exec(output)?.[0];
    },
    'every message is back with its id, even the trimmed ones': () => release.audit(),
    'a new message gets a new id, and reaches a new timeline': async () => {
      const log = connect(release.url, { auth: await release.token() });
      const { id } = await log.append('after the restore').finally(() => log.close());
      const [lastId] = (await release.traffic.finish()).at(-1)!;
      ok(id > lastId, `id ${id} was used before the restore`);
      notStrictEqual(await release.archived(), firstTimeline);
      await bucket.stop();
    },
  };
};

export const scenarios: Readonly<Record<string, Scenario>> = { lifecycle, tls, single, restore };
