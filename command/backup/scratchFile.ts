/** A temporary file beside a backup, with the same permissions. Its calls are synchronous, because there are several for each stream. */
import { randomUUID } from 'node:crypto';
import { appendFileSync, closeSync, fsyncSync, ftruncateSync, openSync, readSync, rmSync, statSync } from 'node:fs';
import { streamsPathOf } from './streamsFile.ts';

const copyBytes = 1024 * 1024;
const searchBytes = 4000;

export class ScratchFile {
  readonly path: string;
  size = 0;
  readonly #fd: number;

  constructor(backup: string) {
    this.path = `${streamsPathOf(backup)}.${randomUUID().slice(0, 8)}.tmp`;
    this.#fd = openSync(this.path, 'ax+', statSync(backup).mode);
  }

  append(data: string | Uint8Array): void {
    appendFileSync(this.#fd, data);
    this.size += Buffer.byteLength(data);
  }
  appendFrom(other: ScratchFile, start: number, end: number): void {
    for (let at = start; at < end; at += copyBytes) this.append(other.read(at, Math.min(end - at, copyBytes)));
  }
  read(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    if (readSync(this.#fd, bytes, { position }) < length) throw new Error(`${this.path} was cut short`);
    return bytes;
  }
  /** Returns where the next line begins. */
  endOfLine(position: number): number {
    for (let at = position; at < this.size; at += searchBytes) {
      const index = this.read(at, Math.min(this.size - at, searchBytes)).indexOf('\n');
      if (index >= 0) return at + index + 1;
    }
    return this.size;
  }
  truncate(size: number): void {
    ftruncateSync(this.#fd, size);
    this.size = size;
  }
  sync(): void {
    fsyncSync(this.#fd);
  }
  remove(): void {
    closeSync(this.#fd);
    rmSync(this.path, { force: true });
  }
}
