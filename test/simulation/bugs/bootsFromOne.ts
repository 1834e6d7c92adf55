/**
 * A node with an empty disk counts its boots from 1 (R31), so its writes get the same tags as its predecessor's. When it
 * replicates the old writes, it mistakes them for its own, and answers "done" with the id of a different message.
 */
import * as real from '../../../actors/store/startup.ts';

export * from '../../../actors/store/startup.ts';

/** The first four random numbers name the disk. The fifth starts the boot counter. */
const namedBy = 4;

export function recoverNode(...[input, done]: Parameters<typeof real.recoverNode>): void {
  let drawn = 0;
  const next = (): number => (++drawn > namedBy ? 0 : input.random.next());
  real.recoverNode({ ...input, random: { next }, wallClock: undefined }, done);
}
