/**
 * The stream calls that the client library does not offer: listings tied to a commit, settings, and messages as the bytes that were written.
 *
 * A call is retried at the next node until `--timeout`, so it must be safe to repeat. It fails with a `LogError`, as the calls
 * of the library do. All calls go to one log: the first answer names it, and nodes of any other log refuse.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { streamLimits } from '../../actors/protocol/streams/limits.ts';
import { type ListedStream, LogError } from '../../client/node.ts';
import { elementsOf, membersOf } from '../../http/request/json.ts';
import { offsetText } from '../../http/request/offsets.ts';
import { maxTimeoutMs } from '../../http/request/query.ts';
import { called } from './called.ts';
import type { CommandContext } from './clientCommand.ts';
import { ExitError } from './exitError.ts';
import { type NodeRequest, objectIn, requestNode } from './nodeCall.ts';

export interface StreamSettings {
  readonly stream: string;
  readonly content_type: string;
  readonly keep: boolean;
  readonly closed: boolean;
  readonly ttl_seconds?: number | undefined;
  readonly expires_at?: string | undefined;
}
export type { ListedStream };
export interface Listing<Row = ListedStream> {
  readonly rows: readonly Row[];
  /** The commit at which the rows were listed. */
  readonly offset: string;
}
export interface RawMessage {
  readonly offset: string;
  readonly value: Buffer;
}
export interface Page {
  readonly messages: readonly RawMessage[];
  readonly next: string;
  readonly isLast: boolean;
}

type Request = Pick<NodeRequest, 'path' | 'method' | 'headers' | 'body'> & { readonly query?: Record<string, string> };

const retryMs = 100;
/** How many streams a backup or a restore works on at once. */
export const parallelStreams = 32;

export const pathOf = (name: string): string => `/v1/stream/${name.split('/').map(encodeURIComponent).join('/')}`;
export const hasCode = (error: unknown, ...codes: readonly string[]): error is LogError =>
  error instanceof LogError && codes.includes(error.code);
export const isMissing = (error: unknown): boolean => hasCode(error, 'STREAM_NOT_FOUND', 'STREAM_GONE');

export class StreamCalls {
  readonly #caller: Pick<CommandContext, 'target' | 'signal'>;
  readonly #isStale: boolean;
  readonly #touches: boolean;
  #turn = 0;
  logId: string | null;

  /** With `isStale`, a node answers reads from what it has, without asking the leader. `touches` restarts TTLs. */
  constructor(
    caller: Pick<CommandContext, 'target' | 'signal'>,
    { isStale = false, touches = true, logId = null as string | null } = {},
  ) {
    this.#caller = caller;
    this.#isStale = isStale;
    this.#touches = touches;
    this.logId = logId;
  }

  /** Returns calls to the same log that another signal aborts. They start at the node that answered last. */
  until(signal: AbortSignal): StreamCalls {
    const options = { isStale: this.#isStale, touches: this.#touches, logId: this.logId };
    const calls = new StreamCalls({ target: this.#caller.target, signal }, options);
    calls.#turn = this.#turn;
    return calls;
  }

  /** Asks for all streams at once, so that they are from one commit. The next page only shows that none was cut off. */
  async list(prefix = ''): Promise<Listing> {
    let rows: readonly ListedStream[] = [];
    for (let offset: string | undefined; ; ) {
      const query = { prefix, after: rows.at(-1)?.stream ?? '', limit: `${streamLimits.streams}` };
      const page = await this.call({ path: '/v1/streams', query }, listingOf<ListedStream>);
      offset ??= page.offset;
      rows = rows.concat(page.rows);
      if (page.rows.length === 0) return { rows, offset };
    }
  }

  /** Reads about 1 MiB after an offset. Throws STREAM_NOT_FOUND also if another stream has taken the name. */
  async read({ stream, id }: ListedStream, offset: string): Promise<Page> {
    const query = { envelope: 'true', offset, touch: `${this.#touches}` };
    const page = await this.call({ path: pathOf(stream), query }, pageOf);
    if (page.id !== id) throw new LogError('STREAM_NOT_FOUND', `the stream ${JSON.stringify(stream)} was deleted`);
    return page;
  }

  /** Yields a stream's messages from its beginning, or from a page that has been read already. */
  async *pages(row: ListedStream, first?: Page): AsyncGenerator<readonly RawMessage[], undefined> {
    for (let page = first ?? (await this.read(row, '-1')); ; page = await this.read(row, page.next)) {
      yield page.messages;
      if (page.isLast) return;
    }
  }

  /** Resolves with the stream's new tail. */
  write(request: Request): Promise<string> {
    return this.call(request, ({ ok, headers }, bytes) => {
      const { offsets }: { readonly offsets?: readonly string[] } = objectIn(bytes.toString()) ?? {};
      return ok ? (headers.get('Stream-Next-Offset') ?? offsets?.[0]) : undefined;
    });
  }

  async delete(name: string): Promise<void> {
    const isDeleted = ({ status, headers }: Response) => (status === 204 && headers.has('Lamport-Time')) || undefined;
    await this.call({ path: pathOf(name), method: 'DELETE', headers: { 'Idempotency-Key': randomUUID() } }, isDeleted);
  }

  /** `resultOf` returns undefined for an answer that does not have the expected shape. */
  async call<T>(request: Request, resultOf: (answer: Response, bytes: Buffer) => T | undefined): Promise<T> {
    const { target, signal } = this.#caller;
    const { urls, auth, timeoutMs } = target;
    const query = new URLSearchParams({
      ...(this.#isStale && { consistency: 'session' }),
      // The node gives up first, so that it can say why.
      timeout: `${Math.min(maxTimeoutMs, Math.ceil(timeoutMs / 2))}`,
      ...request.query,
    });
    const headers = { ...request.headers, ...(this.logId !== null && { 'Log-Id': this.logId }) };
    const call = { ...request, path: `${request.path}?${query}`, headers, auth, timeoutMs, signal };
    const giveUpAt = performance.now() + timeoutMs;
    let mayBeDone = false;
    for (let tries = 1, turn = this.#turn; ; tries++, turn++) {
      const url = urls[turn % urls.length] ?? '';
      const reply = await requestNode(url, call, resultOf);
      if (reply.kind === 'result') {
        this.#turn = turn;
        this.logId ??= reply.logId;
        return reply.body;
      }
      signal.throwIfAborted();
      const { kind, code = 'UNREACHABLE', status = 0, words } = reply;
      mayBeDone ||= reply.mayBeDone && request.method !== undefined;
      const isFinal = kind === 'refused' && status < 500 && status !== 429;
      if (isFinal || (tries >= urls.length && performance.now() > giveUpAt))
        throw new LogError(code, kind === 'refused' ? words : `${url}: ${words}`, {
          outcome: mayBeDone ? 'unknown' : 'not_done',
        });
      if (tries >= urls.length) await pause(retryMs, undefined, { signal });
    }
  }
}

/** Whether the error means that the release or the log format is from before named streams. */
export const lacksStreams = (error: unknown): boolean => hasCode(error, 'NOT_FOUND', 'FORMAT_TOO_OLD');

export const withUpgradeHint = <T>(work: Promise<T>): Promise<T> =>
  work.catch((error: unknown) => {
    if (!lacksStreams(error)) throw error;
    throw new ExitError(
      'failed',
      `This cluster does not support named streams yet. Restart all nodes with the new release, then run: ${called} upgrade`,
    );
  });

export function listingOf<Row>({ status, headers }: Response, bytes: Buffer): Listing<Row> | undefined {
  const commit = headers.get('Lamport-Time');
  const lines = bytes.toString().split('\n');
  if (status !== 200 || commit === null || lines.pop() !== '') return undefined;
  return { rows: lines.map((line) => JSON.parse(line)), offset: offsetText(Number(commit)) };
}

function pageOf({ status, headers }: Response, bytes: Buffer): (Page & { readonly id: number }) | undefined {
  const next = headers.get('Stream-Next-Offset');
  const messages = elementsOf(bytes)?.map(messageIn);
  if (status !== 200 || next === null || !messages?.every((message) => message !== undefined)) return undefined;
  return { id: Number(headers.get('Stream-Id')), messages, next, isLast: headers.has('Stream-Up-To-Date') };
}

/** Takes the message out of an envelope, which must be valid JSON. The value is not parsed, so large numbers stay exact. */
export function messageIn(envelope: Buffer): RawMessage | undefined {
  const members = membersOf(envelope);
  const [offset, base64] = ['offset', 'base64'].map((name) => JSON.parse(`${members?.get(name) ?? null}`));
  const value = typeof base64 === 'string' ? Buffer.from(base64, 'base64') : members?.get('value');
  return typeof offset === 'string' && value?.length ? { offset, value } : undefined;
}
