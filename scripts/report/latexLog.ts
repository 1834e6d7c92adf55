/** Reads LaTeX's log for the number of pages, whether another run is needed, and any layout problems. Pure. */
export interface Judged {
  readonly pages: number;
  readonly again: boolean;
  readonly faults: readonly string[];
}

/** A smaller overflow is invisible. */
const tolerablePt = 0.5;

const signs: readonly RegExp[] = [
  /^LaTeX Warning: (?:Reference|Citation) .* undefined/,
  /^LaTeX Warning: There were multiply-defined labels/,
  /^Missing character: .*/,
  /^LaTeX Font Warning: Font shape .* undefined/,
];

/** Matches the error, with its location, at which LaTeX stopped. */
const isError = (line: string): boolean => /^(?:\S+\.\w+:\d+: |! )/.test(line);

export function judged(log: string, pagesMax: number): Judged {
  const lines = log.split('\n');
  const pages = Number(/^Output written on .* \((\d+) pages?/m.exec(log)?.[1] ?? 0);
  // If LaTeX stopped, report only the error. References are then undefined merely because it never reached them.
  const faults = lines.filter((line) => isError(line) || (pages > 0 && signs.some((sign) => sign.test(line))));
  for (const line of lines) {
    const points = Number(/^Overfull \\[hv]box \((\d+(?:\.\d+)?)pt too/.exec(line)?.[1] ?? 0);
    if (points > tolerablePt) faults.push(line);
  }
  if (pages === 0) faults.push('no page was written');
  if (pages > pagesMax) faults.push(`${pages} pages; the limit is ${pagesMax}`);
  return { pages, again: /Rerun to get|rerun LaTeX/i.test(log), faults: [...new Set(faults)] };
}
