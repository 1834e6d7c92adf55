/** How `deploy` turns the archive on and keeps it on, and how `destroy` spares it, against a fake gcloud. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { YAML } from 'zx';
import { differencesOf, fixesOf, shellLine } from '../../scripts/cloud/step.ts';
import type { Outcome } from '../../scripts/cloud/world.ts';
import { readConfig } from '../../server/config.ts';
import {
  digest,
  errors,
  exitOf,
  FakeCloudWorld,
  failure,
  faultsOf,
  fine,
  missing,
  project,
  stepsOf,
} from './cloudWorld.ts';

const url = 'gs://demo-project-distributed-log';
const member = `serviceAccount:distributed-log@${project}.iam.gserviceaccount.com`;
const bucket = { name: url.slice(5), uniform_bucket_level_access: true, public_access_prevention: 'enforced' };
const disk = (labels: object) => ({ name: 'log-node-1-data', zone: 'zones/us-central1-a', sizeGb: '20', labels });

/** A project in which commands that contain one of these texts get its answer, and nothing else exists. */
const projectWith = (answers: Readonly<Record<string, Outcome>> = {}): FakeCloudWorld =>
  new FakeCloudWorld((argv) => {
    const line = argv.join(' ');
    const [, answer] = Object.entries(answers).find(([text]) => line.includes(text)) ?? [];
    if (answer || line.includes('projects describe')) return answer;
    if (line.includes(' list ')) return fine([]);
    return / (?:describe|get-iam-policy|list-instances|get-named-ports) /.test(line) ? missing : undefined;
  });
const withDisk = (labels: object) => ({ 'disks list': fine([disk(labels)]), 'disks describe': fine(disk(labels)) });
const withBucket = {
  'buckets list': fine([{ name: 'another' }, bucket]),
  'buckets get-iam-policy': fine({ bindings: [{ role: 'roles/storage.objectUser', members: [member] }] }),
};
const listFailure = (text: string): Outcome => failure(`ERROR: (gcloud.storage.buckets.list) ${text}`);
const denied = listFailure('HTTPError 403: me@example.org does not have storage.buckets.list access to the project.');

const deploy = (world: FakeCloudWorld, ...more: readonly string[]): Promise<number> =>
  exitOf(world, 'deploy', '--open', '--image', digest, '--no-wait', ...more);
/** The changes to the bucket and to the disks' labels, without their flags. */
const changesOf = ({ changes }: FakeCloudWorld): readonly string[] =>
  changes.filter((line) => / storage |-labels /.test(line)).map((line) => line.replace(/^gcloud | --.*/g, ''));

/** The archive of each node, as the node reads it from the settings that were written for its VM. */
const archivesOf = ({ files }: FakeCloudWorld): readonly (string | undefined)[] =>
  [...files.values()].map((text) => {
    const { write_files } = YAML.parse(text) as { write_files: { path: string; content: string }[] };
    const lines = write_files.find(({ path }) => path.endsWith('node.env'))!.content.matchAll(/^(\w+)=(.*)$/gm);
    const outcome = readConfig(Object.fromEntries([...lines].map((match) => match.slice(1))), () => 'x'.repeat(64));
    if ('faults' in outcome) throw new Error(JSON.stringify(outcome));
    return outcome.ok.archive?.location.url;
  });

const Deploy = suite('cloud deploy with an archive');

Deploy('creates a private bucket near the leader, and grants access to it alone', async () => {
  const world = projectWith();
  assert.is(await deploy(world, '--archive', '--leader', 'europe'), 0);
  const lineWith = (text: string): string => world.changes.find((line) => line.includes(text)) ?? '';
  assert.equal(changesOf(world), [`storage buckets create ${url}`, `storage buckets add-iam-policy-binding ${url}`]);
  assert.match(
    lineWith('buckets create'),
    '--location=europe-west1 --uniform-bucket-level-access --public-access-prevention --soft-delete-duration=0',
  );
  assert.equal(
    world.changes.filter((line) => line.includes('roles/storage')),
    [lineWith('buckets add-iam-policy-binding')],
  );
  assert.match(lineWith('roles/storage'), `--member=${member} --role=roles/storage.objectUser`);
  assert.match(lineWith('disks create'), ',archive=on');
  assert.equal(archivesOf(world), [url, url, url]);
  assert.match(world.said.join('\n'), `Archive         ${url}`);
  // A node needs a token that may write, the metadata server that issues it, and a route to Cloud Storage.
  assert.match(lineWith('instances create'), '--scopes=cloud-platform');
  assert.match([...world.files.values()][0]!, /docker run .*--name=distributed-log .*--network=host/);
  assert.match(lineWith('subnets create'), '--enable-private-ip-google-access');
});
Deploy('shows all of that in a dry run', async () => {
  const world = projectWith();
  assert.is(await deploy(world, '--archive', '--dry-run'), 0);
  assert.equal(world.ran, []);
  assert.match(world.said.join('\n'), /storage buckets create [\s\S]*storage buckets add-iam-policy-binding /);
  assert.equal(archivesOf(world), [url, url, url]);
});
Deploy('adds the archive to a running cluster, and says that it needs an update', async () => {
  const vm = { machineType: 'e2-micro', networkInterfaces: [{ networkIP: '10.80.1.10' }], status: 'RUNNING' };
  const world = projectWith({ ...withDisk({}), 'instances describe': fine(vm) });
  assert.is(await deploy(world, '--archive'), 0);
  assert.is(changesOf(world).at(-1), 'compute disks add-labels log-node-1-data');
  assert.match(world.changes.join('\n'), /add-metadata log-node-1 .*user-data=/);
  assert.equal(archivesOf(world), [url]);
  assert.match(world.said.join('\n'), 'changed settings: takes effect when the node restarts');
});
Deploy('keeps the archive with or without the flag, even if the VMs are gone', async () => {
  for (const given of [['--archive'], []]) {
    const world = projectWith({ ...withDisk({ archive: 'on' }), ...withBucket });
    assert.is(await deploy(world, ...given), 0);
    assert.equal(changesOf(world), []);
    assert.equal(archivesOf(world), [url]);
    assert.is(world.said.join().includes('the log is still archived'), given.length === 0);
  }
});
Deploy('stops archiving only with --no-archive, and leaves the bucket', async () => {
  const world = projectWith({ ...withDisk({ archive: 'on' }), ...withBucket });
  assert.is(await deploy(world, '--set', 'ARCHIVE_URL=gs://another'), 1);
  assert.match(errors.join(''), `this log is archived in ${url}`);
  assert.equal(world.changes, []);
  assert.is(await deploy(world, '--no-archive'), 0);
  assert.equal(changesOf(world), ['compute disks remove-labels log-node-1-data']);
  assert.equal(archivesOf(world), [undefined]);
  assert.match(world.said.join('\n'), 'distributed-log archive off');
});
Deploy('does not touch Cloud Storage for a log without an archive', async () => {
  const world = projectWith({ ...withDisk({}), ' storage ': denied });
  assert.is(await deploy(world), 0);
  assert.equal(archivesOf(world), [undefined]);
});
Deploy('stops early if another project owns the name', async () => {
  const world = projectWith({
    'buckets create': failure('HTTPError 409: The requested bucket name is not available.'),
  });
  assert.is(await deploy(world, '--archive'), 1);
  assert.match(errors.join(''), 'Another project owns this bucket name');
  assert.match(world.changes.at(-1)!, 'buckets create');
});
Deploy('makes a bucket private again', () => {
  const look = stepsOf('--open', '--archive').find(({ title }) => title.startsWith('archive bucket'))!.look!;
  const [difference] = differencesOf([{ ...bucket, public_access_prevention: 'inherited' }], look);
  assert.match(shellLine(fixesOf(difference!)[0]!), /buckets update .* --public-access-prevention/);
});
Deploy('refuses options that contradict each other', () => {
  assert.match(faultsOf('deploy', '--open', '--archive', '--no-archive'), 'cannot be combined with --no-archive');
  assert.match(faultsOf('deploy', '--open', '--archive', '--set', 'ARCHIVE_URL=gs://other'), 'names another bucket');
  assert.match(faultsOf('destroy', '--delete-archive'), 'requires --delete-data');
});
Deploy.run();

const Destroy = suite('cloud destroy with an archive');
const revoked = `storage buckets remove-iam-policy-binding ${url}`;

Destroy('revokes access, keeps the bucket, and says so', async () => {
  for (const given of [[], ['--delete-data']]) {
    const world = projectWith(withBucket);
    assert.is(await exitOf(world, 'destroy', '--yes', ...given), 0);
    assert.equal(changesOf(world), [revoked]);
    assert.match(world.said.at(-1)!, `The archive in ${url} is kept`);
  }
  const world = projectWith({ 'buckets list': fine([bucket]) });
  assert.is(await exitOf(world, 'destroy'), 0);
  assert.match(world.said.join('\n'), /nothing to remove.*\nThe archive in .* is kept/);
});
Destroy('removes the bucket last, with --delete-archive and after confirmation', async () => {
  const world = projectWith({ ...withDisk({ archive: 'on' }), ...withBucket });
  world.typed = 'no';
  assert.is(await exitOf(world, 'destroy', '--delete-data', '--delete-archive'), 1);
  assert.match(
    world.said.join('\n'),
    `  archive bucket ${url}\nALL MESSAGES ARE LOST with the data disks and the archive`,
  );
  assert.equal(world.changes, []);
  world.typed = project;
  assert.is(await exitOf(world, 'destroy', '--delete-data', '--delete-archive'), 0);
  assert.match(world.changes.at(-1)!, `storage rm ${url} --recursive`);
});
Destroy('works for an account that may not list buckets, unless it must delete one', async () => {
  const world = projectWith({ ...withDisk({}), ' storage ': denied });
  assert.is(await exitOf(world, 'destroy', '--yes', '--delete-data', '--delete-archive'), 1);
  assert.match(errors.join(''), 'needs the role Storage Admin');
  assert.equal(world.changes, []);
  assert.is(await exitOf(world, 'destroy', '--yes', '--delete-data'), 0);
  assert.match(world.changes.join(), 'disks delete');
});
Destroy('does not take a failed listing for a missing bucket', async () => {
  const world = projectWith({ ...withDisk({}), ' storage ': listFailure('HTTPError 503: Backend Error') });
  assert.is(await exitOf(world, 'destroy', '--yes', '--delete-data'), 1);
  assert.equal(world.changes, []);
});
Destroy.run();
