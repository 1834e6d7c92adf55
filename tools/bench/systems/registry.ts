/** Looks up systems by name: this log and its rivals. */
import { comparedReleaseNodes, ours } from './ours.ts';
import { peers } from './peers/index.ts';
import { postgres } from './peers/postgres.ts';
import { rabbitmq } from './peers/rabbitmq.ts';
import { reference } from './peers/reference.ts';
import { restate } from './peers/restate.ts';
import type { System } from './systems.ts';

export const comparedSystems: readonly System[] = [ours, comparedReleaseNodes(), ...peers, rabbitmq, restate, postgres];

export function systemOf(name: string): System {
  const found = [...comparedSystems, reference].find((system) => system.name === name);
  if (!found) throw new Error(`unknown system: ${name}`);
  return found;
}

/** Whether a system can be compared as a log. The others take part only in the rows of the application, jobs, workflows or failover. */
export const isLog = ({ readAll }: System): boolean => readAll !== undefined;

export const logsAmong = (names: readonly string[]): System[] => names.map(systemOf).filter(isLog);
