/** Executes a plan against a fake gcloud: repeated runs, interrupted runs, errors and missing permissions. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { adviceFor, isMissing } from '../../scripts/cloud/advice.ts';
import { Runner } from '../../scripts/cloud/run.ts';
import type { Step } from '../../scripts/cloud/step.ts';
import { Stop } from '../../scripts/cloud/world.ts';
import { digest, errors, exitOf, FakeCloudWorld, failure, fine, missing, project } from './cloudWorld.ts';

const step = (title: string, more: Partial<Step> = {}): Step => ({
  title,
  look: { argv: ['gcloud', 'describe', title] },
  make: [{ argv: ['gcloud', 'create', title] }],
  remove: [{ argv: ['gcloud', 'delete', title] }],
  ...more,
});
/** A fake gcloud in which the named resources exist. */
const held = (
  there: Set<string>,
  more?: (argv: readonly string[]) => ReturnType<typeof fine> | undefined,
): FakeCloudWorld =>
  new FakeCloudWorld((argv) => {
    const [, verb, name = ''] = argv;
    const special = more?.(argv);
    if (special) return special;
    if (verb === 'describe') return there.has(name) ? fine({ name }) : missing;
    if (verb === 'create') there.add(name);
    if (verb === 'delete') there.delete(name);
    return fine();
  });
const runner = (world: FakeCloudWorld): Runner => new Runner(world, () => Promise.resolve('s3cret'));
const stopOf = async (act: Promise<unknown>): Promise<string> => {
  try {
    await act;
  } catch (error) {
    if (error instanceof Stop) return error.message;
    throw error;
  }
  return '';
};

const Run = suite('cloud runner');

Run('creates what is missing, in order, and nothing on a second run', async () => {
  const world = held(new Set(['b']));
  await runner(world).make([step('a'), step('b'), step('c')]);
  assert.equal(world.changes, ['gcloud create a', 'gcloud create c']);
  await runner(world).make([step('a'), step('b'), step('c')]);
  assert.is(world.changes.length, 2);
  assert.ok(world.said.some((line) => line.includes('ok       b')));
});
Run('removes what exists, and skips the rest', async () => {
  const world = held(new Set(['a', 'c']));
  assert.is(await runner(world).remove([step('c'), step('b'), step('a')]), 2);
  assert.equal(world.changes, ['gcloud delete c', 'gcloud delete a']);
});
Run('resumes an interrupted run', async () => {
  const there = new Set<string>();
  let breaks = true;
  const world = held(there, ([, verb, name]) =>
    breaks && verb === 'create' && name === 'b' ? failure('boom') : undefined,
  );
  const said = await stopOf(runner(world).make([step('a'), step('b'), step('c')]));
  assert.match(said, /failed: b\n\n {2}gcloud create b\n\n {2}boom\n\nThen run the same command again/);
  breaks = false;
  await runner(world).make([step('a'), step('b'), step('c')]);
  assert.equal([...there], ['a', 'b', 'c']);
});
Run('fixes the differences that it can, and says what is left to do', async () => {
  const fix = { argv: ['gcloud', 'update', 'a'] };
  const look = {
    argv: ['gcloud', 'describe', 'a'],
    expects: [{ what: 'size', wanted: 2, of: () => 1, fix, note: 'restart it' }],
  };
  const world = held(new Set(['a']));
  assert.equal(await runner(world).make([step('a', { look })]), ['restart it']);
  assert.equal(world.changes, ['gcloud update a']);
});
Run('stops at a difference that it cannot fix, and says how to continue', async () => {
  const look = { argv: ['gcloud', 'describe', 'a'], expects: [{ what: 'zone', wanted: 'x', of: () => 'y' }] };
  const world = held(new Set(['a']));
  const said = await stopOf(runner(world).make([step('a', { look }), step('b')]));
  assert.match(said, /zone: "y"; wanted: "x"[\s\S]*gcloud delete a/);
  assert.equal(world.changes, []);
  assert.not.match(await stopOf(runner(world).make([step('a', { look, keep: 'data' })])), 'gcloud delete');
});
Run('does not mistake a denied lookup for a missing resource', async () => {
  const world = held(new Set(), ([, verb]) =>
    verb === 'describe' ? failure('PERMISSION_DENIED: no access, or it was not found') : undefined,
  );
  assert.match(await stopOf(runner(world).make([step('a')])), /failed: to check a[\s\S]*lacks a permission/);
  assert.equal(world.changes, []);
});
Run('accepts "already exists" only from a step that has a lookup', async () => {
  const world = held(new Set(), ([, verb]) => (verb === 'create' ? failure('it already exists') : undefined));
  assert.is(await stopOf(runner(world).perform([step('a')])), '');
  const { look: _, ...always } = step('a');
  assert.match(await stopOf(runner(world).perform([always])), 'failed: a');
});
Run("gives a step's own hint instead of advice about Google", async () => {
  const world = new FakeCloudWorld(() => failure('Connection refused'));
  const steps = [{ title: 'checking podman', make: [{ argv: ['podman', 'version'] }], next: 'Start it.' }];
  const said = await stopOf(runner(world).perform(steps));
  assert.is(said, 'failed: checking podman\n\n  podman version\n\n  Connection refused\n\nStart it.');
});
Run('does not show the output of a failed command that feeds a pipe', async () => {
  const world = new FakeCloudWorld(() => ({ code: 1, stdout: 's3cret', stderr: 'boom' }));
  const said = await stopOf(runner(world).perform([{ title: 'a', make: [{ argv: ['login'], from: ['token'] }] }]));
  assert.match(said, 'token | login\n\n  boom');
  assert.not.match(said, 's3cret');
  assert.equal(world.ran, ['token']);
});
Run('retries transient errors, but not forever', async () => {
  let tries = 0;
  const make = [{ argv: ['gcloud', 'create', 'a'], retryOn: /does not exist/ }];
  const world = held(new Set(), ([, verb]) =>
    verb === 'create' && ++tries < 4 ? failure('account does not exist') : undefined,
  );
  await runner(world).make([step('a', { make })]);
  assert.is(tries, 4);
  const never = held(new Set(), ([, verb]) => (verb === 'create' ? failure('account does not exist') : undefined));
  assert.match(await stopOf(runner(never).make([step('a', { make })])), 'failed: a');
});
Run('waits long enough for a newly enabled API', async () => {
  const world = held(new Set(), ([, verb]) =>
    verb === 'create' && world.now() < 4 * 60_000
      ? failure('Secret Manager API has not been used in project 1 before or it is disabled')
      : undefined,
  );
  await runner(world).make([step('a')]);
  assert.equal(world.changes.at(-1), 'gcloud create a');
});
Run('passes a secret on stdin, and never shows it on failure', async () => {
  const make = [{ argv: ['gcloud', 'create', 'a'], stdin: { secret: 'token', shown: 'openssl rand' } as const }];
  const world = held(new Set(), ([, verb]) => (verb === 'create' ? failure('boom') : undefined));
  const said = await stopOf(runner(world).make([step('a', { make })]));
  assert.equal(world.stdins, ['s3cret']);
  assert.match(said, 'openssl rand | gcloud create a');
  assert.not.match(said + world.said.join() + world.ran.join(), 's3cret');
});
Run('runs an identical lookup only once per round', async () => {
  const look = { argv: ['gcloud', 'describe', 'x'] };
  const world = held(new Set(['x']));
  await runner(world).make([step('a', { look }), step('b', { look }), step('c', { look })]);
  assert.is(world.ran.length, 1);
});
Run.run();

const Words = suite('gcloud error messages');

Words('about a missing resource are recognised in all their forms', () => {
  for (const said of [
    "ERROR: (gcloud.compute.networks.describe) Could not fetch resource:\n - The resource 'projects/p/global/networks/n' was not found",
    'ERROR: (gcloud.secrets.describe) NOT_FOUND: Secret [projects/1/secrets/s] not found.',
  ])
    assert.ok(isMissing(said), said);
  for (const said of ['PERMISSION_DENIED: … or it was not found', 'quota exceeded', ''])
    assert.not.ok(isMissing(said), said);
});
Words('map to advice', () => {
  assert.match(adviceFor('code: ZONE_RESOURCE_POOL_EXHAUSTED') ?? '', '--zones');
  assert.match(adviceFor('Billing must be enabled for activation') ?? '', 'billing');
  assert.is(adviceFor('something new'), undefined);
});
Words.run();

// --------------------------------------------------------------------------------------------------- whole commands

const loggedIn = (
  more: (line: string, argv: readonly string[]) => ReturnType<typeof fine> | undefined = () => undefined,
): FakeCloudWorld =>
  new FakeCloudWorld((argv) => {
    const line = argv.join(' ');
    const special = more(line, argv);
    if (special) return special;
    if (/ list .*--filter=labels/.test(line)) return fine([]);
    if (
      / (?:describe|get-iam-policy|list-instances|get-named-ports|services list) /.test(line) &&
      !line.includes('projects describe')
    )
      return line.includes('services list') ? fine([]) : missing;
    return fine({});
  });

const Commands = suite('npm run cloud');

Commands('does nothing without gcloud, a login, a project, or podman', async () => {
  const cases: readonly (readonly [broken: RegExp, words: string, stderr?: string])[] = [
    [/^gcloud version/, 'gcloud cannot be run'],
    [/^gcloud projects describe/, 'gcloud auth login', 'You do not currently have an active account selected.'],
    [/^gcloud projects describe/, 'is not visible to this account'],
    [/^(?:podman|docker) --version/, 'requires podman or docker'],
  ];
  for (const [broken, words, stderr = 'command not found'] of cases) {
    const world = loggedIn((line) => (broken.test(line) ? { code: 127, stdout: '', stderr } : undefined));
    assert.is(await exitOf(world, 'deploy', '--open'), 1);
    assert.match(errors.join(''), words);
    assert.equal(
      world.changes.filter((line) => !/ --version/.test(line)),
      [],
    );
  }
});
Commands('exits with 2 for invalid options, and runs nothing', async () => {
  const world = loggedIn();
  assert.is(await exitOf(world, 'deploy'), 2);
  assert.is(await exitOf(world, 'dploy'), 2);
  assert.match(errors.join(''), 'dploy: unknown command; the commands are deploy, status');
  assert.equal(world.ran, []);
});
Commands('prints the whole plan in a dry run, runs nothing, and writes the files that it names', async () => {
  const world = new FakeCloudWorld(() => failure('nothing may run'));
  assert.is(await exitOf(world, 'deploy', '--api-token', '--plain-http', '--dry-run'), 0);
  assert.equal(world.ran, []);
  const named = world.said.join('\n').match(/results\/cloud\/[\w./-]+/g) ?? [];
  assert.is(named.length, 3);
  for (const path of named) assert.ok(world.files.has(path), path);
  assert.is(await exitOf(world, 'destroy', '--dry-run'), 0);
  assert.equal(world.ran, []);
});
Commands('keeps a cluster where its data is', async () => {
  const disks = ['a', 'b', 'c'].map((zone, i) => ({
    name: `log-node-${i + 1}-data`,
    zone: `https://x/zones/us-west1-${zone}`,
  }));
  const world = loggedIn((line) => (line.includes('disks list') ? fine(disks) : undefined));
  assert.is(await exitOf(world, 'deploy', '--open', '--image', digest, '--regions', 'us-central1'), 1);
  assert.match(
    errors.join(''),
    'the data of this cluster is in us-west1-a, us-west1-b, us-west1-c, not in us-central1-a',
  );
  await exitOf(world, 'deploy', '--open', '--image', digest, '--no-wait');
  assert.ok(world.ran.some((line) => line.includes('instances create log-node-3 --zone=us-west1-c')));
});
Commands('asks before it destroys, and does not treat silence as yes', async () => {
  const world = loggedIn((line) => (line.includes('networks describe') ? fine({}) : undefined));
  assert.is(await exitOf(world, 'destroy'), 1);
  assert.match(errors.join(''), 'pass --yes');
  world.typed = 'another-project';
  assert.is(await exitOf(world, 'destroy'), 1);
  assert.equal(
    world.changes.filter((line) => line.includes(' delete ')),
    [],
  );
  world.typed = project;
  assert.is(await exitOf(world, 'destroy'), 0);
  assert.equal(world.changes.filter((line) => line.includes(' delete ')).length, 1);
});
const sha = `sha256:${'a'.repeat(64)}`;
const imageOfVm = (world: FakeCloudWorld): string =>
  /distributed-log-image=([^,]+)/.exec(
    world.ran.find((line) => line.includes('instances create log-node-1')) ?? '',
  )?.[1] ?? '';
Commands('deploys by digest, whatever the tag is called', async () => {
  const path = 'projects/p/locations/us/repositories/gcr.io/packages/distributed-log';
  const tags = [
    { tag: `${path}/tags/v70`, version: `${path}/versions/sha256:${'b'.repeat(64)}` },
    { tag: `${path}/tags/v7`, version: `${path}/versions/${sha}` },
  ];
  const world = loggedIn((line) => {
    // gcloud 528 gives this error for a project that never used Container Registry.
    if (/ images describe (?:\w+\.)?gcr\.io/.test(line))
      return failure('This command only supports Artifact Registry.');
    return line.includes(`docker tags list us-docker.pkg.dev/${project}/gcr.io/distributed-log `)
      ? fine(tags)
      : undefined;
  });
  assert.is(await exitOf(world, 'deploy', '--open', '--image', 'v7', '--no-wait'), 0);
  assert.is(imageOfVm(world), `gcr.io/${project}/distributed-log@${sha}`);
  assert.match(world.said.join('\n'), 'OPEN: anyone who finds this address can read and write.');
  assert.is(await exitOf(world, 'deploy', '--open', '--image', 'v8', '--no-wait'), 1);
  assert.match(errors.join(''), `there is no image gcr.io/${project}/distributed-log:v8`);
});
Commands('deploys exactly the image that it built and pushed', async () => {
  const name = `gcr.io/${project}/distributed-log`;
  const world = loggedIn((line) => (/^npm .* push /.test(line) ? fine(`${name}@${sha}\n`) : undefined));
  assert.is(await exitOf(world, 'deploy', '--open', '--no-wait'), 0);
  assert.is(imageOfVm(world), `${name}@${sha}`);
  assert.not.ok(
    world.ran.some((line) => / (?:images|tags) /.test(line)),
    'no tag is asked for',
  );
});
Commands('finishes a deploy when the address responds, not when Google reports it healthy', async () => {
  const healthStatus = [1, 2, 3].map((i) => ({ instance: `x/log-node-${i}`, healthState: 'HEALTHY' }));
  const world = loggedIn((line) => {
    if (line.includes('get-health')) return fine([{ status: { healthStatus } }]);
    return line.includes('addresses describe distributed-log ') ? fine({ address: '203.0.113.80' }) : undefined;
  });
  world.statuses.push(0, 404, 404, 502);
  assert.is(await exitOf(world, 'deploy', '--open', '--image', digest), 0);
  assert.equal(world.statuses, []);
  assert.is(world.now(), 40_000);
  world.statuses.push(...Array.from({ length: 100 }, () => 502));
  assert.is(await exitOf(world, 'deploy', '--open', '--image', digest), 0, 'this machine may not reach it');
  assert.match(world.said.join(), 'the last status was 502');
});
Commands.run();
