/** Formats a count with its noun, as in `1 stream` and `2 streams`. */
export const counted = (count: number, noun: string, plural = `${noun}s`): string =>
  `${count} ${count === 1 ? noun : plural}`;
