/** The requests of a consumer group. By default each is retried through any outage. It leaves a node that is paused or cut off. */

import { Attempts } from '../connection/attempts.ts';
import { Watchdog } from '../connection/watchdog.ts';
import { InvalidAnswer, LogError } from '../errors.ts';
import { firstTryMs, formatOfSharedLeases, readerCheckMs } from '../limits.ts';
import { type Signal, Stop, sleep, within } from '../runtime/waiting.ts';
import {
  appendsJson,
  ask,
  type EncodedAppend,
  jsonHeaders,
  jsonType,
  noticeNotKept,
  type StreamSource,
  tooOld,
} from '../streams/calls.ts';
import type { Limit, WorkerOptions } from '../types.ts';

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
  /** If the lease runs out, that costs no try until the worker has confirmed that it runs alone. It needs log format 7. */
  readonly shared?: true;
  readonly replayed?: true;
  readonly tenant?: string;
  /** The shortest window of the group's rates. The node then needs to hear when the lease's last message began. */
  readonly rate_ms?: number;
  /** The other leases of the same claim. */
  readonly more?: readonly Lease[];
  readonly messages: readonly { readonly stream: string; readonly offset: string; readonly receipt: string }[];
}

/** The fields of `fail`. */
export interface FailureFields {
  readonly error: string;
  readonly retry_after_ms?: number | undefined;
  readonly permanent?: true | undefined;
  readonly hold?: 'group' | 'tenant' | undefined;
  /** Like `permanent`, but only if the nodes know that. */
  readonly isUnwritable: boolean;
}

/** A worker that gives `leases` may hold several at once, or not begin them at once. */
export interface ClaimOptions {
  readonly worker: string;
  readonly max: number | undefined;
  readonly leases?: number;
}

interface Settings {
  readonly lease_ms: number;
  readonly tries: number;
}

interface CallOptions {
  /** Ends the call. Default: the consumer's `stopping`. */
  readonly leave?: Signal | undefined;
  /** Default: the timeout of the attempt. */
  readonly query?: string;
  readonly firstTryMs?: number;
}

/** How nodes of 0.8.0 and 0.9.0 refuse the fields of groups and failures that came later. */
const newFieldRefusal = /"(?:retry_after_ms|permanent|max_backoff_ms|limit|tenant_limit|hold)" is not a field/;

export function groupPathOf(group: string): string {
  // Nodes check names, but they would never see these, which change the URL's path.
  if (/^\.*$/.test(group)) throw new TypeError(`${JSON.stringify(group)} is not a group name`);
  return `/v1/groups/${encodeURIComponent(group)}`;
}

/** Fields that we do not know are passed on, so that the node refuses them instead of setting no limit. */
function limitJsonOf(limit: Limit | undefined): unknown {
  if (typeof limit?.rate !== 'object' || limit.rate === null) return limit;
  const { perMs, ...rate } = limit.rate;
  return { ...limit, rate: { per_ms: perMs, ...rate } };
}

export class GroupCalls {
  readonly #source: StreamSource;
  readonly #path: string;
  readonly #stopping: Signal;
  readonly #abandoned: Signal;
  readonly #waits: boolean;
  /** The group's settings when it was put. */
  #settings: Settings | undefined;
  /** The cluster's log format, as far as its nodes have said. Those up to 0.9.0 do not. */
  #format = 0;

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
  async put({
    streams,
    from,
    leaseMs,
    backoffMs,
    maxBackoffMs,
    tries,
    limit,
    tenantLimit,
  }: WorkerOptions): Promise<boolean> {
    const body = JSON.stringify({
      streams,
      from,
      lease_ms: leaseMs,
      backoff_ms: backoffMs,
      max_backoff_ms: maxBackoffMs,
      tries,
      limit: limitJsonOf(limit),
      tenant_limit: limitJsonOf(tenantLimit),
    });
    this.#settings = await this.#call<Settings>('', body, 'lease_ms');
    return this.#settings !== undefined;
  }

  /** Whether the group ever gives up on a message by itself. */
  get limitsTries(): boolean {
    return this.#settings?.tries !== 0;
  }

  get sharesLeases(): boolean {
    return this.#format >= formatOfSharedLeases;
  }

  /** Resolves with undefined if no message came in time, or `leave` aborts first. */
  claim({ worker, max, leases }: ClaimOptions, leave?: Signal): Promise<Lease | undefined> {
    const isShared = leases !== undefined && this.sharesLeases;
    // Nodes of 0.8.0 ignore an unknown parameter, but would refuse an unknown field.
    const query = `leases=${leases ?? 1}${isShared ? '&shared=true' : ''}${this.#waits ? '' : '&timeout=0'}`;
    return this.#call('/claim', JSON.stringify({ worker, max }), 'messages', { leave, query, firstTryMs: claimTryMs });
  }

  leaseMsOf(granted: Pick<Lease, 'lease_ms'> | undefined, otherwise = this.#settings?.lease_ms ?? 0): number {
    return granted?.lease_ms ?? otherwise;
  }

  /** Renews the lease now, and again after each third of its time, until the signal aborts. Rejects if a renewal is refused. */
  async keepRenewing(lease: Lease, leave: Signal, leaseMs?: number): Promise<void> {
    const { runtime } = this.#source;
    const body = JSON.stringify({ receipt: lease.receipt });
    for (let everyMs = this.leaseMsOf(lease, leaseMs) / 3; !leave.aborted; ) {
      const sentAt = runtime.monotonicNow();
      // An attempt that hangs must leave time for another.
      const granted = await this.#call<Lease>('/renew', body, 'offsets', {
        leave,
        firstTryMs: Math.min(everyMs, firstTryMs),
      });
      everyMs = this.leaseMsOf(granted, leaseMs) / 3;
      await sleep(runtime, sentAt + everyMs - runtime.monotonicNow(), leave);
    }
  }

  /** Resolves with false if the consumer stops first. Rejects with LEASE_LOST if the work has been withdrawn since the claim. */
  async confirmAlone({ receipt }: Lease): Promise<boolean> {
    return (await this.#call('/renew', JSON.stringify({ receipt, alone: true }), 'offsets')) !== undefined;
  }

  /** Resolves with false if the consumer stops first. Rejects with LEASE_LOST if the lease has ended. */
  async renew({ receipt }: Lease): Promise<boolean> {
    return (await this.#call('/renew', JSON.stringify({ receipt }), 'offsets')) !== undefined;
  }

  /** Says that the lease's last message has begun, so that the group's rate does not wait for its end. */
  reportStart({ receipt }: Lease, msAgo: number): Promise<unknown> {
    return this.#call('/renew', JSON.stringify({ receipt, started_ms_ago: msAgo }), 'offsets');
  }

  /** Sends `ack`, or with a failure, `fail`. After the consumer has stopped, it rejects with TIMEOUT after the client's timeout. */
  settle(
    receipt: string,
    results: readonly EncodedAppend[],
    failure?: FailureFields,
    startedMsAgo?: number,
  ): Promise<unknown> {
    const send = (action: string, fields?: object): Promise<unknown> =>
      this.#call(
        action,
        `${JSON.stringify({ receipt, ...fields, started_ms_ago: startedMsAgo }).slice(0, -1)},${appendsJson(results)}}`,
        'offsets',
      );
    if (!failure) return send('/ack');
    const { isUnwritable, ...fields } = failure;
    if (!isUnwritable) return send('/fail', fields);
    return send('/fail', { ...fields, permanent: true }).catch((error) =>
      error.code === 'FORMAT_TOO_OLD' ? send('/fail', fields) : Promise.reject(error),
    );
  }

  /** Ends a lease that has not begun. Only a shared one can keep its place in the queue. */
  giveBack({ receipt, shared }: Lease, keepsPlace: boolean): Promise<unknown> {
    const body = JSON.stringify({ receipt, appends: [], keep_place: keepsPlace ? shared : undefined });
    return this.#call('/ack', body, 'offsets');
  }

  async #call<R>(
    action: string,
    body: string,
    expectedField: string,
    options: CallOptions = {},
  ): Promise<R | undefined> {
    const { leave = this.#stopping, query } = options;
    const source = this.#source;
    const { runtime } = source;
    const isClaim = action === '/claim';
    const isSettling = action === '/ack' || action === '/fail';
    const headers = isSettling ? jsonHeaders(source) : jsonType;
    const cancel = new Stop();
    const watchdog = new Watchdog(source.nodes);
    const tries = new Attempts('write');
    let activeAt = 0;
    let isShortTry = false;
    const answer = ask(source, {
      until: this.#waits || action === '/renew' ? Infinity : runtime.now() + source.timeoutMs,
      signal: cancel,
      tries,
      firstTryMs: options.firstTryMs,
      isClaim,
      // A short attempt ends before the watchdog could tell anything.
      watch: (url, ready) => isShortTry || watchdog.wait({ url, ready }, Infinity),
      call: (tryMs) => {
        activeAt = runtime.now();
        isShortTry = tryMs <= readerCheckMs;
        return {
          path: `${this.#path}${action}?${query ?? `timeout=${tryMs}`}`,
          method: action ? 'POST' : 'PUT',
          headers,
          body,
          canJoin: isSettling,
        };
      },
      read: async ({ response }) => {
        activeAt = runtime.now();
        this.#format = Math.max(this.#format, Number(response.headers.get('log-format')) || 0);
        if (isClaim && response.status === 204) return undefined;
        const json = Object(await response.json());
        if (!json[expectedField]) throw new InvalidAnswer('a confirmation of this write');
        noticeNotKept(source, json.not_kept);
        return json as R;
      },
    }).catch((error) => {
      throw newFieldRefusal.test(error.message) ? tooOld(error.outcome) : error;
    });
    let result = await within(runtime, Infinity, answer, leave);
    if (leave.aborted && !result) {
      const graceMs = isSettling ? source.timeoutMs : isClaim ? activeAt + claimGraceMs - runtime.now() : 0;
      result = await within(runtime, graceMs, answer, this.#abandoned);
      cancel.abort();
    }
    if (isSettling && !result) throw new LogError('TIMEOUT', tries.late.message, tries.late);
    return result;
  }
}
