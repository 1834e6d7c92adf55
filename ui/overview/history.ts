/**
 * Messages for the table that do not come from the feed: older ones when the user scrolls back, and the results of searching the
 * whole log. It does not depend on the browser; the caller supplies the function that reads messages.
 *
 * - Pages are read one at a time, newest first. The number of rows is bounded, and the state says when there are more.
 * - Gaps in the log are skipped in one step, because a gap may span a billion ids.
 * - A response is discarded if the user has asked for something else in the meantime.
 */
import { signal } from '@preact/signals';
import type { MessageView } from '../../actors/observation.ts';
import { Missing } from '../missing.ts';
import { judged } from '../rings.ts';
import { matching, type Search } from './rowWindow.ts';

export type ReadRange = (after: number, upTo: number) => Promise<readonly MessageView[]>;

const olderPage = 100;
export const olderMost = 10_000;
const searchPage = 1000;
export const foundMost = 500;

const missingOrNull = (error: unknown): Missing | null => (error instanceof Missing ? error : null);

export interface Older {
  /** Oldest first. */
  readonly rows: readonly MessageView[];
  /** `begun`: the start of the log was reached. `full`: there are more messages than we keep. */
  readonly state: 'idle' | 'reading' | 'begun' | 'full' | 'failed';
}
const nothingOlder: Older = { rows: [], state: 'idle' };

/** Older messages, as far back as the user has scrolled. */
export class OlderRows {
  readonly value = signal<Older>(nothingOlder);
  readonly #read: ReadRange;
  #life = 0;

  constructor(read: ReadRange) {
    this.#read = read;
  }

  forget(): void {
    this.#life++;
    if (this.value.peek() !== nothingOlder) this.value.value = nothingOlder;
  }

  /** Loads the next older page. `oldestId` is the oldest row from the feed. */
  async more(oldestId: number): Promise<void> {
    const { rows, state } = this.value.peek();
    if (state === 'reading' || state === 'begun' || state === 'full') return;
    await this.#page((rows[0]?.id ?? oldestId) - 1);
  }

  async #page(upTo: number): Promise<void> {
    const { rows } = this.value.peek();
    if (upTo < 1) {
      this.value.value = { rows, state: 'begun' };
      return;
    }
    const life = this.#life;
    this.value.value = { rows, state: 'reading' };
    const after = Math.max(0, upTo - olderPage);
    const page = await this.#read(after, upTo).catch(missingOrNull);
    if (life !== this.#life) return; // The request is obsolete.
    if (page instanceof Missing) return this.#page(page.before);
    const all = [...(page ?? []), ...rows];
    const reached = after === 0 ? 'begun' : all.length >= olderMost ? 'full' : 'idle';
    this.value.value = { rows: all, state: page === null ? 'failed' : reached };
  }
}

/** Merges the older rows in by id. `rows` may still hold violations from within or before their range. */
export function withOlder(older: readonly MessageView[], rows: readonly MessageView[]): readonly MessageView[] {
  const [from, to] = [older[0]?.id, older.at(-1)?.id];
  if (from === undefined || to === undefined) return rows;
  return [...rows.filter(({ id }) => id < from), ...older, ...rows.filter(({ id }) => id > to)];
}

export interface Found {
  /** Oldest first. */
  readonly rows: readonly MessageView[];
  /** The range of ids searched so far, inclusive. */
  readonly from: number;
  readonly to: number;
  /** `full`: the search stopped at `foundMost` results. */
  readonly state: 'searching' | 'done' | 'full' | 'stopped' | 'failed';
}

/** Searches the whole log, newest first. A search for violations runs oldest first, because they depend on earlier messages. */
export class LogSearch {
  readonly value = signal<Found | null>(null);
  readonly #read: ReadRange;
  #life = 0;

  constructor(read: ReadRange) {
    this.#read = read;
  }

  /** Stops searching, and keeps the results. */
  stop(): void {
    this.#life++;
    const found = this.value.peek();
    if (found?.state === 'searching') this.value.value = { ...found, state: 'stopped' };
  }
  forget(): void {
    this.#life++;
    if (this.value.peek() !== null) this.value.value = null;
  }

  async search(wanted: Search, lastId: number): Promise<void> {
    const life = ++this.#life;
    const isForward = wanted.onlyViolations;
    let found: Found = isForward
      ? { rows: [], from: 1, to: 0, state: 'searching' }
      : { rows: [], from: lastId + 1, to: lastId, state: 'searching' };
    /** The highest Lamport time read so far. */
    let lamport = 0;
    this.value.value = found;
    for (let isAll = lastId < 1; !isAll; ) {
      const upTo = isForward ? Math.min(lastId, found.to + searchPage) : found.from - 1;
      const after = isForward ? found.to : Math.max(0, upTo - searchPage);
      const page = await this.#read(after, upTo).catch(missingOrNull);
      if (life !== this.#life) return; // The search is obsolete.
      if (page instanceof Missing) {
        found = isForward ? { ...found, to: page.behind - 1 } : { ...found, from: page.before + 1 };
        isAll = isForward ? found.to >= lastId : page.before === 0;
        continue;
      }
      if (page === null) {
        this.value.value = { ...found, state: 'failed' };
        return;
      }
      isAll = isForward ? upTo === lastId : after === 0;
      const rows = matching(isForward ? judged(page, lamport) : page, wanted);
      lamport = page.reduce((highest, row) => Math.max(highest, row.lamport), lamport);
      found = isForward
        ? { ...found, rows: [...found.rows, ...rows].slice(0, foundMost), to: upTo }
        : { ...found, rows: [...rows, ...found.rows].slice(-foundMost), from: after + 1 };
      if (found.rows.length >= foundMost && !isAll) {
        this.value.value = { ...found, state: 'full' };
        return;
      }
      this.value.value = found;
    }
    this.value.value = { ...found, state: 'done' };
  }
}
