/** Settings files that are reloaded while a node runs. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeToken } from '../../http/auth/tokenFile.ts';
import { CredentialFiles } from '../../server/node/credentialFiles.ts';
import { followFiles } from '../../server/node/followedFiles.ts';
import { until } from '../support/httpWorld.ts';

const Files = suite('watched files');

/** Watches a pair of files that are valid only if their contents match. */
async function withPair(
  body: (pair: {
    save(text: string, which?: 'a' | 'b'): void;
    remove(which: 'a'): void;
    readonly taken: string[];
    isRefused(): boolean;
    /** Waits until the last log line matches. */
    told(pattern: RegExp): Promise<void>;
  }) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-followed-'));
  const pathOf = (which: string): string => join(folder, which);
  const save = (text: string, which?: 'a' | 'b'): void => {
    for (const one of which ? [which] : ['a', 'b']) writeFileSync(pathOf(one), text);
  };
  save('one');
  const taken: string[] = [];
  const lines: string[] = [];
  const take = ([a = '', b = '']: readonly string[]): string => {
    if (a !== b) throw new Error('they differ');
    taken.push(a);
    return a;
  };
  const followed = { what: 'the pair', paths: [pathOf('a'), pathOf('b')], take };
  const log = { write: (level: string, event: string, message: string) => lines.push(`${level} ${event} ${message}`) };
  const { isRefused, stop } = followFiles(followed, log, 5);
  try {
    await body({
      save,
      remove: (which) => rmSync(pathOf(which)),
      taken,
      isRefused,
      told: (pattern) => until(() => pattern.test(lines.at(-1) ?? ''), `${pattern}, not ${lines.join('\n')}`),
    });
  } finally {
    stop();
    rmSync(folder, { recursive: true });
  }
}

Files('are loaded at once, and again when they change', () =>
  withPair(async ({ save, taken, told }) => {
    assert.equal(taken, ['one']);
    save('two');
    await told(/^info settings_read the pair: two$/);
    save('\ufeffthree');
    await told(/three$/);
    assert.equal(taken, ['one', 'two', 'three']);
  }),
);

Files('that are half written, invalid or missing change nothing, and the log says why', () =>
  withPair(async ({ save, remove, taken, told, isRefused }) => {
    save('two', 'a');
    await told(
      /^warn settings_refused the pair could not be reloaded, so the previous version stays in use: they differ$/,
    );
    remove('a');
    await told(/^warn settings_refused .*ENOENT/);
    assert.ok(isRefused());
    save('one');
    await until(() => !isRefused(), 'the refusal to end when the edit is undone');
    assert.equal(taken, ['one']);
    save('two');
    await told(/^info settings_read the pair: two$/);
    assert.equal(taken, ['one', 'two']);
  }),
);

Files('that are invalid at startup are refused', () => {
  const take = (): never => {
    throw new Error('line 3: nonsense');
  };
  assert.throws(() => followFiles({ what: 'x', paths: [], take }, { write: () => {} }), /line 3/);
  const paths = ['/nowhere/at/all'];
  assert.throws(() => followFiles({ what: 'x', paths, take: () => '' }, { write: () => {} }), /nowhere/);
});

Files('with tokens revoke them even if a line is invalid, the file is not UTF-8, or it is gone', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-followed-'));
  const tokensFile = join(folder, 'tokens');
  const [anna, ben] = ['anna', 'ben'].map((name) => makeToken(name, ['read']).line);
  const both = `${anna}\n${ben}\n`;
  writeFileSync(tokensFile, both);
  const files = new CredentialFiles({ tls: null, tokensFile }, { write: () => {} }, 5);
  const shows = (state: string): Promise<void> =>
    until(() => `${files.tokens?.map(({ name }) => name)};${files.refused}` === state, state);
  try {
    for (const [mistake, state] of [
      [() => writeFileSync(tokensFile, `// ${anna}\n${ben}\n`), 'ben;tokens'],
      [() => writeFileSync(tokensFile, `# Ren\xe9 has left\n${anna}\n`, 'latin1'), 'anna;tokens'],
      [() => rmSync(tokensFile), ';tokens'],
    ] as const) {
      mistake();
      await shows(state);
      writeFileSync(tokensFile, both);
      await shows('anna,ben;');
    }
  } finally {
    files.stop();
    rmSync(folder, { recursive: true });
  }
});
Files.run();
