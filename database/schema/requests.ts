/** What a client asks of a stream, with its conditions. The leader turns each request into one operation (decide.ts). */

import type { Lamport } from '../../protocol/epoch.ts';
import { type ByteReader, readList, writeList } from '../../protocol/formats/bytes.ts';
import {
  bool,
  type KindsOf,
  kinds,
  nullable,
  struct,
  trailing,
  type ValueOf,
  varint,
} from '../../protocol/formats/layouts.ts';
import { type FinishLimits, readFinishLimits, writeFinishLimits } from './finish.ts';
import { groupRequestCodecs } from './groupRequestCodecs.ts';
import type { GroupRequest } from './groupRequests.ts';
import { pointLayout } from './groupRows.ts';
import { type JobRequest, jobRequestCodecs } from './jobRequests.ts';
import {
  given,
  lastNumber,
  type Producer,
  producerLayout,
  type Routing,
  readOptional,
  readRouting,
  readText,
  shortText,
  writeOptional,
  writeRouting,
  writeText,
} from './rows.ts';
import { StepCodec } from './steps.ts';
import { noTimers, readTimerRequest, type TimerRequest, writeTimerRequest } from './timers.ts';

export interface AppendRequest {
  readonly kind: 'append';
  readonly name: string;
  /** Null matches any stream. With `ifMissing`, so does `application/octet-stream`, except for JSON streams. */
  readonly contentType: string | null;
  /** If set, a missing stream is created, unless an offset is expected. `keep` also applies to an existing one. */
  readonly ifMissing: { readonly keep: boolean } | null;
  /** The time to live of the stream, if this creates it. */
  readonly ttlSeconds?: number | null;
  readonly close: boolean;
  readonly producer: Producer | null;
  readonly seq: string | null;
  /** The tail that the stream must have, or `noMessage`. */
  readonly expected: Lamport | null;
  /** Each name occurs once. */
  readonly timers?: readonly TimerRequest[];
  /** It applies to an existing stream too. */
  readonly routing?: Routing;
  /** The timers that must be pending. */
  readonly expectedTimers?: readonly string[];
  /** Finishes the stream, after this append's messages (R86). */
  readonly finish?: FinishLimits;
  /** The append adds a job. If another with this key has yet to start, it adds nothing, or replaces that one (R94). */
  readonly unique?: { readonly key: string; readonly replaces: boolean; readonly maxWaitMs?: number };
  /** The time that restored messages had in the old log. Such an append may follow another one to its stream in the same write. */
  readonly time?: number;
}

/** An append of JSON without conditions, which creates a kept stream if there is none. */
export const keptAppend = (name: string, fields?: Partial<AppendRequest>): AppendRequest => ({
  kind: 'append',
  name,
  contentType: 'application/json',
  ifMissing: { keep: true },
  expected: null,
  close: false,
  producer: null,
  seq: null,
  ...fields,
});

/** As an expected offset, this requires a stream without messages. Clients write it as `-1`. */
export const noMessage = -1;

const forkRequest = struct({
  source: shortText,
  subOffset: varint,
  /** Null means the source's tail. */
  offset: nullable(varint),
  /** The node that took the request resolves a sub-offset, by reading the stream with this id (R48). */
  resolved: nullable(struct({ source: varint, upTo: varint })),
});
export type ForkRequest = ValueOf<typeof forkRequest>;

const declaredRequests = kinds({
  /** Creates a stream, unless it exists with the same settings. A fork inherits the settings that are not given. */
  create: {
    code: 101,
    hasMessages: true,
    fields: {
      name: shortText,
      keep: bool,
      close: bool,
      contentType: nullable(shortText),
      ttlSeconds: nullable(varint),
      expiresAt: nullable(shortText),
      fork: nullable(forkRequest),
    },
  },
  /** Reports a read, which restarts the stream's time to live (R47). */
  touch: { code: 104, fields: { id: varint } },
  /** Null leaves a setting as it is. A new time to live, or the lack of one, also replaces a fixed expiry. */
  change: {
    code: 120,
    fields: {
      name: shortText,
      keep: nullable(bool),
      ttl: nullable(struct({ seconds: nullable(varint) })),
      routing: trailing({ write: writeRouting, read: readRouting }, undefined),
    },
  },
  /** The node that took the request has found the last message to drop, by reading the stream with this id (R77). */
  truncate: { code: 121, fields: { name: shortText, id: varint, cut: pointLayout } },
});
export type CreateRequest = ValueOf<typeof declaredRequests.create>;
export type ChangeRequest = ValueOf<typeof declaredRequests.change>;
export type TruncateRequest = ValueOf<typeof declaredRequests.truncate>;

export type StreamRequest =
  | AppendRequest
  | GroupRequest
  | JobRequest
  /** With `idleSince`, a wall time, the stream is deleted only if it has been idle since then. */
  | { readonly kind: 'delete'; readonly name: string; readonly idleSince?: number }
  | KindsOf<typeof declaredRequests>;

/** An append without any of these has a shorter encoding. */
const hasRareFields = ({ routing, expectedTimers, finish, time }: AppendRequest): boolean =>
  !!routing || !!expectedTimers?.length || !!finish || !!time;

/** No append has both, because jobs are restored without their times. An empty key announces the time. */
function readUniqueOrTime(from: ByteReader): Pick<AppendRequest, 'unique' | 'time'> {
  const key = readText(from);
  if (key === '') return { time: given(from, from.varint()) };
  const replaces = from.bool();
  return { unique: replaces && from.left > 0 ? { key, replaces, maxWaitMs: from.varint() } : { key, replaces } };
}

function readAppend(from: ByteReader): AppendRequest {
  const request: AppendRequest = {
    kind: 'append',
    name: readText(from),
    close: from.bool(),
    contentType: readOptional(from, readText),
    ifMissing: readOptional(from, () => ({ keep: from.bool() })),
    producer: readOptional(from, producerLayout.read),
    seq: readOptional(from, readText),
    expected: readOptional(from, () => from.varint() + noMessage),
    timers: from.left > 0 ? given(from, readList(from, readTimerRequest)) : noTimers,
    ttlSeconds: from.left > 0 ? from.varint() : null,
  };
  if (from.left === 0) return request;
  const ttlSeconds = from.bool() ? (request.ttlSeconds ?? 0) : null;
  const routing = readOptional(from, readRouting);
  const expectedTimers = readList(from, readText);
  const finish = readOptional(from, readFinishLimits);
  const whole = {
    ...request,
    ttlSeconds,
    ...(routing && { routing }),
    ...(expectedTimers.length > 0 && { expectedTimers }),
    ...(finish && { finish }),
    ...(from.left > 0 && readUniqueOrTime(from)),
  };
  if ((ttlSeconds ?? 0) !== request.ttlSeconds || !(hasRareFields(whole) || whole.unique)) from.fail();
  return whole;
}

/** The codes differ from those of operations, so that a request can never pass for an operation. */
export const requestCodec = new StepCodec<StreamRequest>({
  ...groupRequestCodecs,
  ...jobRequestCodecs,
  ...declaredRequests,
  append: {
    code: 102,
    hasMessages: true,
    write: (out, request) => {
      out.text(request.name).bool(request.close);
      writeOptional(out, request.contentType, writeText);
      writeOptional(out, request.ifMissing, (_, { keep }) => out.bool(keep));
      writeOptional(out, request.producer, producerLayout.write);
      writeOptional(out, request.seq, writeText);
      writeOptional(out, request.expected, (_, expected) => out.varint(expected - noMessage));
      const { timers = noTimers, ttlSeconds = null, routing = null, expectedTimers = [] } = request;
      const hasMore = hasRareFields(request) || !!request.unique;
      if (timers.length > 0 || ttlSeconds !== null || hasMore) writeList(out, timers, writeTimerRequest);
      if (ttlSeconds !== null || hasMore) out.varint(ttlSeconds ?? 0);
      if (!hasMore) return;
      writeOptional(out.bool(ttlSeconds !== null), routing, writeRouting);
      writeList(out, expectedTimers, writeText);
      writeOptional(out, request.finish ?? null, writeFinishLimits);
      if (request.unique) out.text(request.unique.key).bool(request.unique.replaces);
      else if (request.time) out.text('').varint(request.time);
      if (request.unique?.maxWaitMs !== undefined) out.varint(request.unique.maxWaitMs);
    },
    read: readAppend,
  },
  delete: {
    code: 103,
    write: (out, { name, idleSince }) => (idleSince ? out.text(name).varint(idleSince) : out.text(name)),
    read: (from) => ({ kind: 'delete', name: readText(from), idleSince: lastNumber.read(from) }),
  },
});
