/**
 * An object store on the virtual clock. Each call travels to the store, takes effect there at one instant, and travels back.
 *
 * - A call that has been sent takes effect even if its sender dies meanwhile. A late write does so long after it was reported as
 *   failed.
 * - Listings have very small pages, so that paging is exercised.
 */
import type { Clock, ObjectStore, StoreCallback, StoreError, StoreOutcome } from '../../actors/ports.ts';
import type { ArchiveSizes } from '../../protocol/archive/sizes.ts';
import type { SeededRandom } from './seededRandom.ts';
import type { SimulatedProcess } from './simulatedProcess.ts';

/** With these sizes, a few seconds of writes make several chunks of several blocks, and overflow the cache. */
export const smallArchiveSizes: ArchiveSizes = {
  chunkBytes: 16 * 1024,
  deltasPerChunk: 8,
  deltaEveryMs: 200,
  blockBytes: 2048,
  cacheBytes: 256 * 1024,
};

export interface BucketFaults {
  /** Every call fails without effect. */
  isDown: boolean;
  /** Each call takes up to this much longer. */
  slowMs: number;
  /** How long an upload takes for each KiB. */
  msPerKiB: number;
  /** The probability that a call fails without effect, and that it takes effect but its response is lost. */
  failing: number;
  losing: number;
  /** The probability that a write is reported as failed, and takes effect up to `lateMs` later. */
  late: number;
  lateMs: number;
  /** `create` overwrites an existing object, as some real stores do. */
  ignoresConditions: boolean;
}
const noFaults: Readonly<BucketFaults> = {
  isDown: false,
  slowMs: 0,
  msPerKiB: 0,
  failing: 0,
  losing: 0,
  late: 0,
  lateMs: 8000,
  ignoresConditions: false,
};

/** Hooks for observing the bucket. Each is called just after the change. */
export interface BucketWatch {
  created(name: string, bytes: Buffer, replaced: Buffer | undefined): void;
  removed(name: string): void;
}

const namesPerPage = 5;
const maxLatencyMs = 8;

const ok = <T>(value: T): StoreOutcome<T> => ({ ok: true, value });
const failure = (kind: StoreError['kind'], message: string): StoreOutcome<never> => ({
  ok: false,
  error: { kind, message },
});

export class SimulatedBucket {
  /** Tests may change this directly. Clusters on different clocks can share it. */
  readonly objects: Map<string, Buffer>;
  readonly faults: BucketFaults = { ...noFaults };
  readonly calls = { create: 0, get: 0, list: 0, remove: 0 };
  watch: BucketWatch | undefined;
  readonly #clock: Clock;
  readonly #random: SeededRandom;

  constructor(clock: Clock, random: SeededRandom, objects = new Map<string, Buffer>()) {
    this.#clock = clock;
    this.#random = random;
    this.objects = objects;
  }

  /** The names that contain this text, in order. */
  names(part = ''): string[] {
    return [...this.objects.keys()].filter((name) => name.includes(part)).sort();
  }
  /** Late writes that are on their way still arrive. */
  heal(): void {
    Object.assign(this.faults, noFaults);
  }

  /** A paused process receives its responses when it resumes. */
  seenBy(process: Pick<SimulatedProcess, 'alive' | 'deliver'>): ObjectStore {
    const call = <T>(
      kind: keyof typeof this.calls,
      apply: () => StoreOutcome<T>,
      done: StoreCallback<T>,
      bytes = 0,
    ): void => {
      if (process.alive) this.#call(kind, bytes, apply, (outcome) => process.deliver(() => done(outcome)));
    };
    return {
      create: (name, parts, done) => {
        const bytes = Buffer.concat(parts);
        call('create', () => this.#create(name, bytes), done, bytes.length);
      },
      get: (name, offset, length, done) => call('get', () => this.#get(name, offset, length), done),
      list: (prefix, after, done) => call('list', () => this.#list(prefix, after), done),
      remove: (name, done) => call('remove', () => this.#remove(name), done),
    };
  }

  #call<T>(kind: keyof typeof this.calls, bytes: number, apply: () => StoreOutcome<T>, done: StoreCallback<T>): void {
    const { faults } = this;
    const random = this.#random;
    const travel = (ms: number, arrive: () => void): void =>
      void this.#clock.setTimeout(arrive, ms + random.between(0.5, (maxLatencyMs + faults.slowMs) / 2));
    const serve = (): StoreOutcome<T> => {
      if (faults.isDown || random.chance(faults.failing)) return failure('failed', 'the bucket answers 503');
      if ((kind === 'create' || kind === 'remove') && random.chance(faults.late)) {
        this.#clock.setTimeout(apply, random.between(0, faults.lateMs));
        return failure('failed', 'the bucket does not answer in time');
      }
      const outcome = apply();
      return random.chance(faults.losing) ? failure('failed', 'the connection to the bucket was reset') : outcome;
    };
    this.calls[kind]++;
    travel((faults.msPerKiB * bytes) / 1024, () => {
      const outcome = serve();
      travel(0, () => done(outcome));
    });
  }

  #create(name: string, bytes: Buffer): StoreOutcome {
    const replaced = this.objects.get(name);
    if (replaced && !this.faults.ignoresConditions) return failure('exists', `${name} exists`);
    this.objects.set(name, bytes);
    this.watch?.created(name, bytes, replaced);
    return ok(undefined);
  }
  #get(name: string, offset: number, length: number): StoreOutcome<Buffer> {
    const bytes = this.objects.get(name);
    return bytes ? ok(Buffer.from(bytes.subarray(offset, offset + length))) : failure('missing', `${name} is missing`);
  }
  #list(prefix: string, after: string): StoreOutcome<{ readonly names: readonly string[]; readonly isLast: boolean }> {
    const names = [...this.objects.keys()].filter((name) => name > after && name.startsWith(prefix)).sort();
    return ok({ names: names.slice(0, namesPerPage), isLast: names.length < namesPerPage });
  }
  #remove(name: string): StoreOutcome {
    if (this.objects.delete(name)) this.watch?.removed(name);
    return ok(undefined);
  }
}
