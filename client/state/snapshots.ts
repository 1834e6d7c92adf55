/** A replica's snapshots. They are a cache: whatever goes wrong with them is reported to `notice`, and has no other effect. */

import type { LogError } from '../common/errors.ts';
import type { ReplyHeaders } from '../connection/request.ts';
import {
  appendAll,
  hashOf,
  isOffset,
  isOvertaken,
  noOffset,
  type StreamSource,
  truncateStream,
} from '../streams/calls.ts';
import { type Page, readPages } from '../streams/reader.ts';
import type { Logic } from '../types.ts';
import { differenceOf } from './states.ts';

interface Snapshot {
  readonly version: string;
  readonly logId: string;
  readonly streamId: string;
  readonly offset: string;
  readonly state: unknown;
  /** A hash of the logic that has computed the state. A stored snapshot may lack this. */
  readonly code?: number;
}

/** A state, the offset of its last event, and the headers that identify the log and the stream. */
interface Point<S> {
  readonly state: S;
  readonly offset: string;
  readonly headers: ReplyHeaders;
}

export class Snapshots<S> {
  readonly #source: StreamSource;
  readonly #stream: string;
  readonly #name: string;
  readonly #logic: Logic<S, never>;
  #tail = noOffset;

  constructor(source: StreamSource, stream: string, logic: Logic<S, never>) {
    this.#source = source;
    this.#stream = stream;
    this.#name = `snapshots/${stream}`;
    this.#logic = logic;
  }

  /** Resolves with undefined if there is no snapshot that can be used. */
  load(): Promise<Point<S> | undefined> {
    return this.#load().catch((error) => void this.#notice(error));
  }

  /** All replicas try this at about the same time. They expect the same tail, so only one of them succeeds. */
  save(point: Point<S>, ttlSeconds: number | undefined): void {
    this.#save(point, ttlSeconds).catch((error) => {
      if (isOvertaken(error)) this.#tail = error.tail ?? noOffset;
      else this.#notice(error);
    });
  }

  async #load(): Promise<Point<S> | undefined> {
    const { messages, next } = await this.#firstPage<Snapshot | null>(this.#name, 'last').catch((error) => {
      if (error.code !== 'OFFSET_GONE') throw error;
      return this.#firstPage<null>(this.#name, 'now'); // All snapshots are gone, but writing the next one needs the tail.
    });
    this.#tail = next;
    const saved = messages.at(-1)?.value;
    if (!saved || saved.version !== this.#logic.version) return undefined;
    const { headers, next: tail } = await this.#firstPage(this.#stream, 'now');
    const isOurs = saved.logId === headers.get('log-id') && saved.streamId === headers.get('stream-id');
    if (!isOurs || !isOffset(saved.offset) || saved.offset > tail) return undefined;
    // Other code may have computed another state. Its snapshot is used only if the events themselves are gone.
    if (saved.code !== hashOfLogic(this.#logic) && (await this.#firstPage(this.#stream, noOffset).catch(unlessGone)))
      return undefined;
    return { state: this.#loaded(saved.state), offset: saved.offset, headers };
  }

  async #save({ state, offset, headers }: Point<S>, ttlSeconds: number | undefined): Promise<void> {
    const logic = this.#logic;
    const saved = logic.save ? logic.save(state) : state;
    const loaded = this.#loaded(JSON.parse(JSON.stringify({ saved })).saved);
    const essenceOf = (each: S): unknown => (logic.essence ? logic.essence(each) : each);
    const difference = differenceOf(essenceOf(state), essenceOf(loaded));
    if (difference)
      throw new Error(
        `not saved, because ${difference} when it is loaded. Use only JSON, or add \`save\` and \`load\`.`,
      );
    const logId = headers.get('log-id');
    const streamId = headers.get('stream-id');
    const values = [{ version: logic.version, logId, streamId, offset, state: saved, code: hashOfLogic(logic) }];
    const stream = this.#name;
    const expected = this.#tail;
    // An existing stream would refuse another time to live.
    const append = { stream, values, expected, ttlSeconds: expected === noOffset ? ttlSeconds : undefined };
    const [tail = noOffset] = await appendAll(this.#source, [append], {});
    this.#tail = tail;
    // Only the newest snapshot is ever read. If this fails, the others just wait for retention.
    if (expected !== noOffset) await truncateStream(this.#source, stream, { before: tail }).catch(() => {});
  }

  #loaded(saved: unknown): S {
    return this.#logic.load ? this.#logic.load(saved) : (saved as S);
  }

  async #firstPage<V>(stream: string, after: string): Promise<Page<V>> {
    let first: Page<V> | undefined;
    for await (first of readPages<V>(this.#source, stream, { after }, false)) break;
    return first as Page<V>;
  }

  #notice(error: LogError): void {
    if (error.code !== 'STREAM_NOT_FOUND') this.#source.nodes.notice(`${this.#name}: ${error.message}`, error);
  }
}

/** It covers the text of the logic's own functions, but not what they call. */
export function hashOfLogic<S>(logic: Logic<S, never>): number {
  const { initial, reduce, save, load, code } = logic;
  function withTexts(_: string, part: unknown): unknown {
    // XState's actions and guards are functions that hold the application's in their fields.
    if (typeof part === 'function') return [`${part}`, { ...part }];
    return typeof part === 'bigint' ? `${part}` : part;
  }
  return hashOf(JSON.stringify([logic.save ? logic.save(initial) : initial, reduce, save, load, code], withTexts));
}

function unlessGone(error: LogError): void {
  if (error.code !== 'OFFSET_GONE') throw error;
}
