/** The saved result of `npm run bench -- --publish`, from which all published tables are written. */
import type { Measured } from '../engine/book.ts';

export const savedFile = 'docs/speed.json';

export type Figure = readonly [median: number, min: number, max: number];

/** What a scenario has found. */
export interface Findings {
  readonly versions: Readonly<Record<string, string>>;
  /** By row, then by system. */
  readonly figures: Readonly<Record<string, Readonly<Record<string, Figure>>>>;
  /** What qualifies a figure, by `ROW, SYSTEM`. */
  readonly notes: Readonly<Record<string, string>>;
  readonly failures: readonly string[];
}

export interface SavedScenario extends Findings {
  readonly machine: string;
  readonly commit: string;
  readonly began: string;
  readonly seconds: number;
}

export interface Saved {
  readonly scenarios: Readonly<Record<string, SavedScenario>>;
}

export const nothingFound: Findings = { versions: {}, figures: {}, notes: {}, failures: [] };

const rounded = (value: number): number => (value >= 1_000 ? Math.round(value) : Number(value.toPrecision(4)));

export function findingsOf({ systems, figures, failures }: Measured): Findings {
  const byRow: Record<string, Record<string, Figure>> = {};
  for (const { row, system, median, min, max } of figures)
    byRow[row] = { ...byRow[row], [system]: [rounded(median), rounded(min), rounded(max)] };
  return {
    versions: Object.fromEntries(systems.map(({ name, version }) => [name, version])),
    figures: byRow,
    notes: Object.fromEntries(figures.flatMap(({ row, system, note }) => (note ? [[`${row}, ${system}`, note]] : []))),
    failures: failures.map(({ system, words }) => `${system}: ${words}`),
  };
}

/** Puts each scenario on a line of its own. */
export function savedText({ scenarios }: Saved): string {
  const lines = Object.entries(scenarios).map(([name, each]) => `${JSON.stringify(name)}:${JSON.stringify(each)}`);
  return `{"scenarios":{\n${lines.join(',\n')}\n}}\n`;
}
