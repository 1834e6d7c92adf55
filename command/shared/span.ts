/** Durations, as the command prints and reads them. */
const units = [
  [86_400, 'd'],
  [3_600, 'h'],
  [60, 'min'],
  [1, 's'],
] as const;

/** Formats a duration in its largest whole unit. */
export function spanOf(seconds: number): string {
  const [length, unit] = units.find(([each]) => seconds >= each) ?? [1, 's'];
  return `${Math.floor(seconds / length)} ${unit}`;
}

/** Formats a duration in the largest unit that needs no rounding. */
export function exactSpanOf(ms: number): string {
  const found = units.find(([seconds]) => ms % (1000 * seconds) === 0);
  return found ? `${ms / (1000 * found[0])} ${found[1]}` : `${ms} ms`;
}

/** Returns the milliseconds in a duration such as `250ms`, `5min` or `h`, or undefined if the text is not one. */
export function parseSpan(text: string): number | undefined {
  const [, count, unit] = /^(\d*)([a-z]+)$/.exec(text) ?? [];
  const unitMs = unit === 'ms' ? 1 : 1000 * (units.find(([, name]) => name === unit)?.[0] ?? 0);
  return unitMs > 0 ? Number(count || 1) * unitMs : undefined;
}
