/** Looks up systems by name: this log and its rivals. */
import { ours } from './ours.ts';
import { peers } from './peers/index.ts';
import { postgres } from './peers/postgres.ts';
import { rabbitmq } from './peers/rabbitmq.ts';
import { restate } from './peers/restate.ts';
import type { System } from './systems.ts';

export const rivalSystems: readonly System[] = [...peers, rabbitmq, restate, postgres];

export function systemOf(name: string): System {
  const found = [ours, ...rivalSystems].find((system) => system.name === name);
  if (!found) throw new Error(`unknown system: ${name}`);
  return found;
}
