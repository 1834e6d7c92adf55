/** The benchmark results: the rows, and the samples for each row and system. They are written to the JSON file as they are. */

export interface Row {
  readonly id: string;
  /** The scenario's name, as used in --only. */
  readonly scenario: string;
  readonly words: string;
  readonly unit: string;
  readonly best: 'high' | 'low';
}
export interface Measurement {
  readonly row: string;
  readonly system: string;
  readonly median: number;
  readonly min: number;
  readonly max: number;
  readonly samples: readonly number[];
  /** The load that produced this result, if several were tried. */
  readonly note?: string;
}
/** A check that compares one value with a limit, in a form that the published tables can show. */
export interface Aim {
  readonly id: string;
  readonly value: number;
  readonly least?: number;
  readonly most?: number;
  readonly held: boolean;
  readonly line: string;
}
/** The result of a scenario that either passes or fails. */
export interface Verdict {
  readonly scenario: string;
  readonly system: string;
  readonly held: boolean;
  /** One line for each check, with the measured value. */
  readonly lines: readonly string[];
  readonly aims?: readonly Aim[];
  readonly series?: Readonly<Record<string, readonly number[]>>;
}
export interface Measured {
  readonly rows: readonly Row[];
  readonly figures: readonly Measurement[];
  readonly verdicts: readonly Verdict[];
  readonly failures: readonly { readonly scenario: string; readonly system: string; readonly words: string }[];
}

/** For an even number of samples, returns the mean of the middle two. */
export function median(samples: readonly number[]): number {
  if (samples.length === 0) throw new Error('cannot take the median of no samples');
  const sorted = [...samples].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

export const isThroughput = ({ best }: Row): boolean => best === 'high';

export class SampleStore {
  readonly #rows = new Map<string, Row>();
  readonly #samples = new Map<string, { row: Row; system: string; samples: number[]; note?: string }>();
  readonly verdicts: Verdict[] = [];
  readonly failures: { scenario: string; system: string; words: string }[] = [];

  add(row: Row, system: string, sample: number, note?: string): void {
    if (!Number.isFinite(sample))
      throw new Error(`the sample for ${row.id} (${system}) is ${sample}, not a finite number`);
    this.#rows.set(row.id, row);
    const key = `${row.id} ${system}`;
    const entry = this.#samples.get(key) ?? { row, system, samples: [], ...(note !== undefined && { note }) };
    entry.samples.push(sample);
    this.#samples.set(key, entry);
  }

  measured(): Measured {
    return {
      rows: [...this.#rows.values()],
      figures: [...this.#samples.values()].map(({ row, system, samples, note }) => ({
        row: row.id,
        system,
        median: median(samples),
        min: Math.min(...samples),
        max: Math.max(...samples),
        samples,
        ...(note !== undefined && { note }),
      })),
      verdicts: this.verdicts,
      failures: this.failures,
    };
  }
}
