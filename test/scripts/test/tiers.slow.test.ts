import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { recapOf, suitesNotRun, summaryLine } from '../../../scripts/test/judge.ts';
import { type Stage, scheduleOf } from '../../../scripts/test/schedule.ts';
import { partOf, seedsIn, soakOf } from '../../../scripts/test/soakParts.ts';
import { testFiles } from '../../../scripts/test/testRun.ts';
import { environmentFor, isWanted, planOf, runsOn, tierOf, tiers } from '../../../scripts/test/tiers.ts';

const Tiers = suite('test tiers');
const Schedule = suite('the schedule');
const Soak = suite('the soak');
const Results = suite('test results');

const files = ['test/a.test.ts', 'test/a.slow.test.ts', 'test/b.real.test.ts', 'test/a.soak.test.ts'];

function tiersOf(args: string[], env: NodeJS.ProcessEnv = {}): string {
  const plan = planOf(args, env);
  if (!('ok' in plan)) return 'refused';
  return `${plan.ok.depth}: ${files
    .filter((path) => isWanted(path, plan.ok))
    .map(tierOf)
    .join(' ')}`;
}

Tiers('are selected by flags, CI and words', () => {
  assert.equal(files.map(tierOf), tiers);
  assert.is(tiersOf([]), 'quick: quick');
  assert.is(tiersOf([], { CI: 'false' }), 'quick: quick');
  assert.is(tiersOf([], { CI: 'true' }), 'ci: quick slow real');
  assert.is(tiersOf(['--ci']), 'ci: quick slow real');
  assert.is(tiersOf(['--full'], { CI: 'true' }), 'full: quick slow real soak');
  assert.is(tiersOf(['/a.']), 'full: quick slow soak');
  assert.is(tiersOf(['--ci', '/a.']), 'ci: quick slow');
  assert.is(tiersOf(['--fast']), 'refused');
  assert.is(tiersOf(['--save-times', '/a.']), 'refused');
});

Tiers(
  "hide the developer's object store from all files, and extra certificates from those that download nothing",
  () => {
    const certificates = { NODE_EXTRA_CA_CERTS: '/etc/proxy.pem' };
    const env = { ...certificates, ARCHIVE_URL: 's3://real', PATH: '/bin' };
    assert.equal(environmentFor('test/processes/voters.real.test.ts', env), { PATH: '/bin' });
    for (const name of ['package/installed.slow', 'image/image.soak', 'processes/windows.soak'])
      assert.equal(environmentFor(`test/${name}.test.ts`, env), { ...certificates, PATH: '/bin' }, name);
  },
);

Tiers('skip Unix-only tests on Windows', () => {
  const paths = ['test/protocol/epoch.test.ts', 'test/processes/stop.real.test.ts'];
  assert.equal(
    paths.map((path) => runsOn('win32', path)),
    [true, false],
  );
  assert.equal(
    paths.map((path) => runsOn('linux', path)),
    [true, true],
  );
});

/** Schedules files such as `simulation/7.slow`, whose number is their time, on two cores. Returns a line for each queue. */
function scheduled(...names: readonly string[]): string[][] {
  const paths = names.map((name) => `test/${name}.test.ts`);
  const linesOf = (queues: Stage): string[] =>
    queues.map(({ lanes, processes, isBackground }) => {
      const list = processes.map((process) => process.map((path) => names[paths.indexOf(path)]).join('+')).join(' ');
      return `${lanes}${isBackground ? ' in the background' : ''}: ${list}`;
    });
  return scheduleOf(paths, 2, (path) => Number(/\d+/.exec(path))).map(linesOf);
}

Schedule('deals the quick files to processes that take equally long', () => {
  assert.equal(scheduled('1', '2', '3', '4', '5'), [['3: 2+3 1+4 5']]);
});

Schedule('starts the longest slow files first, and lets simulations share processes', () => {
  assert.equal(scheduled('1.slow', '9.slow', 'simulation/2.slow', 'simulation/3.slow', 'simulation/4.slow'), [
    ['3: 9.slow simulation/2.slow+simulation/3.slow simulation/4.slow 1.slow'],
  ]);
});

Schedule('lets slow files that use a cluster share processes, unless they change globals', () => {
  assert.equal(scheduled('client/1.slow', 'http/2.slow', 'command/4.slow', 'client/5.slow', 'client/runtime/6.slow'), [
    ['3: client/runtime/6.slow client/5.slow command/4.slow client/1.slow+http/2.slow'],
  ]);
});

Schedule('runs only computing files beside a real one, in the background, and nothing beside a soak file', () => {
  assert.equal(scheduled('1', '2.slow', '3.real', '4.real', '5.soak', 'model/6.slow', 'simulation/7.slow'), [
    ['2 in the background: simulation/7.slow model/6.slow', '3: 1 2.slow', '1: 3.real 4.real'],
    ['1: 5.soak'],
  ]);
});

Soak('has a part for every test file', () => {
  assert.equal(
    testFiles().filter((path) => partOf(path) === undefined),
    [],
  );
  assert.is(partOf('test/processes/torture.soak.test.ts'), 'torture');
  assert.is(partOf('test/processes/upgrade.soak.test.ts'), 'releases');
  assert.is(partOf('test/simulation/voters.test.ts'), 'sweeps');
});

Soak('refuses an unknown part, and lists the known ones', () => {
  assert.equal(soakOf(['fuzz', '--minutes', '2']), { ok: { parts: ['fuzz'], minutes: 2 } });
  assert.match(JSON.stringify(soakOf(['fuz'])), 'there is no part fuz; accepted: seeds, library, space');
});

Soak('finds the failing seeds in an output', () => {
  const output = 'VIOLATION\nSEED=81 npm run simulate\nFUZZ=9 FUZZ_SEED=7 node a.js\nSEED=81 npm run simulate';
  assert.equal(seedsIn(output), ['SEED=81', 'FUZZ_SEED=7']);
});

Results('name the suites that are never run', () => {
  assert.equal(suitesNotRun(`const A = suite('a');\nconst B = suite<{ x: 1 }>('b');\nA.run();`), ['B']);
  assert.equal(suitesNotRun(`const A = suite('a');\nfor (const each of [A]) each.run();`), []);
});

Results('end with a line of counts', () => {
  assert.is(summaryLine({ passed: 5, failed: 0, skipped: 0 }), '5 passed, 0 failed');
  assert.is(summaryLine({ passed: 5, failed: 1, skipped: 2 }), '5 passed, 1 failed, 2 skipped');
});

Results('repeat each failure with its cause at the end', () => {
  const output = [
    '  sums  ✘ ✘   (0 / 2)',
    '   FAIL  sums  "adds"',
    '    Expected values to be strictly equal:  (is)',
    '',
    '        ++2    (Expected)',
    '        --3    (Actual)',
    '    at assert (file:///uvu/assert/index.mjs:33:8)',
    '    at Object.handler (/test/sums.test.ts:12:5)',
    '   FAIL  sums  "waits"',
    '    no answer',
    '    at until (/test/support/waiting.ts:3:1)',
  ].join('\n');
  assert.equal(recapOf({ name: 'test/sums.test.ts', output, problems: ['exit code 1'] }).split('\n'), [
    'failed (see above): test/sums.test.ts',
    '    exit code 1',
    '    sums  "adds" (sums.test.ts:12): Expected values to be strictly equal: (is) ++2 (Expected) --3 (Actual)',
    '    sums  "waits": no answer',
  ]);
});

Tiers.run();
Schedule.run();
Soak.run();
Results.run();
