/** With a seeded bug (../../bugs/mutant.ts), `node sickHunt.ts` prints what goes wrong at a node with a slow disk. */
import { sickDisk } from '../sickNode.ts';

const { wrong } = await sickDisk({ victim: 1, forMs: 19_000 }, 200);
process.stdout.write(wrong.join('\n'));
