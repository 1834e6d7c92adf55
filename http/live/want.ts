/**
 * Validates the subscription messages (`want`) of viewers. Pure.
 *
 * These messages decide how much work a node does for its viewers, so every field is bounded and unknown fields are refused.
 */

import type { Want } from '../../api/live/protocol.ts';
import { maxOneOf } from '../../protocol/formats/watching.ts';

/** A `want` is normally about 100 bytes. */
export const maxWantBytes = 1024;
/** The intervals at which ticks are sent. A viewer never gets them more often than it asked. */
const paces = [100, 200, 500, 1000, 2000, 5000, 10_000] as const;
const everyMsMin = paces[0];
const everyMsMax = paces[6];

/** Rounds an interval up to the next supported one, which keeps the number of groups small. 0 stays 0. */
export const paceOf = (everyMs: number): number => (everyMs === 0 ? 0 : (paces.find((pace) => pace >= everyMs) ?? 0));

const members = new Set(['type', 'everyMs', 'trace', 'actors', 'oneOf', 'messages']);

/** Returns the subscription, or the reason why it is invalid. The reason is truncated to fit a close frame (connections/upgrades.ts). */
export function parseWant(text: string): Want | string {
  let said: unknown;
  try {
    said = JSON.parse(text);
  } catch {
    return 'not JSON';
  }
  if (typeof said !== 'object' || said === null || Array.isArray(said)) return 'not a JSON object';
  const given = said as Record<string, unknown>;
  if (given.type !== 'want') return `unknown type ${brief(given.type)}`;
  const surplus = Object.keys(given).find((name) => !members.has(name));
  if (surplus !== undefined) return `unknown field ${brief(surplus)}`;
  const { everyMs, trace, actors, oneOf, messages = true } = given;
  if (everyMs !== 0 && !isInteger(everyMs, everyMsMin, everyMsMax))
    return `everyMs must be 0 or an integer from ${everyMsMin} to ${everyMsMax}`;
  if (![trace, actors, messages].every((one) => typeof one === 'boolean'))
    return 'trace, actors and messages must be true or false';
  if (!isInteger(oneOf, 1, maxOneOf)) return `oneOf must be an integer from 1 to ${maxOneOf}`;
  return { type: 'want', everyMs, trace: trace === true, actors: actors === true, oneOf, messages: messages === true };
}

const isInteger = (value: unknown, min: number, max: number): value is number =>
  Number.isInteger(value) && (value as number) >= min && (value as number) <= max;

const brief = (value: unknown): string => (JSON.stringify(value) ?? 'none').slice(0, 40);
