/** Writes the declarations that the package's exports reach. The compiler emits many more, so it does that into a temporary folder. */
import { execFile } from 'node:child_process';
import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { dist, root, writeOutput } from './folders.ts';
import { libraryEntries } from './library.ts';

const relativeImport = /((?:\bfrom |\bimport\(?\s*)['"])(\.[^'"]+)\.ts(?=['"])/g;

export async function buildDeclarations(): Promise<void> {
  await using emitted = await mkdtempDisposable(join(tmpdir(), 'declarations-'));
  const compiler = join(root, 'node_modules/typescript/bin/tsc');
  await promisify(execFile)(process.execPath, [compiler, '--project', import.meta.dirname, '--outDir', emitted.path]);

  // Programs that import the client in Node get the types of `client/index`, like all others.
  const modules = new Set(Object.values(libraryEntries).map((module) => join(module)));
  modules.delete(join(libraryEntries.client));
  for (const module of modules) {
    const text = await readFile(join(emitted.path, `${module}.d.ts`), 'utf8');
    for (const [, , name = ''] of text.matchAll(relativeImport)) modules.add(join(dirname(module), name));
    await writeOutput(join(dist, `${module}.d.ts`), text);
    // TypeScript takes a declaration's module system from its extension, so CommonJS needs a copy.
    await writeOutput(join(dist, 'library/types', `${module}.d.cts`), text.replaceAll(relativeImport, '$1$2.cjs'));
  }
}
