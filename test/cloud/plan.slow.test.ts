/** The deploy plan: its order, what it keeps secret, and that destroy reverses it. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeToken } from '../../http/auth/tokenFile.ts';
import { planOf, removals } from '../../scripts/cloud/plan.ts';
import { repositoryOf } from '../../scripts/cloud/planProject.ts';
import { differencesOf, fixesOf, isAsWanted, shellLine } from '../../scripts/cloud/step.ts';
import { commandsOf, digest, everything, optionsOf, stepsOf } from './cloudWorld.ts';

const Plan = suite('cloud plan');
const titles = (...given: readonly string[]): readonly string[] => stepsOf(...given).map(({ title }) => title);

Plan('is identical for the same options', () => {
  assert.equal(JSON.stringify(stepsOf(...everything)), JSON.stringify(stepsOf(...everything)));
});
Plan('creates dependencies first', () => {
  const all = titles(...everything);
  const order = [
    ['APIs of the project', 'image repository gcr.io'],
    [
      'service account distributed-log',
      'nodes may read distributed-log-cluster-secret',
      'VM log-node-1 in us-central1-a',
    ],
    [
      'network distributed-log',
      'subnet distributed-log-1 in us-central1',
      'internal address 10.80.1.10 in us-central1',
      'VM log-node-1 in us-central1-a',
    ],
    [
      'data disk log-node-3-data in asia-east1-a',
      'VM log-node-3 in asia-east1-a',
      'log-node-3 in log-group-3',
      'log-group-3 behind the load balancer',
    ],
    [
      'security policy distributed-log-known-addresses',
      'backend service distributed-log',
      'allow only listed addresses',
      'port 443 of the address',
      'port 80 of the address',
    ],
    ['certificate for log.example.org', 'HTTPS proxy distributed-log-https', 'port 443 of the address'],
  ];
  for (const chain of order) {
    const places = chain.map((title) => all.indexOf(title));
    assert.ok(
      places.every((place) => place >= 0),
      chain.join(),
    );
    assert.equal(
      places,
      places.toSorted((a, b) => a - b),
      chain.join(),
    );
  }
});
Plan('opens the public port last', () => {
  assert.is(titles('--open').at(-1), 'port 80 of the address');
});
Plan('allows only the balancer, the peers and IAP through the firewall', () => {
  const rules = stepsOf('--open').filter(({ title }) => title.startsWith('firewall'));
  assert.equal(
    rules.map(({ make }) => make[0]?.argv.filter((word) => /^--(rules|source)/.test(word)).join(' ')),
    [
      '--rules=tcp:8080 --source-ranges=130.211.0.0/22,35.191.0.0/16',
      '--rules=tcp:9000 --source-tags=distributed-log',
      '--rules=tcp:22,tcp:8080 --source-ranges=35.235.240.0/20',
    ],
  );
});
Plan('gives no VM a public address, and keeps its disk when it is deleted', () => {
  for (const { make } of stepsOf('--open').filter(({ title }) => title.startsWith('VM '))) {
    assert.match(shellLine(make[0]!), ',no-address');
    assert.match(shellLine(make[0]!), 'auto-delete=no');
    assert.match(shellLine(make[0]!), '--tags=distributed-log,http-server');
  }
});
Plan('allows ten addresses per rule and denies the rest', () => {
  const cidrs = Array.from({ length: 23 }, (_, i) => `203.0.113.${i}`);
  const plan = planOf(optionsOf('deploy', '--allow-cidr', cidrs.join(',')), digest);
  const file = [...plan.files].find(([path]) => path.endsWith('known-addresses.yaml'))?.[1] ?? '';
  const { rules } = JSON.parse(file) as { rules: { action: string; match: { config: { srcIpRanges: string[] } } }[] };
  assert.equal(
    rules.map(({ action }) => action),
    ['allow', 'allow', 'allow', 'deny(403)'],
  );
  assert.equal(
    rules.map(({ match }) => match.config.srcIpRanges.length),
    [10, 10, 3, 1],
  );
  assert.equal(
    rules.flatMap(({ match }) => match.config.srcIpRanges),
    [...cidrs.map((address) => `${address}/32`), '*'],
  );
});
Plan('detaches the policy when all addresses are allowed again', () => {
  const step = stepsOf('--open').find(({ title }) => title === 'allow any address');
  assert.is(step?.look?.isThere?.({ securityPolicy: 'https://x/securityPolicies/p' }), false);
  assert.is(step?.look?.isThere?.({}), true);
  assert.match(shellLine(step!.make[0]!), / --security-policy= /);
});
Plan('makes the first node the leader, unless another is chosen', () => {
  const priorities = (...given: readonly string[]): readonly (string | undefined)[] =>
    [...planOf(optionsOf('deploy', '--open', ...given), digest).files.values()].map(
      (text) => /NODE_PRIORITY=(\d)/.exec(text)?.[1],
    );
  assert.equal(priorities(), ['1', '0', '0']);
  assert.equal(priorities('--leader', 'asia'), ['0', '0', '1']);
  assert.equal(priorities('--leader', 'highest'), ['0', '0', '0']);
});
Plan('finds image repositories by the names of registries', () => {
  const of = (registry: string): readonly string[] => {
    const { project, location, repository } = repositoryOf(registry);
    return [project, location, repository];
  };
  assert.equal(of('gcr.io/p'), ['p', 'us', 'gcr.io']);
  assert.equal(of('eu.gcr.io/p'), ['p', 'europe', 'eu.gcr.io']);
  assert.equal(of('europe-west1-docker.pkg.dev/p/images'), ['p', 'europe-west1', 'images']);
});
Plan.run();

const Secrets = suite('secrets of the plan');

Secrets('appear in no command or file: they are passed on stdin', () => {
  const secret = 'hunter2hunter2hunter2';
  const plan = planOf(optionsOf('deploy', '--api-token-file', '/token', '--plain-http'), digest);
  const steps = [...plan.ground, ...plan.steps];
  const taking = steps.flatMap(commandsOf).filter(({ stdin }) => stdin !== undefined);
  assert.is(taking.length, 2);
  for (const { argv } of taking) assert.ok(argv.includes('--data-file=-'));
  const everywhere = `${JSON.stringify(steps)}${[...plan.files.values()].join()}`;
  assert.not.ok(everywhere.includes(secret));
  // VMs get the names of secrets, never their values.
  for (const content of plan.files.values()) assert.not.match(content, /(?:CLUSTER_SECRET|API_TOKEN)=/);
});
Secrets('include named tokens only as digests', () => {
  const { line, token } = makeToken('anna', ['read']);
  const options = optionsOf('deploy', '--api-token', '--plain-http', '--tokens', '/tokens');
  assert.is(options.access.tokensFile, '/tokens');
  const files = [...planOf(options, digest, line).files.values()].filter((content) => content.includes(line));
  assert.is(files.length, 3);
  for (const content of files) {
    assert.match(content, /TOKENS_FILE=\/\S+\/tokens\n/);
    assert.not.match(content, token);
  }
});
Secrets('are printed as the command that generates them', () => {
  const lines = stepsOf('--api-token', '--plain-http')
    .flatMap(({ make }) => make.map(shellLine))
    .filter((line) => line.includes('|'));
  assert.is(lines.length, 2);
  for (const line of lines) assert.match(line, /^openssl rand -hex 32 \| gcloud secrets create /);
});
Secrets.run();

const Destroy = suite('cloud destroy');
const removed = (...given: readonly string[]): readonly string[] =>
  removals(optionsOf('destroy', ...given)).map(({ title }) => title);

Destroy('removes everything that deploy creates, in reverse order', () => {
  for (const given of [['--open'], everything]) {
    const made = stepsOf(...given).filter(({ remove, keep }) => remove !== undefined && keep !== 'always');
    const wanted = made.map(({ title }) => title).toReversed();
    const all = removed('--delete-data', '--delete-archive');
    assert.equal(
      all.filter((title) => wanted.includes(title)),
      wanted,
    );
  }
});
Destroy('knows how each step is removed: by itself, with another, or never', () => {
  const steps = stepsOf(...everything);
  for (const { title, remove, keep, goesWith } of steps) {
    assert.ok(remove !== undefined || keep === 'always' || goesWith !== undefined, title);
    if (goesWith !== undefined)
      assert.ok(
        steps.some((step) => step.title === goesWith && step.remove),
        title,
      );
  }
});
Destroy('keeps disks and secrets unless told otherwise, and always keeps the image repository', () => {
  const isData = (title: string): boolean => /^(?:data disk|secret) /.test(title);
  assert.is(removed().filter(isData).length, 0);
  assert.is(removed('--delete-data').filter(isData).length, 5);
  assert.not.ok(removed('--delete-data').some((title) => /repository|APIs/.test(title)));
});
Destroy('closes the public port first', () => {
  assert.is(removed()[0], 'port 80 of the address');
});
Destroy.run();

const Differences = suite('comparing with existing resources');

Differences('covers only the fields that the plan specifies', () => {
  const look = stepsOf('--open').find(({ title }) => title === 'health check distributed-log-live')!.look!;
  const found = {
    checkIntervalSec: 10,
    timeoutSec: 5,
    healthyThreshold: 2,
    unhealthyThreshold: 3,
    kind: 'x',
    httpHealthCheck: { requestPath: '/health/live' },
  };
  assert.equal(differencesOf(found, look), []);
  const other = differencesOf({ ...found, timeoutSec: 9 }, look);
  assert.equal(
    other.map(({ expectation }) => expectation.what),
    ['check timing'],
  );
  assert.match(shellLine(fixesOf(other[0]!)[0]!), 'health-checks update http');
});
Differences('restores traffic to a node that an update left drained', () => {
  const look = stepsOf('--open').find(({ title }) => title === 'log-group-1 behind the load balancer')!.look!;
  const found = (capacityScaler: number) => ({ backends: [{ group: 'https://x/log-group-1', capacityScaler }] });
  assert.equal(differencesOf(found(1), look), []);
  const [drained] = differencesOf(found(0), look);
  assert.match(
    shellLine(fixesOf(drained!)[0]!),
    '--instance-group=log-group-1 --instance-group-zone=us-central1-a --capacity-scaler=1',
  );
});
Differences('says what a larger disk still needs', () => {
  const look = stepsOf('--open', '--disk-gb', '50').find(({ title }) => title.startsWith('data disk'))!.look!;
  const [smaller] = differencesOf({ sizeGb: '20' }, look);
  assert.match(smaller?.expectation.note ?? '', 'npm run cloud -- update');
  assert.equal(differencesOf({ sizeGb: '60' }, look), []);
});
Differences('prints commands that can be pasted into a shell', () => {
  assert.is(shellLine({ argv: ['a', '--b=c d', "it's", '', '--e='] }), "a --b='c d' 'it'\\''s' '' --e=");
});
Differences('ignores order and number formatting', () => {
  assert.ok(isAsWanted(['b', 'a'], ['a', 'b']));
  assert.not.ok(isAsWanted(['a'], ['a', 'b']));
  assert.not.ok(isAsWanted(['a', 'b', 'c'], ['a', 'b']));
  assert.ok(isAsWanted('20', 20));
  assert.ok(isAsWanted(undefined, null));
});
Differences.run();
