/** How `close()` waits for calls that take several requests. */

import type { Busy } from '../messages/writer.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { SetLike } from '../runtime/turnoverSet.ts';

/** A call such as `addAll` begins its next request when the last one has ended, so this looks again after each round. */
export async function untilIdle({ runtime, busy }: { runtime: Runtime; busy: SetLike<Busy> }): Promise<void> {
  while (busy.size > 0) {
    await Promise.allSettled([...busy].map(({ idle }) => idle));
    await new Promise<void>(runtime.afterTurn);
  }
}
