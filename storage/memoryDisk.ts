/**
 * An in-memory disk, used in tests and for the log of a node started with `--memory`.
 *
 * Its content is lost when the process exits. Such a node restarts without any segments. It must treat that as a lost log (R-D3),
 * because its identity and promise remain on the real disk.
 */
import type { Disk, DiskCallback, DiskFile, DiskOutcome } from '../actors/ports.ts';
import { unfinishedRewriteName } from '../protocol/formats/fileNames.ts';

/** Calls a callback later, because a port never answers before its call has returned. */
type Defer = (callback: () => void) => unknown;

class MemoryFile implements DiskFile {
  readonly name: string;
  readonly content: Buffer;
  readonly #defer: Defer;

  constructor(name: string, content: Buffer, defer: Defer) {
    this.#defer = defer;
    this.name = name;
    this.content = content;
  }

  get bytes(): number {
    return this.content.length;
  }

  read(offset: number, length: number, done: DiskCallback<Buffer>): void {
    const value = Buffer.from(this.content.subarray(offset, offset + length));
    this.#defer(() => done({ ok: true, value }));
  }

  write(offset: number, parts: readonly Uint8Array[], done: DiskCallback): void {
    let at = offset;
    for (const part of parts) {
      this.content.set(part, at);
      at += part.length;
    }
    this.#defer(() => done({ ok: true, value: undefined }));
  }

  close(): void {}
}

export function memoryDisk(
  totalBytes = Number.POSITIVE_INFINITY,
  files = new Map<string, Buffer>(),
  defer: Defer = setImmediate,
): Disk {
  const answer = <T>(done: DiskCallback<T>, outcome: DiskOutcome<T>): void => void defer(() => done(outcome));
  const ok = <T>(done: DiskCallback<T>, value: T): void => answer(done, { ok: true, value });
  const fail = <T>(done: DiskCallback<T>, kind: 'missing' | 'exists', name: string): void =>
    answer(done, { ok: false, error: { kind, message: `${name}: ${kind}` } });
  const used = (): number => [...files.values()].reduce((sum, { length }) => sum + length, 0);
  return {
    list: (done) => ok(done, [...files.keys()].sort()),
    create(name, bytes, done) {
      if (files.has(name)) return fail(done, 'exists', name);
      if (used() + bytes > totalBytes) {
        return answer(done, { ok: false, error: { kind: 'full', message: `no room in memory for ${name}` } });
      }
      const content = Buffer.alloc(bytes);
      files.set(name, content);
      ok(done, new MemoryFile(name, content, defer));
    },
    open(name, done) {
      const content = files.get(name);
      if (content) ok(done, new MemoryFile(name, content, defer));
      else fail(done, 'missing', name);
    },
    rename(from, to, done) {
      const content = files.get(from);
      if (!content) return fail(done, 'missing', from);
      files.delete(from);
      files.set(to, content);
      ok(done, undefined);
    },
    remove: (name, done) => (files.delete(name) ? ok(done, undefined) : fail(done, 'missing', name)),
    shorten(name, bytes, done) {
      const content = files.get(name);
      if (!content) return fail(done, 'missing', name);
      files.set(name, Buffer.from(content.subarray(0, bytes)));
      ok(done, undefined);
    },
    space: (done) => ok(done, { freeBytes: totalBytes - used(), totalBytes }),
  };
}

/** Keeps the log's segments, including quarantined ones, in memory, and everything else on the real disk. */
export function logInMemory(real: Disk, memory: Disk = memoryDisk()): Disk {
  const at = (name: string): Disk =>
    name === unfinishedRewriteName || /^(quarantined-\d+-)?segment-/.test(name) ? memory : real;
  return {
    /** Segments left on the real disk by an earlier run without `--memory` are hidden and left untouched. */
    list(done) {
      real.list((onDisk) => {
        if (!onDisk.ok) return done(onDisk);
        memory.list((inMemory) => {
          if (!inMemory.ok) return done(inMemory);
          const others = onDisk.value.filter((name) => at(name) === real);
          done({ ok: true, value: [...others, ...inMemory.value].sort() });
        });
      });
    },
    create: (name, bytes, done) => at(name).create(name, bytes, done),
    open: (name, done) => at(name).open(name, done),
    rename: (from, to, done) => at(from).rename(from, to, done),
    remove: (name, done) => at(name).remove(name, done),
    shorten: (name, bytes, done) => at(name).shorten(name, bytes, done),
    space: (done) => real.space(done),
  };
}
