/** Describes differences briefly. Those that look alike are taken to have one cause, and share a paragraph. Pure. */
import type { Difference } from './comparison.ts';
import { brief, requestText } from './request.ts';

const maxCauses = 25;
const maxLabels = 8;

const firstLineOf = (text: string): string => text.split('\n', 1)[0] ?? '';

/** The first line in which the responses differ, from a little before the place where they part. */
function excerptsOf({ was, is }: Difference): readonly [was: string, is: string] {
  const [before, after] = [was.split('\n'), is.split('\n')];
  if (before[0] !== after[0]) return [before.findLast(Boolean) ?? '', after.findLast(Boolean) ?? ''];
  const lost = before.find((line) => !after.includes(line)) ?? '';
  const gained = after.find((line) => !before.includes(line)) ?? '';
  if (lost === gained) return [was, is]; // Only the order or the number of lines differs.
  let same = 0;
  while (lost[same] === gained[same]) same++;
  const start = Math.max(0, same - 60);
  return [lost.slice(start), gained.slice(start)];
}

function causeOf(difference: Difference): string {
  const [was, is] = [firstLineOf(difference.was), firstLineOf(difference.is)];
  if (was !== is) return `${was} became ${is}`;
  const [lost, gained] = excerptsOf(difference);
  const header = /^[a-z-]+(?=: )/.exec(lost) ?? /^[a-z-]+(?=: )/.exec(gained);
  if (header) return `the header ${header[0]} differs`;
  return was === 'listings'
    ? `${difference.operation} leaves another state`
    : `${was} of ${difference.operation} has another body`;
}

function paragraphOf(cause: string, [first, ...others]: readonly Difference[]): string {
  if (!first) return '';
  const [was, is] = excerptsOf(first);
  const operations = new Set([first, ...others].map(({ operation }) => operation));
  const step = Math.ceil(others.length / maxLabels);
  return [
    `${others.length + 1} × ${cause} (${brief([...operations].join(', '), 300)})`,
    `    ${first.operation}, ${first.label}`,
    `      request ${requestText(first.request)}`,
    `      was     ${brief(was, 300)}`,
    `      is      ${brief(is, 300)}`,
    ...others.filter((_, i) => i % step === 0).map(({ operation, label }) => `    ${operation}, ${label}`),
  ].join('\n');
}

function grouped(
  differences: readonly Difference[],
  keyOf: (difference: Difference) => string,
): Map<string, Difference[]> {
  const groups = new Map<string, Difference[]>();
  for (const difference of differences) {
    const key = keyOf(difference);
    groups.set(key, [...(groups.get(key) ?? []), difference]);
  }
  return groups;
}

export function reportOf(differences: readonly Difference[]): string {
  const causes = [...grouped(differences, causeOf)];
  const paragraphs = causes.slice(0, maxCauses).map(([cause, alike]) => paragraphOf(cause, alike));
  const rest = causes.length > maxCauses ? [`${causes.length - maxCauses} more causes are not shown.`] : [];
  return [`${differences.length} answers differ.`, ...paragraphs, ...rest].join('\n\n');
}

/** Shows each pair of details once. */
export const rewordingsText = (rewordings: readonly Difference[]): string =>
  [...grouped(rewordings, ({ was, is }) => `  was ${brief(was, 300)}\n  is  ${brief(is, 300)}`)]
    .map(([pair, [first]]) => `${first?.operation}, ${first?.label}\n${pair}\n`)
    .join('');
