/** Builds the summary: the newest run of every experiment, and the table that compares them with the original plan. Pure. */
import {
  type ExperimentName,
  type Label,
  labels,
  type PairFigures,
  type Run,
  type RunOf,
  type Summary,
  type SummaryOf,
  type TableRow,
} from './results.ts';

export interface Filed {
  readonly run: Run;
  readonly file: string;
  readonly pictures: SummaryOf<ExperimentName>['pictures'];
}

/** The numbers from the original plan's report. */
const plan = {
  acknowledged: 100,
  averageMs: 45.2,
  p95Ms: 78.5,
  messagesPerSecond: 42.3,
  recoveryMs: 8_000,
  pairsMs: { 'us-eu': 112.5, 'us-asia': 178.3, 'eu-us': 110.8, 'eu-asia': 245.6, 'asia-us': 180.1, 'asia-eu': 248.2 },
} as const;

type ByLabel = { readonly [L in Label]?: number };

const rounded = (value: number, digits: number): number => Number(value.toFixed(digits));

const runNamed = <Name extends ExperimentName>(
  runs: readonly Run[],
  name: Name,
  label: Label,
): RunOf<Name> | undefined =>
  runs.find((each) => each.experiment === name && each.label === label) as RunOf<Name> | undefined;

function byLabel<Name extends ExperimentName>(
  runs: readonly Run[],
  name: Name,
  of: (run: RunOf<Name>) => number | null | undefined,
  digits = 1,
): ByLabel {
  const found = labels.flatMap((label) => {
    const run = runNamed(runs, name, label);
    const value = run && of(run);
    return typeof value === 'number' ? [[label, rounded(value, digits)] as const] : [];
  });
  return Object.fromEntries(found);
}

/** Returns a function that makes the rows of one experiment, without a planned value or a floor. */
const rowMaker =
  <Name extends ExperimentName>(runs: readonly Run[], experiment: Name) =>
  (
    key: string,
    words: string,
    unit: TableRow['unit'],
    better: TableRow['better'],
    of: (figures: RunOf<Name>['figures']) => number | null,
    digits?: number,
  ): TableRow => {
    const ours = byLabel(runs, experiment, ({ figures }) => of(figures), digits);
    return { key: `${experiment}.${key}`, experiment, words, unit, plan: null, better, ours, floor: {} };
  };

function concurrencyRows(runs: readonly Run[]): readonly TableRow[] {
  const row = rowMaker(runs, 'concurrency');
  const floor = byLabel(runs, 'concurrency', ({ figures }) => figures.floorMs);
  // A client has one message outstanding, so it can send at most one per round trip.
  const most = byLabel(runs, 'concurrency', ({ figures, parameters }) =>
    figures.floorMs ? (1_000 * parameters.clients) / figures.floorMs : null,
  );
  return [
    {
      ...row('acknowledged', 'messages acknowledged', 'messages', 'more', (f) => f.acknowledged),
      plan: plan.acknowledged,
    },
    { ...row('average', 'latency, average', 'ms', 'less', (f) => f.latencyMs.average), plan: plan.averageMs, floor },
    { ...row('p95', 'latency, 95th percentile', 'ms', 'less', (f) => f.latencyMs.p95), plan: plan.p95Ms, floor },
    {
      ...row('throughput', 'throughput', 'msg/s', 'more', (f) => f.messagesPerSecond),
      plan: plan.messagesPerSecond,
      floor: most,
    },
    { ...row('violations', 'causality violations', '', 'less', (f) => f.violations), plan: 0 },
  ];
}

function pairRows(runs: readonly Run[]): readonly TableRow[] {
  return Object.entries(plan.pairsMs).map(([pair, planned]) => {
    const isPair = (each: PairFigures): boolean => `${each.sourceRegion}-${each.targetRegion}` === pair;
    const of = (value: (figures: PairFigures) => number | null) =>
      byLabel(runs, 'latency', ({ figures }) => {
        const found = figures.pairs.find(isPair);
        return found && value(found);
      });
    const spreads = labels.flatMap((label) => {
      const found = runNamed(runs, 'latency', label)?.figures.pairs.find(isPair);
      if (!found) return [];
      const { stdev, min, max } = found.ms;
      return [[label, { stdev: rounded(stdev, 1), min: rounded(min, 1), max: rounded(max, 1) }] as const];
    });
    return {
      key: `latency.${pair}`,
      experiment: 'latency',
      words: `round trip ${pair.replace('-', ' → ')}`,
      unit: 'ms',
      plan: planned,
      better: null,
      ours: of(({ ms }) => ms.average),
      floor: of(({ lightMs }) => lightMs),
      spread: Object.fromEntries(spreads),
    };
  });
}

function tableOf(runs: readonly Run[]): readonly TableRow[] {
  const failure = rowMaker(runs, 'leader-failure');
  const partition = rowMaker(runs, 'partition');
  const durability = rowMaker(runs, 'durability');
  const causality = rowMaker(runs, 'causality');
  return [
    ...concurrencyRows(runs),
    {
      ...failure(
        'recovered',
        'leader killed: until a write is acknowledged again',
        'ms',
        'less',
        (f) => f.recoveredMs.p50,
        0,
      ),
      plan: plan.recoveryMs,
    },
    ...pairRows(runs),
    // The plan has no numbers for the rest. It kept its log in memory and did not test partitions.
    failure(
      'gap',
      "leader killed: from its last acknowledgement to its successor's first",
      'ms',
      'less',
      (f) => f.gapMs.p50,
      0,
    ),
    partition('lost', 'partition: acknowledged writes lost', 'messages', 'less', (f) => f.lost),
    partition('agreedAgain', 'partition healed: all name one leader again', 'ms', 'less', (f) => f.agreedAgainMs, 0),
    durability('lost', 'all nodes killed: acknowledged writes lost', 'messages', 'less', (f) => f.lost),
    causality(
      'concurrent',
      'concurrent messages told as concurrent, of those sent side by side',
      '',
      'more',
      (f) => f.concurrentFound / Math.max(1, f.sideBySide),
      3,
    ),
  ];
}

export function summaryOf(filed: readonly Filed[], made: Date): Summary {
  const runs: Record<string, Record<string, unknown>> = {};
  for (const { run, file, pictures } of filed) {
    const { samples: _, ...rest } = run;
    runs[run.label] = { ...runs[run.label], [run.experiment]: { ...rest, file, pictures } };
  }
  return { format: 1, made: made.toISOString(), runs, table: tableOf(filed.map(({ run }) => run)) };
}

const shown = (value: number | null | undefined, unit: string): string =>
  value === null || value === undefined ? '–' : `${value}${unit === '' || unit === 'messages' ? '' : ` ${unit}`}`;

/** Formats our value, with the spread of the samples if the row has one. */
const ofOurs = ({ ours, unit, spread }: TableRow, label: Label): string => {
  const around = spread?.[label];
  if (!around) return shown(ours[label], unit);
  return `${ours[label]} ± ${shown(around.stdev, unit)} (${around.min} to ${around.max})`;
};

/** The table in Markdown. Labels without any measurement get no column. */
export function markdownOf({ table, runs }: Summary): string {
  const used = labels.filter((label) => table.some(({ ours }) => ours[label] !== undefined));
  const hasFloor = (label: Label): boolean => table.some(({ floor }) => floor[label] !== undefined);
  const columns = used.flatMap((label) => [label, ...(hasFloor(label) ? [`${label}: at best`] : [])]);
  const lines = table.map((row) => {
    const { words, unit, plan: planned, floor } = row;
    const cells = used.flatMap((label) => [
      ofOurs(row, label),
      ...(hasFloor(label) ? [shown(floor[label], unit)] : []),
    ]);
    return `| ${[words, shown(planned, unit), ...cells].join(' | ')} |`;
  });
  const dates = used.map((label) => {
    const began = Object.values(runs[label] ?? {}).map((run) => run.began.slice(0, 10));
    return `${label}: ${[...new Set(began)].sort().join(', ')}`;
  });
  return `${[
    `| | ${['plan', ...columns].join(' | ')} |`,
    `| --- |${' --- |'.repeat(columns.length + 1)}`,
    ...lines,
    '',
    `Measured ${dates.join('; ')}. *At best*: what the network leaves at least to any protocol that waits for a majority (from`,
    'the measured round trips); for a round trip itself the time of light in fibre along the great circle. Round trips are those',
    'of single pings: average ± standard deviation (least to most).',
  ].join('\n')}\n`;
}
