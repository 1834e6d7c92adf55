/** The saved result of `npm run bench -- --publish`, from which all published tables are written. */
import type { Machine } from '../engine/machine.ts';
import type { BenchResult } from '../engine/result.ts';

export const savedFile = 'docs/speed.json';

export type Figure = readonly [median: number, min: number, max: number];

/** What a scenario has found. */
export interface Findings {
  readonly versions: Readonly<Record<string, string>>;
  /** By row, then by system. */
  readonly figures: Readonly<Record<string, Readonly<Record<string, Figure>>>>;
  /** The load that gave a figure, where several were tried. */
  readonly loads: Readonly<Record<string, string>>;
  /** Results that have no range, such as a ratio or a peak. */
  readonly values: Readonly<Record<string, number>>;
  /** The checks that did not hold, apart from limits on `values`, which speak for themselves. */
  readonly missed: readonly string[];
  readonly failures: readonly string[];
}

export interface SavedScenario extends Findings {
  /** The options that it ran with. */
  readonly options: string;
  /** Those of its options that the command line gave in place of the plan's. */
  readonly overrides?: string;
  /** The `method` that its step had at the time. */
  readonly method?: number;
  /** Where it ran, if that was another machine or version of Node than the rest of the result has. */
  readonly machine?: Machine;
  readonly commit: string;
  readonly began: string;
  readonly seconds: number;
  /** It ran with `--quick`, so its figures mean nothing. */
  readonly isTrial: boolean;
}

export interface Saved {
  readonly machine: Machine;
  /** A scenario is absent if there was no time left for it. */
  readonly scenarios: Readonly<Record<string, SavedScenario>>;
}

export const nothingFound: Findings = { versions: {}, figures: {}, loads: {}, values: {}, missed: [], failures: [] };

const rounded = (value: number): number => (value >= 1_000 ? Math.round(value) : Number(value.toPrecision(4)));

export function findingsOf({ systems, figures, verdicts, failures }: BenchResult): Findings {
  const byRow: Record<string, Record<string, Figure>> = {};
  for (const { row, system, median, min, max } of figures)
    byRow[row] = { ...byRow[row], [system]: [rounded(median), rounded(min), rounded(max)] };
  const aims = verdicts.flatMap((verdict) => verdict.aims ?? []);
  const notHeld = verdicts.flatMap(({ lines }) => lines.flatMap((line) => /^NOT HELD: (.*)/s.exec(line)?.[1] ?? []));
  return {
    versions: Object.fromEntries(systems.map(({ name, version }) => [name, version])),
    figures: byRow,
    loads: Object.fromEntries(figures.flatMap(({ row, system, note }) => (note ? [[`${row}, ${system}`, note]] : []))),
    values: Object.fromEntries(aims.map(({ id, value }) => [id, rounded(value)])),
    missed: notHeld.filter((line) => !aims.some((aim) => aim.line === line)),
    failures: failures.map(({ system, words }) => `${system}: ${words}`),
  };
}

/** Puts each scenario on a line of its own. */
export function savedText({ machine, scenarios }: Saved): string {
  const lines = Object.entries(scenarios).map(([name, each]) => `${JSON.stringify(name)}:${JSON.stringify(each)}`);
  return `{"machine":${JSON.stringify(machine)},"scenarios":{\n${lines.join(',\n')}\n}}\n`;
}

/** Looks up what one scenario has found. */
export const figureIn = (saved: Saved, scenario: string, row: string, system = 'ours'): Figure | undefined =>
  saved.scenarios[scenario]?.figures[row]?.[system];

export const isTrial = ({ scenarios }: Saved): boolean => Object.values(scenarios).some((each) => each.isTrial);
