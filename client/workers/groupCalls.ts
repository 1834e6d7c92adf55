/** The requests of a consumer group. By default each is retried through any outage. It leaves a node that is paused or cut off. */

import { Attempts } from '../connection/attempts.ts';
import { Watchdog } from '../connection/watchdog.ts';
import { InvalidAnswer, LogError } from '../errors.ts';
import { type Signal, Stop, sleep, within } from '../runtime/waiting.ts';
import {
  appendsJson,
  ask,
  type EncodedAppend,
  jsonHeaders,
  jsonType,
  noticeNotKept,
  type StreamSource,
} from '../streams/calls.ts';
import type { WorkerOptions } from '../types.ts';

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
  /** The message may have killed its last workers, so it must run while this one holds no other lease. */
  readonly alone?: true;
  readonly replayed?: true;
  /** The other leases of the same claim. */
  readonly more?: readonly Lease[];
  readonly messages: readonly { readonly stream: string; readonly offset: string; readonly receipt: string }[];
}

/** The fields of `fail`. */
export interface FailureFields {
  readonly error: string;
  readonly retry_after_ms?: number | undefined;
  readonly permanent?: true | undefined;
}

export function groupPathOf(group: string): string {
  // Nodes check names, but they would never see these, which change the URL's path.
  if (/^\.*$/.test(group)) throw new TypeError(`${JSON.stringify(group)} is not a group name`);
  return `/v1/groups/${encodeURIComponent(group)}`;
}

export class GroupCalls {
  readonly #source: StreamSource;
  readonly #path: string;
  readonly #stopping: Signal;
  readonly #abandoned: Signal;
  readonly #waits: boolean;
  /** The group's setting when it was put. */
  #leaseMs = 0;

  /**
   * Once `stopping` aborts, calls get only a limited time. Once `abandoned` aborts too, they get none. Without `waits`, a claim does
   * not wait for messages, and only renewals outlast the client's timeout.
   */
  constructor(source: StreamSource, group: string, stopping: Signal, abandoned: Signal, waits = true) {
    this.#source = source;
    this.#path = groupPathOf(group);
    this.#stopping = stopping;
    this.#abandoned = abandoned;
    this.#waits = waits;
  }

  /** Creates or updates the group. Resolves with false if the consumer stops first. */
  async put({ streams, from, leaseMs, backoffMs, maxBackoffMs, tries }: WorkerOptions): Promise<boolean> {
    const body = JSON.stringify({
      streams,
      from,
      lease_ms: leaseMs,
      backoff_ms: backoffMs,
      max_backoff_ms: maxBackoffMs,
      tries,
    });
    const settings = await this.#call<{ readonly lease_ms: number }>('', body, 'lease_ms');
    this.#leaseMs = settings?.lease_ms ?? 0;
    return settings !== undefined;
  }

  /** Asks for up to `leases` leases. Resolves with undefined if no message came in time, or `until` aborts first. */
  claim(worker: string, max: number | undefined, leases = 1, until = this.#stopping): Promise<Lease | undefined> {
    // Nodes of 0.8.0 ignore an unknown parameter, but would refuse an unknown field.
    const query = `leases=${leases}${this.#waits ? '' : '&timeout=0'}`;
    return this.#call('/claim', JSON.stringify({ worker, max }), 'messages', until, query);
  }

  leaseMsOf(granted: Pick<Lease, 'lease_ms'> | undefined, otherwise = this.#leaseMs): number {
    return granted?.lease_ms ?? otherwise;
  }

  /** Renews the lease now, and again after each third of its time, until the signal aborts. Rejects if a renewal is refused. */
  async keepRenewing({ receipt }: Lease, until: Signal, leaseMs?: number): Promise<void> {
    while (!until.aborted) {
      const granted = await this.#call<Lease>('/renew', JSON.stringify({ receipt }), 'offsets', until);
      await sleep(this.#source.runtime, this.leaseMsOf(granted, leaseMs) / 3, until);
    }
  }

  /** Sends `ack`, or with a failure, `fail`. After the consumer has stopped, it rejects with TIMEOUT after the client's timeout. */
  settle(receipt: string, results: readonly EncodedAppend[], failure?: FailureFields): Promise<unknown> {
    const fields = JSON.stringify({ receipt, ...failure });
    const body = `${fields.slice(0, -1)},${appendsJson(results)}}`;
    return this.#call(failure ? '/fail' : '/ack', body, 'offsets');
  }

  async #call<R>(
    action: string,
    body: string,
    expectedField: string,
    leave = this.#stopping,
    claimQuery?: string,
  ): Promise<R | undefined> {
    const source = this.#source;
    const { runtime } = source;
    const isClaim = action === '/claim';
    const isSettling = action === '/ack' || action === '/fail';
    const headers = isSettling ? jsonHeaders(source) : jsonType;
    const cancel = new Stop();
    const watchdog = new Watchdog(source.nodes);
    const tries = new Attempts('write');
    let activeAt = 0;
    const answer = ask(source, {
      until: this.#waits || action === '/renew' ? Infinity : runtime.now() + source.timeoutMs,
      signal: cancel,
      tries,
      firstTryMs: isClaim ? claimTryMs : undefined,
      bareStatus: isClaim ? 204 : undefined,
      watch: (url, ready) => watchdog.wait({ url, ready }, Infinity),
      call: (tryMs) => {
        activeAt = runtime.now();
        return {
          path: `${this.#path}${action}?${claimQuery ?? `timeout=${tryMs}`}`,
          method: action ? 'POST' : 'PUT',
          headers,
          body,
        };
      },
      read: async ({ response }) => {
        activeAt = runtime.now();
        if (isClaim && response.status === 204) return undefined;
        const json = Object(await response.json());
        if (!json[expectedField]) throw new InvalidAnswer('a confirmation of this write');
        noticeNotKept(source, json.not_kept);
        return json as R;
      },
    });
    let result = await within(runtime, Infinity, answer, leave);
    if (leave.aborted && !result) {
      const graceMs = isSettling ? source.timeoutMs : isClaim ? activeAt + claimGraceMs - runtime.now() : 0;
      result = await within(runtime, Math.max(graceMs, 0), answer, this.#abandoned);
      cancel.abort();
    }
    if (isSettling && !result) throw new LogError('TIMEOUT', tries.late.message, tries.late);
    return result;
  }
}
