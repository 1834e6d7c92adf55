/** Tests run from the sources. A few need the package or the dashboard, which `npm test` builds beforehand. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');

/** Returns a path in `dist/`. A test file that is run by itself builds that folder first. */
export function built(path = ''): string {
  if (process.env.DLOG_BUILT === undefined) {
    execFileSync(process.execPath, [join(root, 'scripts/bootstrap.mjs'), 'build'], { stdio: 'inherit' });
    process.env.DLOG_BUILT = '1';
  }
  return join(root, 'dist', path);
}
