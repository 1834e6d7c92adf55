/** Looks up the figures of a published row, and decides who wins it. */
import type { Figure, Saved } from './saved.ts';
import type { PublishedRow, Table } from './tables.ts';

export const isHigherBetter = ({ unit }: PublishedRow): boolean => unit === '/s' || unit === '×';

/** The sides under which a scenario may have saved a system. Restate has one for each of its clients. */
const sidesOf = (system: string): string[] => (system === 'restate' ? [system, 'restate-http'] : [system]);

/** A system with several sides is represented by its best. */
export function findFigure(saved: Saved, row: PublishedRow, system: string): Figure | undefined {
  const bySide = saved.scenarios[row.scenario]?.figures[row.id] ?? {};
  const figures = sidesOf(system)
    .map((side) => bySide[side])
    .filter((figure) => figure !== undefined);
  return figures.sort(([a], [b]) => (isHigherBetter(row) ? b - a : a - b))[0];
}

/** The columns that need a figure in a row: the table's first, and those that took part in the row's scenario. */
export function findEntrants(saved: Saved, { own, rivals }: Table, row: PublishedRow): string[] {
  const measured = Object.values(saved.scenarios[row.scenario]?.figures ?? {}).flatMap(Object.keys);
  const tookPart = (system: string): boolean =>
    system !== row.without && sidesOf(system).some((side) => measured.includes(side));
  return [...Object.keys(own), ...rivals].filter((system, i) => i === 0 || tookPart(system));
}

export interface Outcome {
  /** There is none if the medians are equal, or contradict the paired ratio. */
  readonly winner: string | undefined;
  /** This log's figure divided by that of its strongest rival. */
  readonly ratio: number;
  /** This log is within a tenth of that rival, on either side. */
  readonly isNarrow: boolean;
}

/**
 * The paired ratio decides where the scenario has saved one, because the machine's speed changes between the rounds of turns. Otherwise,
 * the medians do. Returns nothing unless a rival took part and every entrant was measured.
 */
export function judgeRow(saved: Saved, table: Table, row: PublishedRow): Outcome | undefined {
  const entrants = findEntrants(saved, table, row);
  const rivals = entrants.filter((system) => !(system in table.own));
  if (rivals.length === 0 || entrants.some((system) => !findFigure(saved, row, system))) return undefined;
  const first = entrants[0]!;
  const [own] = findFigure(saved, row, first)!;
  const { figures } = saved.scenarios[row.scenario]!;
  // A scenario saves only the ratios of its first side.
  const paired = first === 'ours' ? figures[`${row.id} ratio`] : undefined;
  const ratios = rivals.flatMap((system) =>
    sidesOf(system).flatMap((side) => {
      const median = figures[row.id]![side]?.[0];
      if (median === undefined) return [];
      const ofMedians = own === median ? 1 : own / median;
      return { system, ratio: paired?.[side]?.[0] ?? ofMedians, ofMedians };
    }),
  );
  const leadOf = (ratio: number): number => (isHigherBetter(row) ? ratio : 1 / ratio);
  const { system, ratio } = ratios.sort((a, b) => leadOf(a.ratio) - leadOf(b.ratio))[0]!;
  const leads = leadOf(ratio) > 1;
  const isTie = ratio === 1 || leads !== ratios.every(({ ofMedians }) => leadOf(ofMedians) > 1);
  const leader = leads ? first : system;
  return { winner: isTie ? undefined : leader, ratio, isNarrow: Math.max(ratio, 1 / ratio) <= 1.1 };
}
