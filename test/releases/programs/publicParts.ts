/** Removes the tests and helpers that depend on the library's internals. The remaining lines keep their numbers. Pure. */
import { internalPrefix } from './imports.ts';
import { type Dependencies, type Files, isTestFile, Sources } from './sources.ts';
import { type Statement, titleOf } from './statements.ts';

export interface LeftOut {
  /** A file, or a file and one of its tests. */
  readonly name: string;
  readonly reason: string;
}

export interface Programs {
  readonly files: Files;
  readonly leftOut: readonly LeftOut[];
}

const internalIn = ({ imports }: Dependencies): string | undefined =>
  [...imports].find((name) => name.startsWith(internalPrefix))?.slice(internalPrefix.length);

const lineBreaksOf = (text: string): string => text.replace(/[^\n]/g, '');

function publicTextOf(sources: Sources, path: string, statement: Statement): string {
  const { text, code, from, bindings } = statement;
  if (internalIn(sources.dependenciesOf(path, statement))) return lineBreaksOf(text);
  const kept = bindings.filter(({ local }) => !internalIn(sources.dependenciesOfName(path, local)));
  if (kept.length === bindings.length) return text;
  if (kept.length === 0) return lineBreaksOf(text);
  const keyword = code.startsWith('import type ') ? 'import type' : 'import';
  return `${keyword} { ${kept.map((binding) => binding.text).join(', ')} } from '${from}';${lineBreaksOf(text)}`;
}

export function publicPartsOf(all: Files): Programs {
  const sources = new Sources(all);
  const files = { ...all };
  const leftOut: LeftOut[] = [];
  for (const [path, statements] of sources.modules) {
    const tests = sources.testsIn(path);
    const removed = tests.flatMap((test) => {
      const internal = internalIn(sources.dependenciesOf(path, test));
      return internal ? [{ name: `${path}: ${titleOf(test)}`, reason: `It uses ${internal}.` }] : [];
    });
    leftOut.push(...removed);
    if (isTestFile(path) && removed.length === tests.length) delete files[path];
    else files[path] = statements.map((statement) => publicTextOf(sources, path, statement)).join('');
  }
  return { files, leftOut };
}
