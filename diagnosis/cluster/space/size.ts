/** Formats a number of bytes with three digits, as in `1.56 KB`. */
export function sizeOf(bytes: number): string {
  const units = ['bytes', 'KB', 'MB', 'GB', 'TB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, Number(bytes.toPrecision(3)))) / 3));
  const size = bytes / 1000 ** power;
  return `${power === 0 ? size : size.toPrecision(3)} ${units[power]}`;
}
