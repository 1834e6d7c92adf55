/** The rules by which programs.real.test.ts chooses the released tests to run, and judges their failures. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withoutDuplicates } from './duplicates.ts';
import { withMappedImports } from './imports.ts';
import { publicPartsOf } from './publicParts.ts';
import type { Files } from './sources.ts';
import { problemsOf } from './verdict.ts';

const Choice = suite('the choice of released tests');

const lines = (...all: readonly string[]): string => `${all.join('\n')}\n`;

Choice('maps imports to the package, to a helper of today, or to internals', () => {
  const kept = new Set(['test/client/world.ts']);
  const mapped = (specifier: string): string =>
    withMappedImports('test/client/a.test.ts', `import {\n  a,\n} from '${specifier}';`, kept).split("'")[1] ?? '';
  assert.equal(['../../client/node.ts', '../support/waiting.ts', '../../client/fold.ts', './world.ts'].map(mapped), [
    'distributed-log/client',
    'today/test/support/waiting.js',
    'internal/client/fold.ts',
    './world.ts',
  ]);
});

Choice('removes only the tests that reach internals, also through a helper, and keeps the line numbers', () => {
  const { files, leftOut } = publicPartsOf({
    'test/helper.ts': lines(
      "import { fold } from 'internal/client/fold.ts';",
      'export const inner = () => fold();',
      'export const outer = 1;',
    ),
    'test/a.test.ts': lines(
      "import { inner, outer } from './helper.ts';",
      "test('folds', () => {",
      '  use(...inner());',
      '});',
      "test('is not inner', () => outer.inner); // Nor is this inner.",
    ),
  });
  assert.equal(leftOut, [{ name: 'test/a.test.ts: folds', reason: 'It uses client/fold.ts#fold.' }]);
  assert.equal(files, {
    'test/helper.ts': '\n\nexport const outer = 1;\n',
    'test/a.test.ts':
      "import { outer } from './helper.ts';\n\n\n\ntest('is not inner', () => outer.inner); // Nor is this inner.\n",
  });
});

function duplicatesOf(released: Files, today: Files): readonly string[] {
  const seen = new Set<string>();
  withoutDuplicates(today, seen);
  return withoutDuplicates(released, seen).duplicates;
}

Choice("takes a test for a duplicate if it has only moved, but not if its code or a helper's has changed", () => {
  const tests = lines("import { n } from './n.ts';", "test('a', () => n);", "test('b', () => 2);");
  const released = { 'test/a.test.ts': tests, 'test/n.ts': 'export const n = 1;' };
  const moved = { 'test/x/b.test.ts': `// New.\n${tests}`, 'test/x/n.ts': 'export const n = 1;' };
  assert.equal(duplicatesOf(released, moved), ['test/a.test.ts: a', 'test/a.test.ts: b']);
  assert.equal(duplicatesOf(released, { ...moved, 'test/x/n.ts': 'export const n = 2;' }), ['test/a.test.ts: b']);
  assert.equal(duplicatesOf(released, { ...moved, 'test/x/b.test.ts': tests.replace('2', '3') }), [
    'test/a.test.ts: a',
  ]);
});

Choice('runs the test of an example if that example has changed', () => {
  const released = {
    'test/a.test.ts': lines(
      "test('a', () => run('chat', import.meta.url));",
      "test('b', () => run('jobs', import.meta.url));",
    ),
    'examples/chat/main.ts': 'old();',
    'examples/jobs/main.ts': 'old();',
  };
  assert.equal(duplicatesOf(released, { ...released, 'examples/chat/main.ts': 'changed();' }), ['test/a.test.ts: b']);
});

Choice('accepts a failure only if an exception has its name and message, and refuses an exception without one', () => {
  const exception = { release: '0.9.0', name: 'a', failure: /old result/, reason: '' };
  assert.equal(problemsOf([{ name: 'a', message: 'the old result' }], [exception]), []);
  assert.equal(problemsOf([{ name: 'a', message: 'a crash' }], [exception]), [
    '"a" no longer works:\na crash',
    '"a" no longer fails as listed (/old result/); remove it from exceptions.ts',
  ]);
  assert.is(problemsOf([{ name: 'b', message: 'the old result' }], [exception]).length, 2);
  assert.is(problemsOf([], [exception]).length, 1);
});

Choice('lets a test with an intermittent exception pass, but not fail in another way', () => {
  const exception = { release: '0.9.0', name: 'a', failure: /old result/, isIntermittent: true, reason: '' } as const;
  assert.equal(problemsOf([], [exception]), []);
  assert.is(problemsOf([{ name: 'a', message: 'a crash' }], [exception]).length, 1);
});

Choice.run();
