/**
 * CrashDisk: a simulated disk that runs in virtual time and loses the same data in a crash that a real disk can lose.
 *
 * The platter holds the files, and `disk` is the port for the process that is currently running. Readers see a write immediately
 * (the page cache), but its sectors stay dirty until it calls back. The same goes for directory changes. The random source
 * decides what happens to dirty data:
 *
 * - `crash('power')`: each dirty 512-byte sector independently ends up with its old or its new content. A create, rename or
 *   remove that had not called back may or may not have happened.
 * - `crash('kill')`: the cache survives but stays dirty, so the next power cut can still lose it, including directory changes.
 *   Only a sync makes it safe. A write syncs just its own sectors (O_DSYNC), and a write with no parts syncs the whole file. Any
 *   directory change, and `list`, sync the whole directory.
 * - A failing fsync reports 'failed', and Linux then treats the sectors as clean. They show the new content until a power cut,
 *   and a later fsync does not save them unless they are written again.
 * - After a crash, that process's ports never call back again (see ports.ts). `restart()` returns new ports over the same bytes.
 * - The outcome depends only on the random source and the order of calls.
 */
import type { Clock, Disk, DiskCallback, DiskError, DiskFile } from '../../actors/ports.ts';

const sectorBytes = 512;

/** Whether this is the summary file that accompanies a full segment (actors/store/segments/summaries.ts). */
export const isSummary = (name: string): boolean => /^segment-\d{20}$/.test(name);

export interface CrashDiskOptions {
  readonly clock: Clock;
  /** The random source. Returns a number in [0, 1). */
  readonly random: () => number;
  /** The minimum and maximum duration of each kind of call, in milliseconds. */
  readonly readMs?: readonly [number, number];
  readonly writeMs?: readonly [number, number];
  readonly createMs?: readonly [number, number];
  readonly totalBytes?: number;
  /** Called for each write that has reached the platter, before the writer's own callback. */
  readonly onDurable?: (name: string) => void;
  /** Called for each file that the process removes. */
  readonly onRemoved?: (name: string) => void;
  /** Called for each file that a rename has just replaced, before that is durable. */
  readonly onReplaced?: (name: string) => void;
  /** Called when something other than the process modifies the platter. */
  readonly onTampered?: (what: Tampering) => void;
}

/** `some`: bytes were changed or a file was deleted. `all`: the disk was wiped. `foreign`: a file from another disk was added. */
export type Tampering = 'some' | 'all' | 'foreign';

/** Fault switches. A change affects only later calls. */
export interface DiskFaults {
  /** Free space for new files. Existing files are preallocated, so writes to them never run out of space. */
  freeBytes: number;
  /** Makes every write fail, as on a broken device. */
  failingFsync: boolean;
  /** Extra latency for each write. */
  slowFsyncMs: number;
  /** Extra latency for each read. */
  slowReadMs: number;
}

interface PlatterFile {
  bytes: Buffer;
  /** The old content on the platter of each sector that has newer content in the cache. */
  readonly dirty: Map<number, Buffer>;
  /** The same, for sectors that a killed process was writing. */
  readonly left: Map<number, Buffer>;
  /** The same, for sectors that a failed fsync marked as clean. */
  readonly forgotten: Map<number, Buffer>;
  /** The bytes as they were written, if some have rotted since the last write to this file. */
  beforeRot: Buffer | null;
}

const platterOf = (bytes: Buffer): PlatterFile => ({
  bytes,
  dirty: new Map(),
  left: new Map(),
  forgotten: new Map(),
  beforeRot: null,
});
/** All sectors that a power cut can lose. A sector appears in at most one of the maps. */
const unsafe = ({ dirty, left, forgotten }: PlatterFile): readonly Map<number, Buffer>[] => [dirty, left, forgotten];

/** A directory change that a power cut may undo. */
interface Change {
  readonly names: readonly string[];
  readonly undo: () => void;
}

export class CrashDisk {
  readonly faults: DiskFaults;
  readonly #options: CrashDiskOptions;
  #files = new Map<string, PlatterFile>();
  /** Directory changes that have not called back yet, including those of killed processes. Oldest first. */
  #unsettled: Change[] = [];
  #life = 0;
  #disk: Disk;

  constructor(options: CrashDiskOptions) {
    this.#options = options;
    const freeBytes = options.totalBytes ?? Number.MAX_SAFE_INTEGER;
    this.faults = { freeBytes, failingFsync: false, slowFsyncMs: 0, slowReadMs: 0 };
    this.#disk = this.#port();
  }

  /** The port for the process that is currently running. */
  get disk(): Disk {
    return this.#disk;
  }

  crash(kind: 'power' | 'kill'): void {
    this.#life++;
    const { random } = this.#options;
    if (kind === 'kill') {
      for (const { dirty, left } of this.#files.values()) {
        for (const [sector, old] of dirty) left.set(sector, old);
        dirty.clear();
      }
      return;
    }
    // Undo the newest change first, so that a rename is undone before the creation of the renamed file.
    for (const { undo } of this.#unsettled.reverse()) if (random() < 0.5) undo();
    this.#unsettled = [];
    // Vary the loss rate: sometimes almost nothing reached the device, and sometimes almost everything.
    const lost = [0.05, 0.5, 0.95][Math.floor(random() * 3)] as number;
    for (const platter of this.#files.values()) {
      for (const sectors of unsafe(platter)) {
        for (const [sector, old] of sectors) if (random() < lost) old.copy(platter.bytes, sector * sectorBytes);
        sectors.clear();
      }
    }
  }

  restart(): Disk {
    this.crash('kill');
    this.#disk = this.#port();
    return this.#disk;
  }

  /** Flips one bit on the platter. */
  flip(name: string, offset: number, bit = 0): void {
    const byte = this.#platter(name).bytes[offset] as number;
    this.overwrite(name, offset, Uint8Array.of(byte ^ (1 << bit)));
  }

  /** Writes these bytes straight to the platter, to simulate arbitrary corruption. */
  overwrite(name: string, offset: number, content: Uint8Array): void {
    const platter = this.#platter(name);
    platter.beforeRot ??= Buffer.from(platter.bytes);
    platter.bytes.set(content, offset);
    this.#options.onTampered?.('some');
  }

  /** What a file held before `flip` or `overwrite` changed it; null if it is intact, or has been written to since. */
  beforeRot(name: string): Buffer | null {
    return this.#files.get(name)?.beforeRot ?? null;
  }

  /** Copies all files of another disk, and remembers which of them have rotted. */
  copyFrom(other: CrashDisk): void {
    for (const [name, { bytes, beforeRot }] of other.#files)
      this.#files.set(name, { ...platterOf(Buffer.from(bytes)), beforeRot });
  }

  /** Adds a file that was copied from another disk. */
  put(name: string, content: Uint8Array): void {
    this.#unsettled = [];
    this.#files.set(name, platterOf(Buffer.from(content)));
    this.#options.onTampered?.('foreign');
  }

  /** Replaces a file that is only a cache with another. A node must cope with that, so it does not count as tampering. */
  replaceCache(name: string, newName: string, content: Uint8Array): void {
    this.#files.delete(name);
    this.#files.set(newName, platterOf(Buffer.from(content)));
  }

  /** Permanently deletes one file, or all files, from outside the process. */
  wipe(name?: string): void {
    this.#unsettled = [];
    if (name === undefined) this.#files.clear();
    else this.#files.delete(name);
    this.#options.onTampered?.(name === undefined ? 'all' : 'some');
  }

  /** Makes the next start read every segment, so that it finds any rot. */
  wipeSummaries(): void {
    for (const name of this.names.filter(isSummary)) this.wipe(name);
  }

  get names(): readonly string[] {
    return [...this.#files.keys()].sort();
  }
  content(name: string): Buffer {
    return Buffer.from(this.#platter(name).bytes);
  }

  has(name: string): boolean {
    return this.#files.has(name);
  }
  /** Returns a view of these bytes if all of them would survive a power cut now, otherwise null. */
  durable(name: string, offset: number, length: number): Buffer | null {
    const platter = this.#files.get(name);
    if (!platter || offset + length > platter.bytes.length) return null;
    if (this.#unsettled.some(({ names }) => names.includes(name))) return null;
    for (const sectors of unsafe(platter))
      if (sectors.size > 0)
        for (let sector = Math.floor(offset / sectorBytes); sector * sectorBytes < offset + length; sector++)
          if (sectors.has(sector)) return null;
    return platter.bytes.subarray(offset, offset + length);
  }
  /** Whether a write is in progress to a file whose name starts with `prefix`. */
  isWriting(prefix: string): boolean {
    return [...this.#files].some(([name, { dirty }]) => dirty.size > 0 && name.startsWith(prefix));
  }
  /** Returns the bytes on the platter, ignoring the cache. */
  onPlatter(name: string, offset: number, length: number): Buffer | null {
    const platter = this.#files.get(name);
    if (!platter) return null;
    const whole = Buffer.from(platter.bytes);
    for (const sectors of unsafe(platter)) for (const [sector, old] of sectors) old.copy(whole, sector * sectorBytes);
    return whole.subarray(offset, offset + length);
  }

  #platter(name: string): PlatterFile {
    const platter = this.#files.get(name);
    if (!platter) throw new Error(`no file ${name} on this disk`);
    return platter;
  }

  #port(): Disk {
    const life = this.#life;
    const { clock, random } = this.#options;
    const between = ([from, to]: readonly [number, number]): number => from + random() * (to - from);
    /** Calls back later, unless the process has died by then. */
    const later = (ms: number, act: () => void): void => {
      if (life === this.#life) clock.setTimeout(() => life === this.#life && act(), ms);
    };
    const metaMs = (): number => between(this.#options.writeMs ?? [0.1, 0.5]);
    const isDead = (): boolean => life !== this.#life;

    const change = <T>(ms: number, made: Change, done: DiskCallback<T>, value: () => T): void => {
      this.#unsettled.push(made);
      later(ms, () => {
        this.#settleUpTo(made);
        done({ ok: true, value: value() });
      });
    };
    const refuse = <T>(done: DiskCallback<T>, kind: DiskError['kind'], message: string): void =>
      later(metaMs(), () => done({ ok: false, error: { kind, message } }));

    const fileOf = (name: string, platter: PlatterFile): DiskFile => ({
      name,
      bytes: platter.bytes.length,
      read: (offset, length, done) => {
        const ms = between(readMs) + this.faults.slowReadMs;
        later(ms, () => done({ ok: true, value: Buffer.from(platter.bytes.subarray(offset, offset + length)) }));
      },
      write: (offset, parts, done) => {
        if (isDead()) return;
        keepOld(platter, offset, parts);
        platter.beforeRot = null;
        let at = offset;
        for (const part of parts) {
          platter.bytes.set(part, at);
          at += part.length;
        }
        const fails = this.faults.failingFsync;
        later(metaMs() + this.faults.slowFsyncMs, () => {
          for (const sectors of parts.length > 0 ? [platter.dirty] : [platter.dirty, platter.left]) {
            if (fails) for (const [sector, old] of sectors) platter.forgotten.set(sector, old);
            sectors.clear();
          }
          if (!fails) this.#options.onDurable?.(name);
          done(
            fails ? { ok: false, error: { kind: 'failed', message: `${name}: EIO` } } : { ok: true, value: undefined },
          );
        });
      },
      close() {},
    });
    const readMs = this.#options.readMs ?? [0.05, 0.2];

    return {
      list: (done) => {
        const seen = this.#unsettled.at(-1);
        later(metaMs(), () => {
          this.#settleUpTo(seen);
          done({ ok: true, value: this.names });
        });
      },
      create: (name, bytes, done) => {
        if (isDead()) return;
        if (this.#files.has(name)) return refuse(done, 'exists', `${name} exists`);
        if (bytes > this.faults.freeBytes) return refuse(done, 'full', `no room for ${name}`);
        this.faults.freeBytes -= bytes;
        const platter = platterOf(Buffer.alloc(bytes));
        this.#files.set(name, platter);
        const undo = (): void => {
          this.#files.delete(name);
          this.faults.freeBytes += bytes;
        };
        const ms = between(this.#options.createMs ?? [1, 20]);
        change(ms, { names: [name], undo }, done, () => fileOf(name, platter));
      },
      open: (name, done) => {
        const platter = this.#files.get(name);
        if (!platter) return refuse(done, 'missing', `${name} is missing`);
        later(metaMs(), () => done({ ok: true, value: fileOf(name, platter) }));
      },
      rename: (from, to, done) => {
        if (isDead()) return;
        const before = new Map(this.#files);
        const platter = before.get(from);
        if (!platter) return refuse(done, 'missing', `${from} is missing`);
        this.#files.delete(from);
        this.#files.set(to, platter);
        const freedBytes = before.get(to)?.bytes.length ?? 0;
        this.faults.freeBytes += freedBytes;
        const undo = (): void => {
          this.#restore(before, from, to);
          this.faults.freeBytes -= freedBytes;
        };
        change(metaMs(), { names: [from, to], undo }, done, () => undefined);
        if (before.has(to)) this.#options.onReplaced?.(to);
      },
      remove: (name, done) => {
        if (isDead()) return;
        const before = new Map(this.#files);
        const platter = before.get(name);
        if (!platter) return refuse(done, 'missing', `${name} is missing`);
        this.#options.onRemoved?.(name);
        this.#files.delete(name);
        this.faults.freeBytes += platter.bytes.length;
        change(metaMs(), { names: [name], undo: () => this.#restore(before, name) }, done, () => undefined);
      },
      shorten: (name, bytes, done) => {
        if (isDead()) return;
        const platter = this.#files.get(name);
        if (!platter) return refuse(done, 'missing', `${name} is missing`);
        const whole = platter.bytes;
        const resize = (content: Buffer): void => {
          this.faults.freeBytes += platter.bytes.length - content.length;
          platter.bytes = content;
        };
        resize(whole.subarray(0, bytes));
        // Nothing syncs the new length, so a power cut may undo it until the next directory change.
        this.#unsettled.push({ names: [], undo: () => resize(whole) });
        later(metaMs(), () => done({ ok: true, value: undefined }));
      },
      space: (done) => {
        const totalBytes = this.#options.totalBytes ?? Number.MAX_SAFE_INTEGER;
        // Removing a file that was copied here frees space that it never took.
        const freeBytes = (): number => Math.min(this.faults.freeBytes, Number.MAX_SAFE_INTEGER);
        later(metaMs(), () => done({ ok: true, value: { freeBytes: freeBytes(), totalBytes } }));
      },
    };
  }

  /** Marks this change and all earlier ones as durable, because the directory was synced after it. */
  #settleUpTo(change: Change | undefined): void {
    if (change) this.#unsettled = this.#unsettled.slice(this.#unsettled.indexOf(change) + 1);
  }

  /** Points these names back at the files that they referred to before. */
  #restore(before: ReadonlyMap<string, PlatterFile>, ...names: readonly string[]): void {
    for (const name of names) {
      const platter = before.get(name);
      if (platter) this.#files.set(name, platter);
      else this.#files.delete(name);
    }
  }
}

/** Saves the old content of the sectors that are about to be written. */
function keepOld({ bytes, dirty, left, forgotten }: PlatterFile, offset: number, parts: readonly Uint8Array[]): void {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  if (offset + length > bytes.length) throw new Error('a write beyond the end of a file');
  if (length === 0) return;
  for (let sector = Math.floor(offset / sectorBytes); sector * sectorBytes < offset + length; sector++) {
    if (dirty.has(sector)) continue;
    const start = sector * sectorBytes;
    const old = left.get(sector) ?? forgotten.get(sector);
    dirty.set(sector, old ?? Buffer.from(bytes.subarray(start, start + sectorBytes)));
    left.delete(sector);
    forgotten.delete(sector);
  }
}
