/** Formats past times in the user's time zone, with the date unless it is today. */
import { format, language } from '../preferences.ts';

const dayMs = 86_400_000;
const isToday = (at: number): boolean => new Date(at).toDateString() === new Date().toDateString();

export function timeOf(at: number, exact = false): string {
  const time = exact ? format.value.clockMs(at) : format.value.clock(at);
  if (isToday(at)) return time;
  return `${new Date(at).toLocaleDateString(language.value, { day: 'numeric', month: 'short' })} ${time}`;
}
/** A label for the time axis, only as precise as the span requires. */
export function tickText(at: number, spanMs: number): string {
  if (spanMs < 10 * 60_000) return format.value.clock(at);
  const options =
    spanMs > 2 * dayMs
      ? ({ day: 'numeric', month: 'short' } as const)
      : ({ hour: '2-digit', minute: '2-digit', hourCycle: 'h23' } as const);
  return new Intl.DateTimeFormat(language.value, options).format(at);
}
export const zoneMsAt = (at: number): number => -new Date(at).getTimezoneOffset() * 60_000;
export const zone = (): string => Intl.DateTimeFormat().resolvedOptions().timeZone;

/** The format of `<input type="datetime-local">`. */
export const fieldOf = (at: number): string => new Date(at + zoneMsAt(at)).toISOString().slice(0, 19);
export const timeInField = (text: string): number | null => {
  const at = Date.parse(text);
  return Number.isNaN(at) ? null : at;
};
