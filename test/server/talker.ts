/**
 * A process that logs `lines` lines of 1,000 bytes to stdout and to `folder`, then creates the file `said` there. It exits once
 * its stdout has been read.
 */
import { fchmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createLogger } from '../../server/logging/logger.ts';

/** Opens stdout as a user who may not open the terminal by its name, which is the situation after `su`. */
function foreignTerminal(): NodeJS.WriteStream {
  const isRoot = process.geteuid?.() === 0;
  fchmodSync(1, 0);
  if (isRoot) process.seteuid?.(65_534);
  const { stdout } = process;
  if (isRoot) process.seteuid?.(0);
  return stdout;
}

const [folder = '', lines = '0', terminal] = process.argv.slice(2);
const stdout = terminal === 'foreign' ? foreignTerminal() : process.stdout;
const logger = createLogger({ nodeId: 7, level: 'info', folder, lamport: () => 0, stdout });
for (let n = 0; n < Number(lines); n++) {
  logger.write('info', 'said', 'x'.repeat(1000), { n });
  if (n % 100 === 0) await new Promise((resolve) => setImmediate(resolve));
}
// process.exit drops output that a pipe has not accepted yet. The empty write completes after all earlier ones.
stdout.once('drain', () => setImmediate(() => stdout.write('', () => logger.drained(() => process.exit(0)))));
logger.drained(() => writeFileSync(join(folder, 'said'), ''));
