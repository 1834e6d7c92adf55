/** Parses the `timers` of an append. Pure. */
import { maxTextBytes, timerLimits } from '../../actors/protocol/streams/limits.ts';
import type { TimerRequest } from '../../actors/protocol/streams/timers.ts';
import { membersOf, oneLine, parsed } from './json.ts';
import { nameIn } from './query.ts';
import { aTime, parseTime } from './times.ts';

/** Returns the changes, or what is wrong with the first bad one. */
export function timersIn(json: string): TimerRequest[] | string {
  const members = membersOf(json);
  if (!members) return '"timers" must be an object that names each timer once';
  const timers: TimerRequest[] = [];
  for (const [name, member] of members) {
    const timer = timerIn(name, member);
    if (typeof timer === 'string') return `the timer ${nameIn(name)} ${timer}`;
    timers.push(timer);
  }
  return timers;
}

function timerIn(name: string, json: string): TimerRequest | string {
  if (!/^[^\p{Cc}\p{Cs}]+$/u.test(name) || Buffer.byteLength(name) > maxTextBytes)
    return `needs a name of 1 to ${maxTextBytes} bytes, without control characters`;
  if (json === 'null') return { name, value: null, ms: 0, isDelay: false };
  const fields = membersOf(json);
  const [text, at, delay] = [fields?.get('value'), parsed(fields?.get('at')), parsed(fields?.get('after_ms'))];
  if (fields?.size !== 2 || text === undefined || (at === undefined && delay === undefined))
    return 'must be null, or have a "value" and either "at" or "after_ms"';
  const value = oneLine(text);
  const bytes = Buffer.byteLength(value);
  if (bytes > timerLimits.valueBytes)
    return `has a value of ${bytes} bytes, but the limit is ${timerLimits.valueBytes}`;
  if (at !== undefined) {
    const ms = parseTime(at);
    return ms === undefined ? `must have as "at" ${aTime}` : { name, value, ms, isDelay: false };
  }
  const isValid = typeof delay === 'number' && delay >= 0 && delay <= timerLimits.delayMs;
  return isValid ? { name, value, ms: Math.ceil(delay), isDelay: true } : 'must have an "after_ms" from 0 to ten years';
}
