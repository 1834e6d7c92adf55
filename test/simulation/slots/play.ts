/** With a seeded bug (../bugs/mutant.ts), `node play.ts` prints the first violation of one run. */
import { SlotWorld } from './slotWorld.ts';

const world = SlotWorld.of(1);
// After a violation, the run may be unable to go on.
await world.play(60).catch(() => {});
process.stdout.write(world.cluster.violations[0] ?? '');
