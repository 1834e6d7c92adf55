/**
 * The identity file: a small file with two slots that records who this node is and what it has promised (R-D1a, R-D4).
 *
 *   new > read --empty disk, found--> [save] > open
 *              --lost--> the node must be replaced
 *
 * - A save is durable only when both slots hold it. One is written and fsynced, then the other. Corruption of one slot thus never
 *   rolls a promise back. A crash in the middle leaves one slot intact, because the newest readable slot is written last.
 * - An amendment writes only one slot, and changes only what may be forgotten. If it is torn, the other slot still has the promise.
 * - `read` rewrites the slot that it found. After kill -9 that slot may exist only in the page cache. The same is true after a
 *   failed fsync, and then no later fsync would flush it.
 * - The identity from `read` must be saved once before the node talks to anyone, with the boot number incremented and the promise
 *   raised to the log's last epoch. Only that makes both slots equal again.
 * - Saves requested during a save are coalesced into the newest. A caller is called back only when its identity, or a newer one,
 *   is in both slots.
 * - The file's 8 KiB are allocated once and overwritten in place, so a promise can be saved on a full disk (R-D2).
 * - On an empty disk, this file is created before any segment. Segments without an identity therefore mean that the identity was
 *   lost, and a crash between the two steps is harmless.
 *
 * Each slot has 4 KiB, with its version in byte 8.
 */

import { identityName, stagedIdentityName } from '../../protocol/formats/fileNames.ts';
import { decodeSlot, encodeSlot, type Identity, type Slot, slotBytes } from '../../protocol/formats/identityRecord.ts';
import { invariant } from '../../protocol/logicalLog.ts';
import type { Disk, DiskCallback, DiskError, DiskFile } from '../ports.ts';
import { segmentsAmong } from './segments/segmentFiles.ts';

export type IdentityOutcome =
  /** Nothing was ever saved here, so a new incarnation begins. */
  | { readonly kind: 'empty disk' }
  | { readonly kind: 'found'; readonly identity: Identity }
  /** An identity existed but cannot be read (R-D4). Nothing was changed, and `save` is not allowed. */
  | { readonly kind: 'lost'; readonly why: string }
  | { readonly kind: 'failed'; readonly error: DiskError };
/** Any error during a save is fatal (R-D2). Only the very first save can fail with 'full'. */
export type SaveOutcome = { readonly kind: 'saved' } | { readonly kind: 'failed'; readonly error: DiskError };

export class IdentityFile {
  readonly #disk: Disk;
  #file: DiskFile | null = null;
  #state: 'new' | 'readable' = 'new';
  /** After a failed write, every save fails in the same way. */
  #failure: SaveOutcome | null = null;
  #sequence = 0;
  /** The slot to write first. It is never the newest readable one, which must survive a crash. */
  #first: 0 | 1 = 0;
  #wanted: Identity | null = null;
  #waiting: ((outcome: SaveOutcome) => void)[] = [];
  #saving = false;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Must be called once, before anything else. */
  read(done: (outcome: IdentityOutcome) => void): void {
    invariant(this.#state === 'new', 'identity file state', `cannot read the identity while ${this.#state}`);
    const or =
      <T>(then: (value: T) => void): DiskCallback<T> =>
      (outcome) =>
        outcome.ok ? then(outcome.value) : done({ kind: 'failed', error: outcome.error });
    this.#disk.list(
      or((names) => {
        const hasSegments = segmentsAmong(names).length > 0;
        if (names.includes(stagedIdentityName)) {
          const message = 'a restore into this folder did not finish: run "archive restore" again, or empty the folder';
          done({ kind: 'failed', error: { kind: 'failed', message } });
          return;
        }
        if (!names.includes(identityName)) {
          done(this.#judge('blank', 'blank', hasSegments));
          return;
        }
        this.#disk.open(
          identityName,
          or((file) => {
            file.read(
              0,
              2 * slotBytes,
              or((bytes) => {
                this.#file = file;
                const slot = (i: number): Buffer => bytes.subarray(i * slotBytes, (i + 1) * slotBytes);
                const outcome = this.#judge(decodeSlot(slot(0)), decodeSlot(slot(1)), hasSegments);
                if (outcome.kind !== 'found') return done(outcome);
                const newest = this.#first === 0 ? 1 : 0;
                file.write(
                  newest * slotBytes,
                  [slot(newest)],
                  or(() => done(outcome)),
                );
              }),
            );
          }),
        );
      }),
    );
  }

  #judge(
    first: ReturnType<typeof decodeSlot>,
    second: ReturnType<typeof decodeSlot>,
    hasSegments: boolean,
  ): IdentityOutcome {
    if (first === 'unsupported' || second === 'unsupported') {
      const message = 'the identity was written by a newer version of this program: start the node with that version';
      return { kind: 'failed', error: { kind: 'failed', message } };
    }
    const slots = [first, second].filter((slot): slot is Slot => typeof slot === 'object');
    if (slots.length === 0) {
      if (hasSegments) return { kind: 'lost', why: 'there are log segments but no readable identity' };
      // If the second slot was never written, no save ever completed, so the node has never talked to anyone.
      if (second !== 'blank') return { kind: 'lost', why: 'both slots of the identity are unreadable' };
      this.#state = 'readable';
      return { kind: 'empty disk' };
    }
    const newest = slots.reduce((a, b) => (b.sequence > a.sequence ? b : a));
    this.#first = newest === first ? 1 : 0;
    this.#sequence = newest.sequence;
    this.#state = 'readable';
    return { kind: 'found', identity: newest.identity };
  }

  save(identity: Identity, done: (outcome: SaveOutcome) => void): void {
    invariant(this.#state === 'readable', 'identity file state', `cannot save the identity while ${this.#state}`);
    if (this.#failure) return done(this.#failure);
    this.#wanted = identity;
    this.#waiting.push(done);
    if (!this.#saving) this.#next();
  }

  get isSaving(): boolean {
    return this.#saving;
  }

  /** Writes one slot. The identity may differ from the saved one only in its extent and its sightings. It is dropped if the disk is full. */
  amend(identity: Identity, failed: (error: DiskError) => void): void {
    invariant(this.#file !== null && !this.#saving, 'identity file state', 'cannot amend an unsaved identity');
    if (this.#failure) return;
    this.#saving = true;
    const slot = encodeSlot({ sequence: ++this.#sequence, identity });
    this.#file.write(this.#first * slotBytes, [slot], (outcome) => {
      if (!outcome.ok && outcome.error.kind !== 'full') {
        this.#finish({ kind: 'failed', error: outcome.error }, []);
        return failed(outcome.error);
      }
      if (outcome.ok) this.#first = this.#first === 0 ? 1 : 0;
      this.#finish({ kind: 'saved' }, []);
    });
  }

  close(): void {
    this.#file?.close();
  }

  #next(): void {
    const identity = this.#wanted;
    if (!identity) return;
    const waiting = this.#waiting;
    this.#wanted = null;
    this.#waiting = [];
    this.#saving = true;
    const finish = (outcome: SaveOutcome): void => this.#finish(outcome, waiting);
    const slot = encodeSlot({ sequence: ++this.#sequence, identity });
    const second = this.#first === 0 ? 1 : 0;
    this.#write(this.#first, slot, finish, () => {
      this.#write(second, slot, finish, () => finish({ kind: 'saved' }));
    });
  }

  #finish(outcome: SaveOutcome, waiting: readonly ((outcome: SaveOutcome) => void)[]): void {
    this.#saving = false;
    if (outcome.kind === 'failed') this.#failure = outcome;
    else this.#next(); // Before the callbacks, so that any save they request runs after those already waiting.
    for (const done of waiting) done(outcome);
    if (outcome.kind === 'failed') for (const done of this.#waiting.splice(0)) done(outcome);
  }

  #write(place: 0 | 1, slot: Buffer, finish: (outcome: SaveOutcome) => void, then: () => void): void {
    const file = this.#file;
    if (!file) {
      this.#disk.create(identityName, 2 * slotBytes, (outcome) => {
        if (!outcome.ok) return finish({ kind: 'failed', error: outcome.error });
        this.#file = outcome.value;
        this.#write(place, slot, finish, then);
      });
      return;
    }
    file.write(place * slotBytes, [slot], (outcome) => {
      if (outcome.ok) then();
      else finish({ kind: 'failed', error: outcome.error });
    });
  }
}
