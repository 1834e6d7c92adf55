/** The requests of a consumer group. By default each is retried through any outage. It leaves a node that is paused or cut off. */
import { InvalidAnswer, LogError } from './errors.ts';
import { appendsJson, ask, type EncodedAppend, noticeNotKept, type StreamSource } from './streamCalls.ts';
import { Attempts } from './tries.ts';
import type { WorkerOptions } from './types.ts';
import { onAbort, sleep, within } from './waiting.ts';
import { Watchdog } from './watchdog.ts';
import { keyHeaders } from './write.ts';
import { randomName } from './writer.ts';

/** A claim waits ten seconds for a message, and a node without a majority can take twenty more to say so. */
const claimTryMs = 30_000;
/** A younger claim is probably being granted. To abort it could lose the answer, and leave the lease to run out. */
const claimGraceMs = 1_000;

export interface Lease {
  readonly lease: number;
  readonly receipt: string;
  readonly failures: number;
  /** The time that was granted. Nodes of 0.8.0 do not say. */
  readonly lease_ms?: number;
  readonly messages: readonly { readonly stream: string; readonly offset: string; readonly receipt: string }[];
}

export function groupPathOf(group: string): string {
  // Nodes check names, but they would never see these, which change the URL's path.
  if (/^\.*$/.test(group)) throw new TypeError(`${JSON.stringify(group)} is not a group name`);
  return `/v1/groups/${encodeURIComponent(group)}`;
}

export class GroupCalls {
  readonly #source: StreamSource;
  readonly #path: string;
  readonly #stopping: AbortSignal;
  readonly #abandoned: AbortSignal;
  readonly #waits: boolean;
  /** Keys are numbered, because nodes need less memory for those than for random ones. */
  readonly #name = randomName();
  #keys = 0;

  /**
   * Once `stopping` aborts, calls get only a limited time. Once `abandoned` aborts too, they get none. Without `waits`, a claim does
   * not wait for messages, and only renewals outlast the client's timeout.
   */
  constructor(source: StreamSource, group: string, stopping: AbortSignal, abandoned: AbortSignal, waits = true) {
    this.#source = source;
    this.#path = groupPathOf(group);
    this.#stopping = stopping;
    this.#abandoned = abandoned;
    this.#waits = waits;
  }

  /** Creates or updates the group, and resolves with its settings, or with undefined if the consumer stops first. */
  put({ streams, from, leaseMs, backoffMs, tries }: WorkerOptions): Promise<{ readonly lease_ms: number } | undefined> {
    const body = JSON.stringify({ streams, from, lease_ms: leaseMs, backoff_ms: backoffMs, tries });
    return this.#call('', body, 'lease_ms');
  }

  /** Resolves with undefined if no message came in time, or the consumer stops first. */
  claim(worker: string, max: number | undefined): Promise<Lease | undefined> {
    return this.#call('/claim', JSON.stringify({ worker, max }), 'messages');
  }

  /** Renews the lease while `work` runs. `cancel` aborts if a renewal is refused, or the calls are abandoned. */
  async holding<R>(lease: Lease, leaseMs: number, work: (cancel: AbortController) => Promise<R>): Promise<R> {
    const body = JSON.stringify({ receipt: lease.receipt });
    const cancel = new AbortController();
    const ended = new AbortController();
    const keepRenewing = async (): Promise<void> => {
      for (let granted: Pick<Lease, 'lease_ms'> | undefined = lease; ; ) {
        await sleep((granted?.lease_ms ?? leaseMs) / 3, ended.signal);
        if (ended.signal.aborted) return;
        granted = await this.#call('/renew', body, 'offsets', ended.signal);
      }
    };
    keepRenewing().catch((error) => cancel.abort(error));
    const unsubscribe = onAbort(this.#abandoned, () => cancel.abort(this.#abandoned.reason));
    return work(cancel).finally(() => {
      ended.abort(null);
      unsubscribe();
    });
  }

  /** Sends `ack`, or with an error, `fail`. After the consumer has stopped, it rejects with TIMEOUT after the client's timeout. */
  settle(receipt: string, results: readonly EncodedAppend[], error?: string): Promise<unknown> {
    const fields = JSON.stringify({ receipt, error });
    const body = `${fields.slice(0, -1)},${appendsJson(results)}}`;
    return this.#call(error === undefined ? '/ack' : '/fail', body, 'offsets', this.#stopping, true);
  }

  async #call<R>(
    action: string,
    body: string,
    expectedField: string,
    leave = this.#stopping,
    isSettling = false,
  ): Promise<R | undefined> {
    const source = this.#source;
    const isClaim = action === '/claim';
    const headers = {
      'Content-Type': 'application/json',
      ...(isSettling && keyHeaders(`${this.#name}:${++this.#keys}`, source.memory.lamport)),
    };
    const cancel = new AbortController();
    const watchdog = new Watchdog(source.nodes);
    const tries = new Attempts('write');
    let activeAt = 0;
    const answer = ask(source, {
      until: this.#waits || action === '/renew' ? Infinity : Date.now() + source.timeoutMs,
      signal: cancel.signal,
      tries,
      ...(isClaim && { firstTryMs: claimTryMs, bareStatus: 204 }),
      watch: (url, ready) => watchdog.wait({ url, ready }, Infinity),
      call: (tryMs) => {
        activeAt = Date.now();
        const query = isClaim && this.#waits ? '' : `?timeout=${isClaim ? 0 : tryMs}`;
        return { path: this.#path + action + query, method: action ? 'POST' : 'PUT', headers, body };
      },
      read: async ({ response }) => {
        activeAt = Date.now();
        if (isClaim && response.status === 204) return undefined;
        const json = Object(await response.json());
        if (!json[expectedField]) throw new InvalidAnswer('a confirmation of this write');
        noticeNotKept(source, json.not_kept);
        return json as R;
      },
    });
    let result = await within(Infinity, answer, leave);
    if (leave.aborted && !result) {
      const graceMs = isSettling ? source.timeoutMs : isClaim ? activeAt + claimGraceMs - Date.now() : 0;
      result = await within(Math.max(graceMs, 0), answer, this.#abandoned);
      cancel.abort();
    }
    if (isSettling && !result) throw new LogError('TIMEOUT', tries.late.message, tries.late);
    return result;
  }
}
