/** The benchmark results: the rows, and the samples for each row and system. They are written to the JSON file as they are. */
import type { Running, System } from '../systems/systems.ts';

export interface Row {
  readonly id: string;
  readonly words: string;
  readonly unit: string;
}

export interface Measurement {
  readonly row: string;
  readonly system: string;
  readonly median: number;
  readonly min: number;
  readonly max: number;
  readonly samples: readonly number[];
  /** What qualifies the figure, such as that it is only a lower bound. */
  readonly note?: string;
}
export interface SystemRecord {
  readonly name: string;
  readonly version: string;
  readonly settings: Readonly<Record<string, string>>;
  readonly ackMeans: string;
}
export interface Measured {
  readonly systems: readonly SystemRecord[];
  readonly rows: readonly Row[];
  readonly figures: readonly Measurement[];
  readonly failures: readonly { readonly scenario: string; readonly system: string; readonly words: string }[];
}

/** For an even number of samples, returns the mean of the middle two. */
export function median(samples: readonly number[]): number {
  if (samples.length === 0) throw new Error('cannot take the median of no samples');
  const sorted = [...samples].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

export class SampleStore {
  readonly #rows = new Map<string, Row>();
  readonly #samples = new Map<string, { row: Row; system: string; samples: number[]; note?: string }>();
  readonly failures: { scenario: string; system: string; words: string }[] = [];
  readonly #systems = new Map<string, SystemRecord>();

  /** Notes the version and the settings behind a column. */
  describe(name: string, { ackMeans }: System, { version, settings }: Running): void {
    this.#systems.set(name, { name, version, settings, ackMeans });
  }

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
      systems: [...this.#systems.values()],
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
      failures: this.failures,
    };
  }
}
