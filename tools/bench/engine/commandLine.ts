/** Parses the arguments of `npm run bench`. The parser is pure, and reports all invalid arguments together. */
import { type Arguments, type Parsed, parse } from '../../../command/shared/arguments.ts';
import type { Scenario } from './compare.ts';
import type { BenchOptions } from './stage.ts';

export interface Command {
  readonly action: 'measure' | 'list' | 'publish' | 'pages';
  readonly scenarios: readonly string[];
  /** This log takes part even if they leave it out. */
  readonly systems: readonly string[];
  readonly isQuick: boolean;
  /** These replace each scenario's own settings. */
  readonly rows: readonly string[] | undefined;
  readonly runs: number | undefined;
  readonly seconds: number | undefined;
  readonly dir: string;
  readonly out: string;
}

/** The available scenarios and systems. */
export interface Choice {
  readonly scenarios: readonly Pick<Scenario, 'name' | 'rows'>[];
  readonly rivals: readonly string[];
  /** The last release, which takes part only if it is named. */
  readonly release: string;
}

export const usage = ({ rivals, release }: Choice): string =>
  `npm run bench -- [--only a,b] [--systems a,b] [--rows a,b] [--runs N] [--seconds S] [--quick] [--dir FOLDER] [--out FOLDER]
npm run bench -- --list      lists the scenarios, their durations, and the rows that --rows can select
npm run bench -- --publish   measures all scenarios, saves the figures in docs/speed.json, and rewrites the tables of docs/speed.md
                             and the READMEs. With --only it replaces just those scenarios. With --quick it makes a trial run,
                             which skips the rivals that are not installed, and writes the pages below --out instead.
npm run bench -- --pages     rewrites those tables from docs/speed.json, without measuring

  --only a,b      scenarios to run (default: all, which takes about 100 minutes)
  --systems a,b   what to measure beside this log: ${rivals.join(', ')} (default: all of them), or the last release, ${release}
  --rows a,b      rows to measure, in the scenarios for which --list names some (default: all)
  --runs N        how often to repeat each measurement; systems take turns, and the median is reported (default: as published)
  --seconds S     duration of each measurement (default: as published)
  --quick         one short run at the smallest sizes, and only of this log unless --systems is given
  --dir FOLDER    where the nodes store their data, and so which disk is measured (default: the same as --out)
  --out FOLDER    where to write bench-<time>.json, which has every sample (default: results)
Exit code: 0 everything was measured and all checks passed, 1 something failed, 2 the arguments were invalid.
`;

/** The options that change what a scenario measures. */
const settings = ['systems', 'rows', 'runs', 'seconds'];
const actions = ['list', 'publish', 'pages'] as const;
const accepted = { flags: ['quick', ...actions], values: ['only', ...settings, 'dir', 'out'] };

function readRows(given: Arguments, scenarios: Choice['scenarios']): readonly string[] | undefined {
  const names = new Set(scenarios.flatMap(({ rows = [] }) => rows));
  if (names.size > 0) return given.someOf('rows', [...names]);
  return given.has('rows') ? given.refuse('rows', 'only with a scenario for which --list names rows') : undefined;
}

export const parseBenchArgs = (args: readonly string[], choice: Choice): Parsed<Command> =>
  parse(args, accepted, (given) => {
    const action = actions.find((name) => given.has(name)) ?? 'measure';
    const isQuick = given.has('quick');
    if (action === 'publish')
      for (const name of settings)
        if (given.has(name)) given.refuse(name, 'only without --publish, whose settings are fixed');
    const only = given.someOf(
      'only',
      choice.scenarios.map(({ name }) => name),
    );
    const scenarios = choice.scenarios.filter(({ name }) => only?.includes(name) ?? true);
    const systems = given.someOf('systems', ['ours', choice.release, ...choice.rivals]);
    const out = given.matching('out', 'a folder') ?? 'results';
    return {
      action,
      scenarios: scenarios.map(({ name }) => name),
      systems: systems ?? (isQuick && action !== 'publish' ? [] : choice.rivals),
      isQuick,
      rows: readRows(given, scenarios),
      runs: given.integer('runs', { min: 1, max: 100 }),
      seconds: given.number('seconds', 'a number from 0.1 to 3600', (n) => n >= 0.1 && n <= 3_600),
      dir: given.matching('dir', 'a folder') ?? out,
      out,
    };
  });

export function settingsFor(
  scenario: Pick<Scenario, 'runs' | 'seconds'>,
  { isQuick, rows, runs, seconds }: Command,
): BenchOptions {
  const defaults = isQuick ? { runs: 1, seconds: 0.2 } : { runs: 3, seconds: 3, ...scenario };
  return {
    runs: runs ?? defaults.runs,
    seconds: seconds ?? defaults.seconds,
    warmMs: isQuick ? 200 : 2_000,
    isQuick,
    rows,
  };
}

export const sidesFor = ({ sides }: Scenario, { systems }: Command): Scenario['sides'] =>
  sides.filter(({ system }) => system.name === 'ours' || systems.includes(system.name));
