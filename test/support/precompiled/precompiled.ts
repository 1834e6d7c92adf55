/**
 * The tests start nodes and commands well over a thousand times, and Node.js spends most of each start on finding, reading and
 * compiling modules. So they run the same code from one file, with its dependencies and V8's bytecode (compile.ts).
 *
 * The benchmarks, and the tests of `npm start`, the package and the image, start the scripts as users do.
 */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const cache = pathOf('../../../../node_modules/.cache/precompiled');
const digestOf = (...parts: readonly string[]): string => hash('sha256', parts.join('\n')).slice(0, 16);

/** Its content changes whenever a source file or a dependency does. */
const buildStamp = pathOf('../../../.bootstrap-stamp');

/**
 * Returns the path of a script that does the same as `script`, but starts sooner. The first call for a build creates it, removes
 * those of earlier builds, and blocks this process for a few seconds.
 */
export function precompiled(script: string): string {
  const build = digestOf(readFileSync(buildStamp, 'utf8'));
  const folder = join(cache, build, digestOf(script, readFileSync(script, 'latin1'), process.version));
  if (!existsSync(folder)) {
    execFileSync(process.execPath, [pathOf('./compile.js'), script, folder], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    for (const name of readdirSync(cache))
      if (name !== build) rmSync(join(cache, name), { recursive: true, force: true });
  }
  return join(folder, 'start.cjs');
}
