/** A sparkline that spans at least a minute. Pure. */
export const keptSeconds = 60;

/** Polylines for a box of this size, with the newest value at the right edge. A missing value starts a new polyline. */
export function sparkline(values: readonly (number | null)[], width: number, height: number): readonly string[] {
  const most = values.reduce<number>((highest, value) => Math.max(highest, value ?? 0), 0);
  if (most === 0) return [];
  const step = width / (Math.max(keptSeconds, values.length) - 1);
  return values
    .map((value, at) => {
      if (value === null) return '|';
      const x = width - (values.length - 1 - at) * step;
      return `${x.toFixed(1)},${(height - 1 - (value / most) * (height - 2)).toFixed(1)}`;
    })
    .join(' ')
    .split('|')
    .map((line) => line.trim())
    .filter((line) => line !== '');
}
