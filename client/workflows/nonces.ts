/**
 * Keeps a task from getting the key of one that the log has lost.
 *
 * A key counts the events of its instance. A restore or a rescue can lose the newest events, and the next ones get their numbers again,
 * although they may start other tasks. So in such a log, the step that first records a task adds a random *nonce* to its key.
 */
import { randomName } from '../runtime/runtime.ts';
import type { StreamSource } from '../streams/calls.ts';
import { type Instance, isTask, mapEffects } from './instance.ts';
import { isAdopted } from './migration/adopted.ts';

/** Every restore and every rescue makes the log's Lamport time leap to this or beyond (R42). */
const firstLeap = 1_000_000_000;

/** The tasks of `recorded`, the last record, keep their keys. So do those of an adopted instance, which can run without a record. */
export function withNonces(instance: Instance, recorded: Instance | null, { memory, runtime }: StreamSource): Instance {
  if (memory.lamport < firstLeap || isAdopted(instance)) return instance;
  const tasks = recorded?.actors.flatMap(({ effects }) => effects.filter(isTask));
  const known = new Map(tasks?.map(({ id, nonce }) => [id, nonce]));
  const fresh = randomName(runtime, 1);
  return mapEffects(instance, (effect) =>
    isTask(effect) ? { ...effect, nonce: known.has(effect.id) ? known.get(effect.id) : fresh } : effect,
  );
}
