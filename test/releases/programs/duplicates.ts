/**
 * Finds the released tests that need not run, because an identical one runs anyway. Two tests are identical if their code is,
 * along with all the declarations that they use and the files that they load. Comments and the place of a test's file do not count. Pure.
 */
import { hash } from 'node:crypto';
import { posix } from 'node:path';
import { type Files, Sources } from './sources.ts';
import { type Statement, titleOf } from './statements.ts';

/** The word by which a test's code would refer to a file that it reads or starts. Undefined if tests only import the file. */
function keywordOf(path: string): string | undefined {
  if (path.startsWith('docs/')) return posix.basename(path);
  if (/^examples\/.*\.test\.ts$/.test(path)) return posix.basename(path, '.ts');
  return /^(?:examples|test\/testing)\/(\w+)\//.exec(path)?.[1];
}

function fingerprintOf(files: Files, sources: Sources, path: string, test: Statement): string {
  const { statements, imports } = sources.dependenciesOf(path, test);
  const code = [...statements].map((statement) => statement.code).join('\n');
  const isLoaded = (file: string): boolean => {
    const keyword = keywordOf(file);
    return keyword !== undefined && code.includes('import.meta.url') && code.includes(keyword);
  };
  const loaded = Object.entries(files).filter(([file]) => isLoaded(file));
  return hash('sha256', JSON.stringify([code.replaceAll('../', ''), [...imports], loaded]));
}

export interface Deduplicated {
  /** The duplicates are still compiled, but no longer added to their suites. */
  readonly files: Files;
  /** The test files that have a test left to run. */
  readonly testFiles: readonly string[];
  readonly duplicates: readonly string[];
}

/** Disables the tests whose fingerprint is in `seen`, and adds the fingerprints of the others to it. */
export function withoutDuplicates(all: Files, seen: Set<string>): Deduplicated {
  const sources = new Sources(all);
  const files = { ...all };
  const testFiles = new Set<string>();
  const duplicates: string[] = [];
  for (const [path, statements] of sources.modules) {
    const disabled = new Set<Statement>();
    for (const test of sources.testsIn(path)) {
      const fingerprint = fingerprintOf(all, sources, path, test);
      if (seen.has(fingerprint)) disabled.add(test);
      else testFiles.add(path);
      seen.add(fingerprint);
    }
    duplicates.push(...[...disabled].map((test) => `${path}: ${titleOf(test)}`));
    files[path] = statements
      .map((each) => `${disabled.has(each) ? 'if (false as boolean) ' : ''}${each.text}`)
      .join('');
  }
  return { files, testFiles: [...testFiles], duplicates };
}
