import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  environmentFor,
  isWanted,
  mayTryAgain,
  nodeFor,
  onlyComputes,
  planOf,
  recapOf,
  runsOn,
  summaryLine,
  type TestPlan,
  tierOf,
} from '../../../scripts/test/main.ts';
import { type FileOutcome, runFile, suitesNotRun } from '../../../scripts/test/run.ts';
import { needs } from '../../support/needs.ts';
import { untilTrue } from '../../support/waiting.ts';

const Files = suite('test files');
const Tiers = suite('test tiers');
const Needs = suite('needs');

const uvu = JSON.stringify(import.meta.resolve('uvu'));

/** Writes a temporary test file and runs it. */
function planted(body: string, timeoutMs = 60_000, inBackground = false): Promise<FileOutcome> {
  const path = join(mkdtempSync(join(tmpdir(), 'planted-')), 'planted.mjs');
  const source = `import { suite } from ${uvu};\nconst S = suite('planted');\n${body}`;
  writeFileSync(path, source);
  return runFile([path], source, { timeoutMs, inBackground });
}
const counts = ({ passed, failed, skipped }: FileOutcome): string => `${passed} ${failed} ${skipped}`;

Files('pass when all their tests pass', async () => {
  const outcome = await planted(`S('a', () => {}); S('b', async () => {}); S.skip('c', () => {}); S.run();`);
  assert.is(counts(outcome), '2 0 1');
  assert.equal(outcome.troubles, []);
});

Files('show stack traces with positions in the TypeScript sources', async () => {
  const waiting = JSON.stringify(new URL('../../support/waiting.js', import.meta.url).href);
  const { output } = await planted(`import { until } from ${waiting}; S('a', () => until('x', () => {}, 0)); S.run();`);
  const [, path = '', line = ''] = /at until \((.*waiting\.ts):(\d+):\d+\)/.exec(output) ?? [];
  assert.match(readFileSync(path, 'utf8').split('\n')[Number(line) - 1] ?? '', 'throw new Error');
});

Files('fail with a failing test, and show it', async () => {
  const outcome = await planted(`S('a', () => {}); S('b', () => { throw new Error('broken'); }); S.run();`);
  assert.is(counts(outcome), '1 1 0');
  assert.match(outcome.output, 'broken');
});

Files('fail without .run()', async () => {
  const outcome = await planted(`S('a', () => {});`);
  assert.is(counts(outcome), '0 1 0');
  assert.match(outcome.troubles.join(), 'S.run() is missing');
});

Files('fail when only one of two suites is run', async () => {
  const outcome = await planted(`S('a', () => {}); S.run(); const T = suite('t'); T('b', () => {}); // T.run()`);
  assert.is(counts(outcome), '1 1 0');
  assert.match(outcome.troubles.join(), 'T.run() is missing');
});

for (const hook of ['before', 'after', 'before.each', 'after.each']) {
  Files(`fail when the hook ${hook} throws`, async () => {
    const outcome = await planted(
      `S.${hook}(() => { throw new Error('hook'); }); S('a', () => {}); S('b', () => {}); S.run();`,
    );
    assert.ok(outcome.failed >= 1, counts(outcome));
  });
}

Files('fail without a test', async () => {
  assert.is(counts(await planted('S.run();')), '0 1 0');
});

Files('fail when the process exits early', async () => {
  assert.is(counts(await planted(`S('a', () => process.exit(0)); S.run();`)), '0 1 0');
});

Files('fail when the process crashes after its tests', async () => {
  assert.is(
    counts(await planted(`S('a', () => { setTimeout(() => { throw new Error('late'); }, 50); }); S.run();`)),
    '1 1 0',
  );
});

Files('fail when they hang', async () => {
  const outcome = await planted(`S('a', () => new Promise(() => setInterval(() => {}, 1000))); S.run();`, 500);
  assert.is(counts(outcome), '0 1 0');
  assert.match(outcome.troubles.join(), 'timed out after 0.5 s');
});

const alive = (pid: number): boolean => {
  try {
    // A zombie counts as gone.
    return !/^\S+ \(.*\) Z/.test(execFileSync('cat', [`/proc/${pid}/stat`], { encoding: 'utf8', stdio: 'pipe' }));
  } catch {
    return false;
  }
};

Files('leave no process behind, even in another process group', async () => {
  const outcome = await planted(`
    import { spawn } from 'node:child_process';
    S('a', () => {
      const child = spawn('sleep', ['60'], { detached: true, stdio: 'inherit' });
      child.unref();
      console.log('pid=' + child.pid);
    });
    S.run();`);
  const pid = Number(/pid=(\d+)/.exec(outcome.output)?.[1]);
  assert.ok(pid > 0);
  await untilTrue('its death', () => !alive(pid)); // It has been killed, but may not have exited yet.
  assert.is(counts(outcome), '1 1 0');
  assert.match(outcome.troubles.join(), 'left 1 process behind');
});

Files('are scanned for suites that are never run', () => {
  assert.equal(suitesNotRun(`const A = suite('a');\nconst B = suite<{ x: 1 }>('b');\nA.run();`), ['B']);
  assert.equal(suitesNotRun(`const A = suite('a');\nfor (const each of [A]) each.run();`), []);
});

Tiers("are determined by a file's path", () => {
  assert.is(tierOf('test/actors/clock.test.ts'), 'quick');
  assert.is(tierOf('test/processes/kill.test.ts'), 'quick');
  assert.is(tierOf('test/processes/torture.slow.test.ts'), 'slow');
  assert.is(tierOf('test/simulation/seeds.slow.test.ts'), 'slow');
});

Tiers('retry only tests that drive third-party programs', () => {
  const guests = [
    'ui/dashboard.slow',
    'http/docs/openapiBrowser.slow',
    'client/browser.slow',
    'image/image.slow',
    'processes/monitoring.slow',
  ];
  for (const name of guests) assert.ok(mayTryAgain(`test/${name}.test.ts`), name);
  const own = [
    'ui/feed',
    'processes/failover',
    'processes/torture.slow',
    'simulation/powerCut.slow',
    'model/model.slow',
  ];
  for (const name of own) assert.not.ok(mayTryAgain(`test/${name}.test.ts`), name);
});

Tiers('leave to the background only files that do not depend on real time', () => {
  for (const name of ['simulation/powerCut.slow', 'model/model.slow', 'protocol/epoch'])
    assert.ok(onlyComputes(`test/${name}.test.ts`), name);
  for (const name of ['simulation/commitSeeds.slow', 'fuzz/long.slow', 'transport/peerTls', 'processes/stop'])
    assert.not.ok(onlyComputes(`test/${name}.test.ts`), name);
});

Tiers("run only the long computations on the image's version of Node, if it is there", () => {
  const env = { IMAGE_NODE: '/opt/node' };
  for (const name of ['simulation/rot.slow', 'simulation/voters'])
    assert.is(nodeFor(`test/${name}.test.ts`, env), '/opt/node', name);
  assert.is(nodeFor('test/simulation/rot.slow.test.ts', {}), process.execPath);
  for (const name of ['model/model', 'simulation/commitSeeds.slow', 'processes/voters.slow'])
    assert.is(nodeFor(`test/${name}.test.ts`, env), process.execPath, name);
});

Tiers(
  "hide the developer's object store from all files, and extra certificates from those that download nothing",
  () => {
    const certificates = { NODE_EXTRA_CA_CERTS: '/etc/proxy.pem' };
    const env = { ...certificates, ARCHIVE_URL: 's3://real', PATH: '/bin' };
    assert.equal(environmentFor('test/processes/voters.slow.test.ts', env), { PATH: '/bin' });
    for (const name of ['package/installed', 'image/image', 'processes/windows'])
      assert.equal(environmentFor(`test/${name}.slow.test.ts`, env), { ...certificates, PATH: '/bin' }, name);
  },
);

Tiers('skip Unix-only tests on Windows', () => {
  assert.equal(
    ['test/protocol/epoch.test.ts', 'test/processes/stop.test.ts'].map((path) => [
      runsOn('win32', path),
      runsOn('linux', path),
    ]),
    [
      [true, true],
      [false, true],
    ],
  );
});

const plan = (args: string[], env: NodeJS.ProcessEnv = {}): TestPlan => {
  const planned = planOf(args, env);
  if ('fault' in planned) throw new Error(planned.fault);
  return planned;
};

Tiers('include the slow one only with CI set or --full', () => {
  const slow = 'test/a.slow.test.ts';
  assert.not.ok(isWanted(slow, plan([])));
  assert.ok(isWanted(slow, plan(['--full'])));
  assert.ok(isWanted(slow, plan([], { CI: 'true' })));
  assert.not.ok(isWanted(slow, plan([], { CI: 'false' })));
  assert.ok(isWanted('test/a.test.ts', plan([])));
});

Tiers('are filtered by words', () => {
  assert.ok(isWanted('test/a.slow.test.ts', plan(['slow'])));
  assert.not.ok(isWanted('test/b.test.ts', plan(['slow'])));
  assert.ok('fault' in planOf(['--fast'], {}));
});

Tiers('end with a line of counts', () => {
  assert.is(summaryLine(5, 0, 0), '5 passed, 0 failed');
  assert.is(summaryLine(5, 1, 2), '5 passed, 1 failed, 2 skipped');
});

Tiers('repeat each failure with its cause at the end', () => {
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
  assert.equal(recapOf('failed: test/sums.test.ts', { output, troubles: ['exit code 1'] }).split('\n'), [
    'failed: test/sums.test.ts',
    '    exit code 1',
    '    sums  "adds" (sums.test.ts:12): Expected values to be strictly equal: (is) ++2 (Expected) --3 (Actual)',
    '    sums  "waits": no answer',
  ]);
});

Needs('skips with a notice if a program is missing, but fails if CI is set', () => {
  const nothing = { PATH: mkdtempSync(join(tmpdir(), 'empty-')) };
  const said: string[] = [];
  assert.is(
    needs('strace', nothing, (line) => said.push(line)),
    false,
  );
  assert.equal(said, ['skipped: strace is not installed (apt-get install strace)']);
  assert.throws(() => needs('strace', { ...nothing, CI: 'true' }), /apt-get install strace/);
});

Files.run();
Tiers.run();
Needs.run();
