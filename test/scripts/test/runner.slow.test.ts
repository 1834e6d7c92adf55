import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Counts, judge } from '../../../scripts/test/judge.ts';
import { runFiles, type TestFile } from '../../../scripts/test/run.ts';
import { needs } from '../../support/needs.ts';
import { untilTrue } from '../../support/waiting.ts';

const Files = suite('test files');
const Shared = suite('test files that share a process');
const Needs = suite('needs');

const uvu = JSON.stringify(import.meta.resolve('uvu'));
const waiting = JSON.stringify(new URL('../../support/waiting.ts', import.meta.url).href);

/** Writes a temporary test file. */
function aFile(name: string, body: string): TestFile {
  const path = join(mkdtempSync(join(tmpdir(), 'planted-')), 'planted.mjs');
  const source = `import { suite } from ${uvu};\nconst S = suite('planted');\n${body}`;
  writeFileSync(path, source);
  return { name, source, path };
}
async function planted(body: string, timeoutMs = 60_000) {
  const { files, skipped } = judge(await runFiles([aFile('a.slow.test.ts', body)], timeoutMs, process.env));
  return { ...files[0]!, skipped };
}
const together = async (...bodies: string[]) =>
  judge(
    await runFiles(
      bodies.map((body, i) => aFile(`${i}.test.ts`, body)),
      60_000,
      process.env,
    ),
  ).files;
const counts = ({ passed, failed, skipped }: Counts): string => `${passed} ${failed} ${skipped}`;

Files('pass when all their tests pass', async () => {
  const outcome = await planted(`S('a', () => {}); S('b', async () => {}); S.skip('c', () => {}); S.run();`);
  assert.is(counts(outcome), '2 0 1');
  assert.equal(outcome.problems, []);
});

Files('show stack traces with positions in the TypeScript sources', async () => {
  const { output } = await planted(`import { until } from ${waiting}; S('a', () => until('x', () => {}, 0)); S.run();`);
  const [, path = '', line = ''] = /at until \((.*waiting\.ts):(\d+):\d+\)/.exec(output) ?? [];
  assert.match(readFileSync(new URL(path), 'utf8').split('\n')[Number(line) - 1] ?? '', 'throw new Error');
});

Files('fail with a failing test, and show it', async () => {
  const outcome = await planted(`S('a', () => {}); S('b', () => { throw new Error('broken'); }); S.run();`);
  assert.is(counts(outcome), '1 1 0');
  assert.match(outcome.output, 'broken');
});

Files('fail without .run()', async () => {
  const outcome = await planted(`S('a', () => {});`);
  assert.is(counts(outcome), '0 1 0');
  assert.match(outcome.problems.join(), 'S.run() is missing');
});

Files('fail when only one of two suites is run', async () => {
  const outcome = await planted(`S('a', () => {}); S.run(); const T = suite('t'); T('b', () => {}); // T.run()`);
  assert.is(counts(outcome), '1 1 0');
  assert.match(outcome.problems.join(), 'T.run() is missing');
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
  assert.match(outcome.problems.join(), 'timed out after 0.5 s');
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
  assert.match(outcome.problems.join(), 'left 1 process behind');
});

Files('have a low priority in the background, and so has their session', async () => {
  const body = `
    import { existsSync, readFileSync } from 'node:fs';
    import { getPriority } from 'node:os';
    import { untilTrue } from ${waiting};
    const group = '/proc/self/autogroup';
    const isGroupLow = () => !existsSync(group) || readFileSync(group, 'utf8').includes('nice 10');
    S('a', () => untilTrue('a low priority', () => getPriority() === 10 && isGroupLow()));
    S.run();`;
  const { files } = judge(await runFiles([aFile('a.slow.test.ts', body)], 60_000, process.env, { isBackground: true }));
  assert.is(files[0]!.failed, 0, files[0]!.output);
});

const passing = `S('a', () => {}); S.run();`;

Shared('are judged one by one', async () => {
  const outcomes = await together(
    passing,
    `S('a', () => { throw new Error('broken'); }); S.run();`,
    'S.run();',
    passing,
  );
  assert.equal(
    outcomes.map(({ passed, failed }) => `${passed} ${failed}`),
    ['1 0', '0 1', '0 1', '1 0'],
  );
  assert.match(outcomes[1]!.output, 'broken');
});

Shared('fail if an earlier one ends the process, and name that one', async () => {
  const outcomes = await together(passing, `S('a', () => process.exit(0)); S.run();`, passing);
  assert.equal(
    outcomes.map(({ failed }) => failed),
    [0, 1, 1],
  );
  assert.equal(outcomes[2]!.problems, ['did not run, because 1.test.ts ended its process']);
});

Shared('all fail if one cannot be loaded, and the error is shown', async () => {
  const outcomes = await together(passing, `throw new Error('at import'); ${passing}`);
  assert.equal(
    outcomes.map(({ failed }) => failed),
    [1, 1],
  );
  assert.match(outcomes[0]!.output, 'at import');
});

Shared('cannot start a process', async () => {
  const [outcome] = await together(
    `import { spawnSync } from 'node:child_process'; S('a', () => spawnSync('true')); S.run();`,
  );
  assert.match(outcome!.output, 'a quick test must not start a process');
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
Shared.run();
Needs.run();
