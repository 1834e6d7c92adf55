/**
 * The *anchor* is the file of the log that stands for its folder: the identity. Processes that cannot see each other's locks
 * still share it, and nobody can delete it without deleting the log. They signal through its attributes, which needs no disk space.
 *
 * - The *stamp* is a few zeros at its end, which every release ignores. A holder gives the file a new length, and cuts the zeros off
 *   at a clean stop. So a stamp says that somebody may be using the folder, and a changed one tells that process that it has lost it.
 * - A *knock* sets the file's time to a fixed date. A holder that runs answers by setting it to the present.
 */
import { randomInt } from 'node:crypto';
import { type BigIntStats, closeSync, fstatSync, ftruncateSync, futimes, futimesSync, openSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { slotBytes } from '../../protocol/formats/identityRecord.ts';
import { pulseMs } from '../../protocol/pulse.ts';

const plainBytes = 2 * slotBytes;
const stampBytesMax = 4095;
/** The start of the year 2000, in seconds. Every file system can store it exactly. */
const knockTime = 946_684_800;
/** A shared folder may cache a file's attributes for this long. It is the default of FUSE and virtiofs. */
export const attributeCacheMs = 1_000;
/** A holder looks at every pulse, and both the knock and the answer may wait in a cache. */
const answerMs = pulseMs + 2 * attributeCacheMs;
const pollMs = 20;
/** A process waits this long before it knocks, so that others get to see the answer to their own knock. */
const courtesyMs = 5 * pollMs;

export class Anchor {
  readonly fd: number;
  readonly ino: bigint;
  #bytes: number;
  #isClosed = false;

  constructor(path: string) {
    this.fd = openSync(path, 'r+');
    const { ino, size } = this.#stat();
    this.ino = ino;
    this.#bytes = Number(size);
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.fd);
    this.#isClosed = true;
  }

  /** It changes with each holder. */
  get fingerprint(): string {
    return `${this.ino} ${this.#bytes}`;
  }
  get isStamped(): boolean {
    return this.#bytes > plainBytes;
  }
  /** The number of the file's names. A snapshot made of hard links shares the file with its original. */
  get links(): number {
    return Number(this.#stat().nlink);
  }

  /** Whether another process has stamped or unlinked the file since we opened or stamped it. */
  state(): 'intact' | 'stamped' | 'unlinked' {
    const { size, nlink } = fstatSync(this.fd);
    if (size !== this.#bytes) return 'stamped';
    return nlink === 0 ? 'unlinked' : 'intact';
  }

  stamp(): void {
    let bytes = this.#bytes;
    while (bytes === this.#bytes) bytes = plainBytes + 1 + randomInt(stampBytesMax);
    this.#resize(bytes);
  }
  unstamp(): void {
    if (this.isStamped) this.#resize(plainBytes);
  }
  #resize(bytes: number): void {
    try {
      ftruncateSync(this.fd, bytes);
      this.#bytes = bytes;
    } catch (error) {
      // A file system without sparse files may need space for it. Replacing the file still ends the last holder's turn.
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    }
  }

  /** Resolves with whether a holder has answered. Silence does not prove that none exists, because it may be paused. */
  async knock(): Promise<boolean> {
    if (!this.isKnocked) {
      await sleep(courtesyMs);
      try {
        futimesSync(this.fd, knockTime, knockTime);
      } catch {
        return false; // Only the file's owner may set its time.
      }
      // Some shared folders ignore the request.
      if (!this.isKnocked) return this.#isAnsweredWithin(answerMs, this.#stat().mtimeMs);
    }
    return this.#isAnsweredWithin(answerMs, BigInt(knockTime * 1000));
  }
  async #isAnsweredWithin(waitMs: number, sinceMs: bigint): Promise<boolean> {
    // Counting the rounds, and not the time, leaves out a pause of this process.
    for (let round = 0; round < waitMs / pollMs; round++) {
      await sleep(pollMs);
      if (this.#stat().mtimeMs !== sinceMs) return true;
    }
    return false;
  }

  answerKnock(): void {
    const now = new Date();
    if (this.isKnocked) futimes(this.fd, now, now, () => {});
  }

  get isKnocked(): boolean {
    return this.#stat().mtimeMs === BigInt(knockTime * 1000);
  }
  #stat(): BigIntStats {
    return fstatSync(this.fd, { bigint: true });
  }
}
