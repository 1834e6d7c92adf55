/**
 * A window of consecutive messages from a source, which moves as the user scrolls, jumps or follows the newest.
 *
 * One loop makes all requests, so responses cannot overtake each other and every failure is retried. It polls instead of keeping
 * a live tail open, because a tail would deliver every message of a busy log, and would hold one of a browser's six connections.
 */
import { signal } from '@preact/signals';
import type { LogError } from '../../client/index.ts';
import { judged } from '../rings.ts';
import { type Row, shortened } from './rowWindow.ts';
import { Search } from './search.ts';
import { firstPageSize, nextPageSize, type Page, type Source } from './source.ts';

export const maxRows = 5000;
const maxPageSize = 200;
const pollMs = 500;
const trimCheckMs = 1000;
const nowhere = { older: false, newer: false };

export class Browser {
  /** The rows are shortened. The value is null until the first page has arrived. */
  readonly window = signal<Page | null>(null);
  readonly isFollowing = signal(true);
  /** The message that the user asked for, and the nearest one that exists. */
  readonly target = signal<{ readonly asked: number; readonly id: number } | null>(null);
  /** Why the latest request failed. */
  readonly error = signal<LogError | null>(null);
  /** Increments whenever messages that were shown turn out to be removed. */
  readonly removals = signal(0);
  readonly search = new Search();
  source: Source;
  readonly #open: () => Source;
  /** The id to move the window to, or `Infinity` for the end. */
  #destination: number | null = Infinity;
  #near = nowhere;
  #pageSize = firstPageSize;
  #checkedAtMs = 0;
  #step = new AbortController();
  #wake = (): void => {};

  /** `open` is called again if the log is replaced, because a session belongs to one log. */
  constructor(open: () => Source) {
    this.#open = open;
    this.source = open();
  }

  get #rows(): readonly Row[] {
    return this.window.peek()?.rows ?? [];
  }

  follow(): void {
    this.target.value = null;
    this.isFollowing.value = true;
    this.#moveTo(Infinity);
  }
  pause(): void {
    this.isFollowing.value = false;
  }
  jumpTo(id: number): void {
    this.pause();
    const shown = this.search.found.peek()?.rows ?? this.#rows;
    if (shown.some((row) => row.id === id)) {
      this.target.value = { asked: id, id };
    } else {
      this.search.clear();
      this.#moveTo(id);
    }
  }
  /** Reports which ends of the window the user can almost see, so that it is extended there. */
  approach(near: typeof nowhere): void {
    const isNews = (near.older && !this.#near.older) || (near.newer && !this.#near.newer && !this.isFollowing.peek());
    this.#near = near;
    if (isNews) this.#wake();
  }
  #moveTo(id: number): void {
    this.#destination = id;
    this.#step.abort();
    this.#wake();
  }

  /** Runs until `stop` aborts. It makes no requests while `isHidden()`. */
  async run(stop: AbortSignal, isHidden = (): boolean => false): Promise<void> {
    stop.addEventListener('abort', () => {
      this.search.stop();
      this.#moveTo(Infinity);
    });
    while (!stop.aborted) {
      this.#step = new AbortController();
      const { signal } = this.#step;
      const rested = new Promise<void>((resolve) => {
        this.#wake = resolve;
        setTimeout(resolve, pollMs);
      });
      try {
        if (!isHidden() || this.#destination !== null) await this.#advance(signal);
      } catch (error) {
        if (!signal.aborted) this.#fail(error as LogError);
      }
      await rested;
    }
  }

  #fail(error: LogError): void {
    this.error.value = error;
    this.#pageSize = firstPageSize; // A small page may end before an archive that is unavailable.
    if (!['LOG_REPLACED', 'STREAM_NOT_FOUND', 'STREAM_GONE', 'RIGHT_MISSING'].includes(error.code)) return;
    this.source = this.#open();
    if (this.window.peek() !== null) this.removals.value++;
    this.window.value = null;
    this.search.clear();
    this.#destination = Infinity;
  }

  async #advance(signal: AbortSignal): Promise<void> {
    if (this.#destination !== null) {
      await this.#load(this.#destination, signal);
      this.#destination = null;
    } else {
      const { older, newer } = this.#near;
      await this.#dropRemoved(signal);
      if (this.isFollowing.peek() || newer || this.#rows.length === 0) await this.#loadNewer(signal);
      if (older && this.window.peek()?.start === null) await this.#loadOlder(signal);
    }
    this.error.value = null;
  }

  async #load(id: number, signal: AbortSignal): Promise<void> {
    const { rows, start } = await this.source.before(id + 1, this.#pageSize, signal);
    const newer = id === Infinity ? [] : await this.source.after(rows.at(-1)?.id ?? 0, this.#pageSize, signal);
    const all = this.#take([...rows, ...newer], signal);
    this.#show(all, start);
    const nearest = all.find((row) => row.id >= id) ?? all.at(-1);
    if (id < Infinity && nearest) this.target.value = { asked: id, id: nearest.id };
  }

  async #loadOlder(signal: AbortSignal): Promise<void> {
    const { rows, start } = await this.source.before(this.#rows[0]?.id ?? Infinity, this.#pageSize, signal);
    this.#show([...this.#take(rows, signal), ...this.#rows].slice(0, maxRows), start);
  }

  async #loadNewer(signal: AbortSignal): Promise<void> {
    const size = this.#pageSize;
    const rows = await this.source.after(this.#rows.at(-1)?.id ?? 0, size, signal);
    if (rows.length === 0) return;
    const all = [...this.#rows, ...this.#take(rows, signal)];
    // A follower that has fallen a page behind skips to the end.
    const end = rows.length === size && this.isFollowing.peek() && (await this.source.before(Infinity, size, signal));
    if (end && this.isFollowing.peek()) this.#show(this.#take(end.rows, signal), end.start);
    else
      this.#show(
        all.slice(-maxRows),
        all.length > maxRows || this.#rows.length === 0 ? null : (this.window.peek()?.start ?? null),
      );
  }

  async #dropRemoved(signal: AbortSignal): Promise<void> {
    const found = this.search.found.peek()?.rows ?? [];
    const oldest = Math.min(this.#rows[0]?.id ?? Infinity, found[0]?.id ?? Infinity);
    if (oldest === Infinity || Date.now() - this.#checkedAtMs < trimCheckMs) return;
    // A trim removes the oldest messages first, so it is enough to ask for the oldest one on the page.
    if ((await this.source.get(oldest, signal)) === undefined) {
      const firstId = (await this.source.after(oldest, 1, signal))[0]?.id ?? Infinity;
      this.#drop(({ id }) => id < firstId);
    }
    const removed = await this.source.findRemoved?.([...this.#rows, ...found], signal);
    const removedIds = new Set(removed?.map(({ id }) => id));
    if (removedIds.size > 0) this.#drop(({ id }) => removedIds.has(id));
    this.#checkedAtMs = Date.now();
  }

  #drop(isRemoved: (row: Row) => boolean): void {
    const left = this.#rows.filter((row) => !isRemoved(row));
    // The next read finds out what comes before them, since a stream may have been replaced rather than trimmed.
    if (left.length < this.#rows.length) this.#show(left, null);
    this.search.drop(isRemoved);
    this.removals.value++;
    if (left.length === 0) this.#moveTo(Infinity);
  }

  /** Accepts a response, unless the user has asked for another place in the meantime. */
  #take(rows: readonly Row[], signal: AbortSignal): readonly Row[] {
    signal.throwIfAborted();
    this.#pageSize = nextPageSize(this.#pageSize, rows, maxPageSize);
    return rows.map((row) => shortened(row));
  }
  #show(rows: readonly Row[], start: Page['start']): void {
    this.#near = nowhere; // The table reports again when it has drawn these rows.
    this.window.value = { rows: judged(rows), start };
  }
}
