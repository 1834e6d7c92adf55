/** Looks up systems by name: this log, the peer systems, and the bare servers that mark the limits of this machine. */
import { bareServers } from './limits.ts';
import { ours } from './ours.ts';
import { peers } from './peers/index.ts';
import { reference } from './peers/reference.ts';
import type { System } from './systems.ts';

export const comparedSystems: readonly System[] = [ours, ...peers];

export function systemOf(name: string): System {
  const found = [...comparedSystems, reference, ...bareServers].find((system) => system.name === name);
  if (!found) throw new Error(`unknown system: ${name}`);
  return found;
}
