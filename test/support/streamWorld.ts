/** A stream table with the leader's decisions around it. Every write goes through both encodings, as it does in a node. */

import { decide } from '../../database/decide/streams/decide.ts';
import { expand, fold } from '../../database/schema/folding.ts';
import type { GroupRequest } from '../../database/schema/groupRequests.ts';
import { type StreamLimits, type StreamSizes, streamLimits, streamSizes } from '../../database/schema/limits.ts';
import { type Operation, operationCodec } from '../../database/schema/operations.ts';
import {
  type AppendRequest,
  type CreateRequest,
  requestCodec,
  type StreamRequest,
} from '../../database/schema/requests.ts';
import type { Step } from '../../database/schema/steps.ts';
import { rangeBelow } from '../../database/table/streams/streamMap.ts';
import { StreamTable } from '../../database/table/table.ts';
import { newestFormat } from '../../protocol/formats/logFormats.ts';

export const json = 'application/json';
const step = (head: StreamRequest, texts: readonly string[]): Step<StreamRequest> => ({
  head,
  messages: texts.map((text) => Buffer.from(text)),
});

export function create(name: string, fields: Partial<CreateRequest> = {}, ...texts: string[]): Step<StreamRequest> {
  const defaults = { contentType: null, ttlSeconds: null, expiresAt: null, keep: false, fork: null, close: false };
  return step({ kind: 'create', name, ...defaults, ...fields }, texts);
}
export function append(name: string, fields: Partial<AppendRequest> = {}, ...texts: string[]): Step<StreamRequest> {
  const defaults = { contentType: null, ifMissing: null, close: false, producer: null, seq: null, expected: null };
  return step({ kind: 'append', name, ...defaults, ...fields }, texts);
}
export const remove = (name: string): Step<StreamRequest> => step({ kind: 'delete', name }, []);
export const change = (name: string, keep: boolean | null, seconds?: number | null): Step<StreamRequest> =>
  step({ kind: 'change', name, keep, ttl: seconds === undefined ? null : { seconds } }, []);
/** Truncates all the messages that the stream has now. */
export function truncation({ table }: StreamWorld, name: string): Step<StreamRequest> {
  const { id = 0, tail = 0, count = 0 } = table.named(name) ?? {};
  return step({ kind: 'truncate', name, id, cut: { offset: tail, count } }, []);
}
export const forkOf = (source: string, offset: number | null = null): Pick<CreateRequest, 'fork'> => ({
  fork: { source, offset, subOffset: 0, resolved: null },
});

export const putGroup = (name: string, streams: string, settings = {}, isFromNow = false): Step<StreamRequest> => {
  const unset = { leaseMs: null, backoffMs: null, tries: null, maxBackoffMs: null };
  return step({ kind: 'putGroup', name, streams, isFromNow, settings: { ...unset, ...settings } }, []);
};
export const toGroup = (request: GroupRequest): Step<StreamRequest> => step(request, []);

function valid<T>(decoded: T | 'malformed'): T {
  if (decoded === 'malformed') throw new Error('an encoded write cannot be decoded');
  return decoded;
}

export class StreamWorld {
  readonly table: StreamTable;
  readonly log: { readonly at: number; readonly steps: readonly Step<Operation>[] }[] = [];
  readonly limits: StreamLimits;
  /** The leader's wall time. */
  now = 1_000_000;
  format = newestFormat;
  /** The stream clock, and the log's start. */
  clock = 0;
  start = 0;
  #at = 1;

  constructor(limits: Partial<StreamLimits> = {}, sizes: Partial<StreamSizes> = {}) {
    this.table = new StreamTable({ ...streamSizes, ...sizes });
    this.limits = { ...streamLimits, ...limits };
  }

  /** Returns 'done', or the reason for the refusal. */
  write(...requests: Step<StreamRequest>[]): string {
    const received = valid(requestCodec.decode(requestCodec.encode(requests)));
    this.#log(decide(this.table, received, this.moment, this.limits));
    return this.last.kind === 'refused' ? this.last.reason : 'done';
  }
  /** Logs operations of the leader's own. */
  own(...operations: Operation[]): void {
    if (operations.length > 0) this.#log(operations.map((head) => ({ head, messages: [] })));
  }
  get moment() {
    return { at: this.#at, now: this.now, clock: this.clock, start: this.start, format: this.format };
  }
  get last(): Operation {
    return this.log.at(-1)!.steps[0]!.head;
  }
  row(name: string) {
    return this.table.named(name)!;
  }

  #log(decided: readonly Step<Operation>[]): void {
    const contents = operationCodec.encode(fold(decided, this.#at));
    const logged = valid(operationCodec.decode(contents));
    this.log.push({ at: this.#at, steps: expand(logged, this.#at) });
    this.table.apply(logged, this.#at);
    this.#at += contents.length;
  }
}

/** Everything that a table knows, in a form that can be compared. */
export const contentsOf = (table: StreamTable) => ({
  counts: [table.size, table.producerCount, table.expiring, table.keptBytes, table.timers.size],
  times: [table.clock, table.firstTime, table.erasures],
  timers: [...table.timers.inTurn()],
  groups: table.groups.all
    .toSorted((a, b) => a.row.id - b.row.id)
    .map(({ row, held, readyCount, lag, leased, backingOff, pausedStreams, letters }) => ({
      row,
      counts: { lag, readyCount, leased, backingOff, pausedStreams, replaying: letters.replaying },
      letters: [letters.stream, letters.passed, ...letters.taken.values()],
      held: [...held.values()].sort((a, b) => a.stream - b.stream),
    })),
  rows: Array.from(table.streams.within(rangeBelow('')), (stream) => {
    const { row, positions, producers } = table.whole(stream);
    return {
      row,
      positions: positions.toSorted((a, b) => a.group - b.group),
      nameOfId: table.get(row.id)?.name,
      forks: table.forkCountOf(row.id),
      producers: producers.toSorted((a, b) => a.writtenAt - b.writtenAt),
    };
  }),
});
