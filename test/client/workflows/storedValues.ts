/** Takes values through their stored form, as a workflow does. */
import * as assert from 'uvu/assert';
import { Holes } from '../../../client/workflows/holes.ts';
import { eventOf, messageOf } from '../../../client/workflows/messages.ts';
import { type Stored, store, storeExactly } from '../../../client/workflows/values.ts';

export const viaJson = <T>(value: T): T => (value === undefined ? value : JSON.parse(JSON.stringify(value)));
export const exactly = (value: unknown): Stored => viaJson(storeExactly(value, { holes: new Holes() }, 'context'));

/**
 * What a machine gets for a task's output. Like the machine, it claims the type of the original, though members may be lost.
 * It also checks that a context or an event would store that as the same bytes.
 */
export function arrived<T>(output: T): T {
  const copy = eventOf(viaJson(messageOf({ type: 'x', output }))).output;
  const bytes = JSON.stringify(store({ output }));
  assert.is(JSON.stringify(store({ output: copy })), bytes);
  assert.is(JSON.stringify(exactly({ output: copy })), bytes);
  return copy as T;
}
