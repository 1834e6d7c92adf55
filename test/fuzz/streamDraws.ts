/** Generates every kind of stream operation and request, with fields that reach the limits of their encodings. */

import * as fc from 'fast-check';
import { offsetText, parseOffset } from '../../database/schema/envelopes.ts';
import { holdScopes } from '../../database/schema/groupLimits.ts';
import { controlActions } from '../../database/schema/groupRequests.ts';
import { crashError, groupLimits, sharings } from '../../database/schema/groupRows.ts';
import { jobStates, storedStates } from '../../database/schema/jobMetadata.ts';
import { jobActions } from '../../database/schema/jobRequests.ts';
import { maxTextBytes } from '../../database/schema/limits.ts';
import { type Operation, operationCodec, refusalReasons } from '../../database/schema/operations.ts';
import { atTailOf, streamPacking } from '../../database/schema/packing.ts';
import { noMessage, type StreamRequest } from '../../database/schema/requests.ts';
import { producerRowLayout, uncut } from '../../database/schema/rows.ts';
import type { Step } from '../../database/schema/steps.ts';
import { type Batch, encodeBatch } from '../../protocol/formats/batch.ts';
import { ByteWriter, writeList } from '../../protocol/formats/bytes.ts';
import { encodeWrite } from '../../protocol/formats/write.ts';
import { anyBytes, record, wholeText } from './property.ts';

const largest = Number.MAX_SAFE_INTEGER;
/** Small numbers and a few names are frequent, so that one step often refers to what another has created. */
export const number = fc.oneof(
  { weight: 4, arbitrary: fc.nat(6) },
  { weight: 1, arbitrary: fc.maxSafeNat() },
  { weight: 1, arbitrary: fc.constantFrom(127, 128, 2 ** 31, 2 ** 32, largest - 1, largest) },
);
const text = fc.oneof(
  { weight: 12, arbitrary: fc.constantFrom('a', 'p/b', 'p/*', 'application/json') },
  { weight: 1, arbitrary: fc.constant('x'.repeat(maxTextBytes)) },
  { weight: 1, arbitrary: wholeText.filter((each) => Buffer.byteLength(each) <= maxTextBytes) },
);
/** The HTTP layer refuses an empty one. */
const uniqueKey = text.filter((each) => each !== '');
const flag = fc.boolean();
const maybe = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | null> => fc.option(value, { freq: 2 });
const list = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(value, { maxLength: 2 });
const kind = <const K extends string>(name: K): fc.Arbitrary<K> => fc.constant(name);

/** The fields of format 7 are left out while they are not set. */
const sometimes = <Base extends object, More extends object>(
  base: fc.Arbitrary<Base>,
  more: fc.Arbitrary<More>,
): fc.Arbitrary<Base> =>
  fc.tuple(base, fc.option(more, { freq: 2 })).map(([fields, others]) => ({ ...fields, ...others }));
const positive = number.filter((each) => each > 0);
const tenant = fc.constantFrom('a', 'b');
const priority = fc.integer({ min: 1, max: 5 });
const routing = fc.oneof(
  record({ tenant }),
  record({ priority }),
  record({ tenant, priority }),
  record({ cost: positive }),
  record({ tenant, priority, cost: positive }),
);
const schedule = fc.oneof(
  record({ everyMs: positive }),
  record({ cron: fc.oneof(text, fc.constant('* * * * *')), timeZone: text }),
);
const repeating = record({ value: text, repeats: record({ schedule, lastAt: number }) });
const limit = record({ concurrency: number, max: positive, perMs: positive });
const hold = fc.constantFrom(...holdScopes);
const pacing = record({ startedMsAgo: number, hold });

const fork = record({ source: number, upTo: number, first: number, offset: number, subOffset: number });
const lifetime = { ttlSeconds: maybe(number), expiresAt: maybe(text), keep: flag };
const settings = sometimes(record({ contentType: text, ...lifetime, fork: maybe(fork) }), routing);
const producerFields = { id: text, epoch: number, sequence: number };
const producer = maybe(record(producerFields));
const copy = record({ upTo: number, parts: list(record({ at: number, last: number })) });
const extent = { first: number, tail: number, count: number, bytes: number };
const state = { isClosed: flag, isDeleted: flag, seq: maybe(text), copy: maybe(copy) };
const point = { offset: number, count: number };
const cut = fc.oneof(fc.constant(uncut), record({ offset: number, count: number.filter((count) => count > 0) }));
const finishLimits = { keepSeconds: maybe(fc.nat()), keepStreams: maybe(fc.nat()) };
const finish = maybe(
  record({ ...point, at: number, ...finishLimits }).map((drawn) => ({
    ...drawn,
    at: Math.max(drawn.at, drawn.offset),
  })),
);
const mark = sometimes(
  record({ state: fc.constantFrom(...storedStates) }),
  fc.oneof(
    record({ since: number, line: number, copy: record(point), unique: text, digest: number }),
    record({
      letter: record(point),
      oldAttempts: record(point),
      hasAttempts: fc.constant(true),
      hasProgress: fc.constant(true),
      hasSteps: fc.constant(true),
      hasStoredStep: fc.constant(true),
      parent: number,
      detached: fc.constant(true),
      isOrphan: fc.constant(true),
      relaysCancel: fc.constant(true),
      failGroup: number,
      relay: record({ call: text, steps: number }),
      hasFailedSibling: fc.constant(true),
      dueBy: number,
      follows: number,
      hasStarted: fc.constant(true),
      lastLease: record({ stream: number, number }),
      isRun: fc.constant(true),
      formerKey: text,
    }),
  ),
);
const queueSettings = { phase: fc.constantFrom('active', 'suspended'), since: number, keep: record(finishLimits) };
const raises = fc.array(record({ at: number, keep: record(finishLimits) }), { minLength: 1, maxLength: 8 });
const setCount = { hasSetCount: fc.constant(true as const) };
const queue = fc.oneof(
  record(queueSettings),
  record({ ...queueSettings, raises }),
  record({ ...queueSettings, raises, usesSteps: fc.constant(true) }),
  record({ ...queueSettings, ...setCount }),
  record({ ...queueSettings, raises, minimum: sometimes(record({ keep: record(finishLimits) }), record(setCount)) }),
);
const row = record({
  id: number,
  name: text,
  settings,
  ...extent,
  ...state,
  cut,
  settledBytes: number,
  finish,
  job: maybe(mark),
  time: number,
  usedAt: number,
});
const waits = { leaseMs: number, backoffMs: number, maxBackoffMs: fc.oneof(number, fc.constant(600_000)) };
const group = sometimes(
  record({ id: number, name: text, streams: text, ...waits, tries: fc.nat(100), isPaused: flag }),
  fc.oneof(record({ limits: record({ limit, tenantLimit: limit }) }), record({ queue })),
);
const takenLetters = {
  group: number,
  stream: number,
  passed: record(point),
  taken: list(record({ waitsIn: number, ...point })),
};
const position = sometimes(
  record({
    group: number,
    stream: number,
    offset: number,
    count: number,
    failures: number,
    singleTo: number,
    isBackingOff: fc.constantFrom(false, true, 'forArchive' as const, 'forLetter' as const),
    error: maybe(fc.oneof(text, fc.constant(crashError))),
    hasCrashed: fc.constantFrom(false, true, 'alone' as const),
    unchargedCrashes: fc.nat(4),
    place: fc.oneof(fc.constant(0), number),
    lease: maybe(
      sometimes(
        record({ number, size: number, worker: text, sharing: fc.constantFrom(...sharings) }),
        fc.constantFrom({ isCharged: true }, { isSupervised: true }, {
          isSupervised: true,
          isCharged: true,
          isRevoked: true,
          startedAt: 1,
          cost: 2,
        } as const),
      ),
    ),
    backoff: maybe(record({ ms: number, until: number })),
    isPaused: flag,
    isDead: flag,
    letter: maybe(record(point)),
  }),
  sometimes(record({ wakeCount: number }), record({ tries: fc.nat(200) })),
);
/** A row holds only positions in its own stream, and a group's id is a Lamport time, so it is never 0. Many are at the tail. */
export const stream = record({ row, drawn: list(fc.tuple(position, flag)) }).map(({ row, drawn }) => ({
  row,
  positions: drawn.map(([each, isAtTail]) => {
    const group = each.group || 1;
    return isAtTail ? atTailOf(group, row) : { ...each, group, stream: row.id };
  }),
}));
const producers = list(record({ ...producerFields, writtenAt: number }));
/** Format 5 lists rows without the newer fields. Format 6 packs them. */
const listed = record({
  row: row.map((all) => ({ ...all, cut: uncut, settledBytes: 0, finish: null, job: null, time: 0, usedAt: 0 })),
  producers,
  positions: list(position),
});
const packed = list(fc.tuple(stream, producers)).map((all) => {
  const out = new ByteWriter();
  for (const [each, its] of all) {
    const encoded = new ByteWriter();
    streamPacking.write(encoded, each);
    writeList(out.bytes(encoded.finish()), its, producerRowLayout.write);
  }
  return out.finish();
});
const summary = record({
  clock: number,
  firstTime: number,
  fromNow: list(number),
  letters: list(record(takenLetters)),
  erasures: list(record({ time: number, from: number, to: number })),
});
export const receipt = record({ stream: number, lease: number, offset: number, count: number });

/** A new kind of head does not compile until it has a generator here. */
type Draws<Head extends { readonly kind: string }> = { readonly [K in Head['kind']]: fc.Arbitrary<Head> };

const appended = { name: text, close: flag, producer, seq: maybe(text) };
const operations: Draws<Operation> = {
  append: sometimes(
    record({
      kind: kind('append'),
      ...appended,
      id: number,
      previous: number,
      earlier: number,
      settings: maybe(settings),
      time: number,
      usedAt: number,
      keeps: flag,
      timers: list(sometimes(record({ name: text, dueAt: number, value: maybe(text) }), repeating)),
    }),
    fc.oneof(record({ routing, due: positive, finish: record(finishLimits) }), record({ job: mark })),
  ),
  delete: record({ kind: kind('delete'), id: number, removed: list(number), time: number }),
  truncate: fc.oneof(
    record({ kind: kind('truncate'), id: number, cut, bytes: number, time: number }),
    record({ kind: kind('truncate'), id: number, cut, bytes: number, time: number, settledBytes: number }),
  ),
  change: record({ kind: kind('change'), id: number, settings, usedAt: number }),
  touch: record({ kind: kind('touch'), id: number, usedAt: number }),
  readyTime: record({ kind: kind('readyTime'), group: number, stream: number, since: number }),
  endWait: record({ kind: kind('endWait'), claim: text }),
  forget: record({ kind: kind('forget'), id: number, producer: text }),
  refused: record({
    kind: kind('refused'),
    reason: fc.constantFrom(...refusalReasons),
    name: text,
    stream: maybe(record({ id: number, tail: number, isClosed: flag })),
    producer,
  }),
  mark: record({ kind: kind('mark'), id: number, job: mark }),
  reply: record({ kind: kind('reply') }),
  copy: record({ kind: kind('copy') }),
  copied: record({ kind: kind('copied'), id: number, copy }),
  checkpoint: sometimes(
    sometimes(
      record({
        kind: kind('checkpoint'),
        groups: list(group),
        streams: list(listed),
        summary: maybe(summary),
        packed,
        timers: list(
          sometimes(record({ stream: positive, name: text, dueAt: number, value: text, setAt: number }), repeating),
        ),
      }),
      record({
        windows: fc.tuple(
          record({ group: number, tenant: maybe(tenant), heldUntil: number, starts: fc.tuple(number, number) }),
        ),
      }),
    ),
    record({ readyTimes: fc.tuple(record({ group: number, stream: number, since: number })) }),
  ),
  group: record({ kind: kind('group'), row: group, isFromNow: flag }),
  ungroup: record({ kind: kind('ungroup'), id: number }),
  tenant: record({
    kind: kind('tenant'),
    row: sometimes(
      record({ group: number, tenant, heldUntil: number, starts: fc.tuple(number, number) }),
      record({ settings: record({ isPaused: flag, limit: maybe(limit) }) }),
    ),
  }),
  position: sometimes(
    record({
      kind: kind('position'),
      position,
      finished: fc.option(record({ ...point, count: positive }), { nil: undefined }),
    }),
    record({
      charge: record({
        clock: number,
        tenant,
        count: number,
        at: number,
        hold: maybe(record({ scope: hold, until: number })),
      }),
    }),
  ),
  letters: record({ kind: kind('letters'), time: number, ...takenLetters }),
};

/** Whatever offset a client can name must survive the way to the leader. */
const offset = number.map((each) => parseOffset(offsetText(each)) ?? null);
const resolved = maybe(record({ source: number, upTo: number }));
const requests: Draws<StreamRequest> = {
  create: record({
    kind: kind('create'),
    name: text,
    contentType: maybe(text),
    ...lifetime,
    fork: maybe(record({ source: text, offset: maybe(offset), subOffset: number, resolved })),
    close: flag,
  }),
  append: sometimes(
    record({
      kind: kind('append'),
      ...appended,
      contentType: maybe(text),
      ifMissing: maybe(record({ keep: flag })),
      ttlSeconds: maybe(number),
      expected: maybe(fc.oneof(offset, fc.constant(noMessage))),
      timers: list(
        sometimes(
          record({ name: text, ms: number, isDelay: flag, value: maybe(text) }),
          sometimes(
            record({ value: text, schedule, isDelay: fc.constant(false) }),
            record({ isOverdue: fc.constant(true) }),
          ),
        ),
      ),
    }),
    fc.oneof(
      record({ routing }),
      record({ expectedTimers: fc.tuple(text) }),
      record({ finish: record(finishLimits) }),
      record({ unique: record({ key: uniqueKey, replaces: flag }) }),
      record({ unique: record({ key: uniqueKey, replaces: fc.constant(true), maxWaitMs: number }) }),
    ),
  ),
  delete: record({ kind: kind('delete'), name: text, idleSince: number }),
  change: record({
    kind: kind('change'),
    name: text,
    keep: maybe(flag),
    ttl: maybe(record({ seconds: maybe(number) })),
  }),
  truncate: record({ kind: kind('truncate'), name: text, id: number, cut }),
  touch: record({ kind: kind('touch'), id: number }),
  putGroup: sometimes(
    record({
      kind: kind('putGroup'),
      name: text,
      streams: text,
      isFromNow: flag,
      settings: record({
        leaseMs: maybe(number),
        backoffMs: maybe(number),
        tries: maybe(number),
        maxBackoffMs: maybe(number),
      }),
    }),
    fc.oneof(record({ limit }), record({ tenantLimit: limit })),
  ),
  deleteGroup: record({ kind: kind('deleteGroup'), group: number }),
  claim: sometimes(
    sometimes(
      record({
        kind: kind('claim'),
        group: number,
        worker: text,
        max: number,
        isShared: flag,
        leases: fc.integer({ min: 1, max: groupLimits.claimLeases }),
        waits: flag,
      }),
      sometimes(
        record({ isShared: fc.constant(true), isSupervised: fc.constant(true) }),
        record({ slots: fc.integer({ min: 1 }) }),
      ),
    ),
    record({ knowsSteps: fc.constant(true) }),
  ),
  ack: sometimes(
    sometimes(record({ kind: kind('ack'), group: number, receipt, keepsPlace: flag }), pacing),
    record({ isUnstarted: fc.constant(true) }),
  ),
  renew: sometimes(record({ kind: kind('renew'), group: number, receipt, isAlone: flag }), pacing),
  renewAndAppend: sometimes(record({ kind: kind('renewAndAppend'), group: number, receipt }), pacing),
  park: sometimes(record({ kind: kind('park'), group: number, receipt, wakeCount: number }), pacing),
  postpone: record({ kind: kind('postpone'), group: number, receipt }),
  beginSuspect: record({ kind: kind('beginSuspect'), group: number, receipt }),
  changeTenant: record({
    kind: kind('changeTenant'),
    group: number,
    tenant,
    limit: fc.option(maybe(limit), { nil: undefined }),
    isPaused: fc.option(flag, { nil: undefined }),
  }),
  declareSteps: record({ kind: kind('declareSteps'), group: number }),
  rest: record({ kind: kind('rest'), group: number, receipt, ms: number }),
  readyTime: record({ kind: kind('readyTime'), group: number, stream: number, since: number }),
  endWait: record({ kind: kind('endWait'), group: number, claim: text }),
  take: record({ kind: kind('take'), group: number, stream: text, worker: text, isOutOfTurn: flag }),
  pass: record({
    kind: kind('pass'),
    group: number,
    stream: text,
    report: maybe(record({ stream: text, json: text })),
  }),
  expire: record({ kind: kind('expire'), group: number, receipt }),
  linger: record({ kind: kind('linger'), group: number, receipt }),
  fail: sometimes(
    record({
      kind: kind('fail'),
      group: number,
      receipt,
      error: maybe(text),
      isPermanent: flag,
      retryAfterMs: maybe(number),
    }),
    fc.oneof(
      pacing,
      record({ thrown: text }),
      sometimes(record({ tries: number }), record({ thrown: fc.constant('"no"') })),
    ),
  ),
  putQueue: sometimes(
    record({ kind: kind('putQueue'), name: text, keep: maybe(record(finishLimits)), isRestoring: maybe(flag) }),
    fc.oneof(record(setCount), record({ isMinimum: fc.constant(true) })),
  ),
  complete: record({ kind: kind('complete') }),
  addJobs: record({ kind: kind('addJobs'), jobs: list(record({ name: text, routing: maybe(routing) })) }),
  completeJobs: record({ kind: kind('completeJobs'), queue: text, receipts: list(receipt) }),
  emit: record({ kind: kind('emit'), group: number, receipt, newSteps: list(text) }),
  restartJob: record({
    kind: kind('restartJob'),
    group: number,
    receipt,
    steps: number,
    count: number,
    addedAtMs: number,
  }),
  actOnJobs: record({
    kind: kind('actOnJobs'),
    group: number,
    action: fc.constantFrom(...jobActions),
    state: maybe(fc.constantFrom(...jobStates)),
    upTo: number,
    jobs: list(number),
    letters: list(record({ ...point, record: number, contents: text.map((each) => Buffer.from(each)) })),
    cursor: maybe(text),
  }),
  control: record({
    kind: kind('control'),
    group: number,
    action: fc.constantFrom(...controlActions),
    stream: maybe(text),
  }),
  place: record({
    kind: kind('place'),
    group: number,
    stream: number,
    ...point,
    isPaused: flag,
    failures: number,
    isDead: flag,
    retryAt: number,
    error: maybe(text),
  }),
  takeLetters: record({
    kind: kind('takeLetters'),
    group: number,
    stream: number,
    letters: list(record({ ...point, origin: maybe(text) })),
  }),
};

const stepsOf = <Head extends { readonly kind: string }>(draws: Draws<Head>): fc.Arbitrary<Step<Head>[]> =>
  fc.array(
    fc.tuple(fc.oneof(...Object.values<fc.Arbitrary<Head>>(draws)), list(anyBytes)).map(([head, messages]) => ({
      head,
      messages: ['create', 'append', 'copy'].includes(head.kind) ? messages : [],
    })),
    { minLength: 1, maxLength: 3 },
  );
export const operationSteps = stepsOf(operations);
export const requestSteps = stepsOf(requests);
export const appendStep = record({ head: operations.append, messages: list(anyBytes) });
export const chunks = list(
  record({ at: number, previous: number, earlier: number, messages: list(anyBytes), time: number }),
);

/** A batch with one write, whose first content has the index and Lamport time `at`. */
export function streamsBatch(steps: readonly Step<Operation>[], at = 1): Batch {
  const contents = operationCodec.encode(steps);
  const [tag, count] = [{ origin: 1, boot: 1, n: at }, contents.length];
  const bytes = encodeWrite({ tag, stream: 'messages', seen: 0, physicalSeconds: 1, contents });
  const header = { epoch: 1, type: 'streams', baseIndex: at, baseLamport: at, firstId: 1, count } as const;
  return encodeBatch(header, [{ bytes, tag, count }]);
}
