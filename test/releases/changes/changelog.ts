/** Compares the changelog with the programs and reasons that stand for its lines. Pure. */

/** A line is an item of a list, with all that is indented below it. */
const linesIn = (text: string): string[] =>
  [...text.matchAll(/^- .*(?:\n +.*)*/gm)].map(([line]) => line.replace(/\s+/g, ' '));

/** A phrase need not be that of an unreleased line, because its program stays after the release. */
export function problemsOf(changelog: string, phrases: readonly string[]): string[] {
  const unreleased = linesIn(changelog.split(/^## /m).find((section) => section.startsWith('Unreleased\n')) ?? '');
  const uncovered = unreleased.filter((line) => !phrases.some((phrase) => line.includes(phrase)));
  const ambiguous = phrases.filter((phrase) => unreleased.filter((line) => line.includes(phrase)).length > 1);
  return [
    ...uncovered.map((line) => `This line needs a program or a reason in test/releases/changes/:\n${line}`),
    ...ambiguous.map((phrase) => `Several lines have the phrase "${phrase}", so choose a longer one.`),
  ];
}
