/** Slots and shorthand change nothing (R96, R97). One table has both, and another gets the same history without either. */

import { crc32 } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decideWithJobs } from '../../database/decide/jobs/decide.ts';
import { consequencesOf } from '../../database/decide/jobs/followUps.ts';
import type { Journal } from '../../database/decide/streams/journal.ts';
import { deletionOf } from '../../database/decide/streams/lifetime.ts';
import { countsOf } from '../../database/reading/jobState.ts';
import { expand, fold } from '../../database/schema/folding.ts';
import { noLimits, type Position } from '../../database/schema/groupRows.ts';
import { streamLimits, streamSizes } from '../../database/schema/limits.ts';
import { type LoggedOperation, type Operation, operationCodec } from '../../database/schema/operations.ts';
import { keptAppend, type StreamRequest } from '../../database/schema/requests.ts';
import type { Step } from '../../database/schema/steps.ts';
import { Checkpoint } from '../../database/table/checkpoint.ts';
import type { Group } from '../../database/table/groups/group.ts';
import { decodeImage, encodeImage, imageLayout } from '../../database/table/image.ts';
import { hashOfBytes, hashOfKey } from '../../database/table/packed/keyHash.ts';
import { rangeBelow } from '../../database/table/streams/streamMap.ts';
import { StreamTable, type TableImage } from '../../database/table/table.ts';
import { noCleanup, step } from '../simulation/jobs/queueWorld.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { byDepth } from '../support/seeds.ts';
import { change, contentsOf, create, forkOf, putGroup, remove } from '../support/streamWorld.ts';
import { miscountsOf } from '../support/tableAudit.ts';
import { differencesOf, listingsOf, slotCountOf, tableWithoutSlots } from '../support/tableReadings.ts';

const bytesOf = (steps: readonly Step<LoggedOperation>[]): string[] =>
  operationCodec.encode(steps).map((content) => content.toString('hex'));

/** A field that is undefined counts as missing. */
const asJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

function reloaded(table: StreamTable): StreamTable {
  const decoding = decodeImage();
  let result = decoding.next();
  for (const block of encodeImage(table.image().image, 200)) result = decoding.next(block);
  const loaded = new StreamTable(table.sizes);
  loaded.load(result.value as TableImage);
  return loaded;
}

/** Decides writes on one table, as a leader does. */
class Decider implements Journal {
  readonly table: StreamTable;
  readonly limits = streamLimits;
  readonly steps: Step<Operation>[] = [];
  at = 1;
  now = 1_000_000;

  constructor(table: StreamTable) {
    this.table = table;
  }
  get moment() {
    return { at: this.at, now: this.now, clock: this.now, start: 0 };
  }

  log(head: Operation, messages: readonly Buffer[] = []): void {
    this.table.apply([{ head, messages }], this.at);
    this.steps.push({ head, messages });
    this.at += 1 + messages.length;
  }
  decide(requests: Step<StreamRequest>[]): void {
    const { steps, afterwards } = decideWithJobs(this.table, requests, this.moment, this.limits);
    const consequences = consequencesOf({ table: this.table, steps, request: requests[0]?.head }, this.at);
    for (const { head, messages } of steps) this.log(head, messages);
    for (const consequence of consequences) consequence(this);
    afterwards?.(this);
  }
}

/** Two leaders that get the same requests. The table of one has slots, and that of the other has none. */
class Twins {
  readonly table: StreamTable;
  readonly withSlots: StreamTable;
  readonly draft: StreamTable;
  readonly draftWithSlots: StreamTable;
  /** The kinds of the operations that have been logged. */
  readonly kinds = new Set<string>();
  readonly #deciders: readonly [Decider, Decider];
  readonly #uncommitted: [steps: Step<LoggedOperation>[], firstAt: number][] = [];

  constructor(slotsInBlock: number, readyStreams = 3) {
    const sizes = { ...streamSizes, sweepRows: 2, readyStreams, cachedRows: 3, slotsInBlock };
    this.table = tableWithoutSlots(sizes);
    this.withSlots = new StreamTable(sizes);
    this.draft = this.table.draft();
    this.draftWithSlots = this.withSlots.draft();
    this.#deciders = [new Decider(this.draft), new Decider(this.draftWithSlots)];
  }
  get moment() {
    return this.#deciders[0].moment;
  }
  get now(): number {
    return this.moment.now;
  }
  set now(now: number) {
    for (const decider of this.#deciders) decider.now = now;
  }

  leap(distance: number): void {
    this.append();
    for (const decider of this.#deciders) decider.at += distance;
  }
  log(head: Operation): void {
    for (const decider of this.#deciders) decider.log(head);
  }
  decide(...requests: Step<StreamRequest>[]): void {
    for (const decider of this.#deciders) decider.decide(requests);
  }
  /** Makes one write of all that has been logged since the last one. Both leaders must have logged the same. */
  append(): void {
    const [steps = [], drafted = []] = this.#deciders.map(({ steps }) => steps.splice(0));
    assert.equal(bytesOf(drafted), bytesOf(steps));
    if (steps.length === 0) return;
    const firstAt = this.moment.at - bytesOf(steps).length;
    const logged = operationCodec.decode(operationCodec.encode(fold(steps, firstAt))) as Step<LoggedOperation>[];
    assert.equal(bytesOf(expand(logged, firstAt)), bytesOf(steps));
    for (const { head } of logged) this.kinds.add(head.kind);
    this.#uncommitted.push([logged, firstAt]);
  }
  /** Applies the oldest writes to the committed tables. */
  commit(count = Infinity): void {
    this.append();
    for (const [steps, firstAt] of this.#uncommitted.splice(0, count)) {
      this.withSlots.apply(steps, firstAt);
      this.table.apply(expand(steps, firstAt), firstAt);
    }
  }

  declare(name: string, keepStreams: number | null = null): void {
    this.decide(step({ kind: 'putQueue', name, keep: { keepSeconds: 60, keepStreams }, isRestoring: null }));
  }
  add(queue: string, keys: readonly string[], routing: { tenant: string } | null = null): void {
    const jobs = keys.map((key) => ({ name: `jobs/${queue}/${key}`, routing }));
    this.decide(step({ kind: 'addJobs', jobs }, ...keys.map((value) => ({ value }))));
  }
  claim({ row }: Group, isSupervised = true): void {
    this.decide(step({ kind: 'claim', group: row.id, worker: 'w', max: 1, isShared: isSupervised, isSupervised }));
  }
  complete({ row }: Group, leases: readonly Position[]): void {
    const receipts = leases.map((position) => ({ ...receiptOf(position), offset: position.stream + 1, count: 1 }));
    const outcomes = receipts.map(({ stream }) => ({ state: 'done', result: stream }));
    this.decide(step({ kind: 'completeJobs', queue: row.name, receipts }, ...outcomes));
  }
}

const receiptOf = ({ stream, lease, offset, count }: Position) => ({
  stream,
  lease: lease?.number ?? 0,
  offset,
  count,
});
const leasesOf = (group: Group): Position[] => [...group.held.values()].filter(({ lease }) => lease);

/** The order of delivery, and what only the committed table counts. */
const progressOf = ({ groups, activity }: StreamTable, now: number) =>
  groups.all.map((group) => [group.image(), group.handled, group.row.queue && activity.of(group).day.stepAt(now)]);

/** What a leader decides by, and what it counts. */
const draftedIn = (table: StreamTable) => [
  contentsOf(table),
  listingsOf(table),
  table.groups.all.map((group) => [group.image(), group.row.queue && countsOf(table, group)]),
  [...table.jobs.stats],
];

/** Returns the plain moves, and then the rare ones. */
function movesIn(twins: Twins, random: SeededRandom): (() => unknown)[][] {
  const table = twins.draft;
  // The names of these queues sort the other way round than their prefixes.
  const queue = random.pick(['q', 'q', 'q-2']);
  const group = table.groups.named(queue) as Group;
  const anyKey = (): string => `${random.pick(['', '', 'j', 'long-', 'ü', '\u{1f600}'])}${random.int(25)}`;
  const some = <T>(all: readonly T[], chance = 0.5): T[] => all.filter(() => random.chance(chance));
  const rows = Array.from(table.streams.within(rangeBelow(`jobs/${queue}/`)), ({ row }) => row);
  const { name, id, tail, count } = rows.length > 0 ? random.pick(rows) : { name: 'none', id: 0, tail: 0, count: 0 };
  const [lease] = some(leasesOf(group));
  const settle = (fields: object) =>
    lease && twins.decide(step({ group: group.row.id, receipt: receiptOf(lease), ...fields } as StreamRequest));
  const control = (action: 'pause' | 'resume' | 'retry', stream: string) =>
    twins.decide(step({ kind: 'control', group: group.row.id, action, stream }));
  const cancelling = { kind: 'actOnJobs', action: 'cancel', state: null, upTo: 0, letters: [], cursor: null } as const;
  const onlooker = table.groups.named('onlooker');
  const plain = [
    () => twins.add(queue, Array.from({ length: 1 + random.int(8) }, anyKey)),
    () => Array.from({ length: 1 + random.int(5) }, () => twins.claim(group)),
    () => twins.complete(group, some(leasesOf(group), 0.8).reverse()),
    () => twins.decide(step({ ...cancelling, group: group.row.id, jobs: some(rows, 0.1).map(({ id }) => id) }, 'call')),
    () => {
      for (const row of some(rows.filter(({ finish }) => finish)))
        if (table.get(row.id) && !row.isDeleted) twins.log(deletionOf(table, row, twins.now));
    },
  ];
  const rare = [
    () => twins.add(queue, [anyKey()], { tenant: 'acme' }),
    () => twins.claim(group, false),
    () => settle({ kind: 'renew' }),
    () => settle({ kind: 'ack', keepsPlace: true }),
    () => settle({ kind: 'fail', error: 'no', isPermanent: false }),
    () => control('retry', name),
    () => control(random.pick(['pause', 'resume']), table.get(lease?.stream ?? id)?.name ?? name),
    () => twins.decide(remove(name)),
    () => twins.decide(step({ kind: 'truncate', name, id, cut: { offset: tail, count } })),
    () => twins.decide(change(name, false)),
    () => twins.decide(create(`forks/${random.int(3)}`, forkOf(name))),
    () => twins.decide(step(keptAppend(name), 'more')),
    () => twins.decide(step(keptAppend(name, { timers: [{ name: 't', value: '1', ms: 5, isDelay: true }] }))),
    () => twins.decide(step(keptAppend(name, { producer: { id: 'p', epoch: 0, sequence: 0 } }))),
    () => twins.decide(step(keptAppend(name.replace(/(?<=^jobs\/.*?\/)/, 'progress/'), { finish: noCleanup }), 1)),
    () => twins.declare(queue, random.pick([null, 5])),
    () => {
      const limit = group.row.limits ? noLimits.limit : { ...noLimits.limit, concurrency: 3 };
      twins.decide(step({ ...putGroup(queue, `jobs/${queue}/*`).head, limit } as StreamRequest));
    },
    () => {
      if (onlooker) return twins.decide(step({ kind: 'deleteGroup', group: onlooker.row.id }));
      twins.decide(putGroup('onlooker', random.pick(['jobs/*', `jobs/${queue}/*`, name]), {}, random.chance(0.5)));
    },
    () => onlooker && twins.claim(onlooker),
    () => {
      twins.commit();
      for (const { groups } of [twins.table, twins.withSlots, twins.draft, twins.draftWithSlots])
        groups.named('onlooker')?.sweep();
    },
    () => {
      for (const checkpoint = new Checkpoint(table, 500); !checkpoint.isComplete;) twins.log(checkpoint.nextPart());
    },
  ];
  return [plain, rare];
}

const Slots = suite('slots');

Slots(
  'read like rows, are delivered in the same order and lead to the same decisions, whatever happens to them',
  () => {
    const kinds = new Set<string>();
    let slots = 0;
    for (let seed = 1; seed <= byDepth({ quick: 3, ci: 6, full: 400 }); seed++) {
      const random = new SeededRandom(`slots ${seed}`);
      const twins = new Twins(random.pick([1, 4, 16]), random.pick([3, 1_000]));
      for (const name of ['q', 'q-2']) twins.declare(name);
      twins.commit();
      const share = random.pick([0.1, 0.4]);
      let held = { snapshot: twins.withSlots.snapshot(), listings: listingsOf(twins.table) };
      for (let move = 1; move <= 150; move++) {
        twins.now += random.int(2);
        const [plain, rare] = movesIn(twins, random) as [(() => unknown)[], (() => unknown)[]];
        random.pick(random.chance(share) ? rare : plain)();
        twins.commit(random.int(3));
        const { table, withSlots, draft, draftWithSlots, now } = twins;
        const where = `seed ${seed}, move ${move}`;
        if (random.chance(0.3)) assert.equal(asJson(draftedIn(draftWithSlots)), asJson(draftedIn(draft)), where);
        if (move % 5 > 0) continue;
        twins.commit();
        assert.equal(progressOf(withSlots, now), progressOf(table, now), where);
        if (move % 15 === 0) {
          assert.equal(asJson(listingsOf(held.snapshot)), asJson(held.listings), where);
          held.snapshot.release();
          assert.equal(differencesOf(reloaded(withSlots), table), [], where);
        }
        assert.equal([differencesOf(withSlots, table), miscountsOf(withSlots)], [[], []], where);
        if (move % 15 === 0) held = { snapshot: withSlots.snapshot(), listings: listingsOf(table) };
        slots += slotCountOf(withSlots);
      }
      for (const kind of twins.kinds) kinds.add(kind);
    }
    assert.ok(slots > 500, `only ${slots} slots were compared`);
    for (const kind of ['addSlots', 'leaseSlots', 'endSlots', 'dropSlots']) assert.ok(kinds.has(kind), kind);
  },
);

Slots('hold a plain job for all its life, also through a checkpoint and an image', () => {
  const twins = new Twins(16);
  twins.declare('q');
  const keys = Array.from({ length: 300 }, (_, i) => `${(i * 7) % 300}`);
  const group = twins.draft.groups.named('q') as Group;
  twins.add('q', keys);
  for (let i = 0; i < 200; i++) twins.claim(group);
  twins.complete(group, leasesOf(group).slice(50));
  for (const checkpoint = new Checkpoint(twins.draft); !checkpoint.isComplete;) twins.log(checkpoint.nextPart());
  twins.commit();
  const loaded = reloaded(twins.withSlots);
  assert.equal([slotCountOf(twins.withSlots), slotCountOf(loaded), differencesOf(loaded, twins.table)], [300, 300, []]);
  const estimate = loaded.checkpointBytes / twins.table.checkpointBytes;
  assert.ok(estimate >= 1 && estimate < 2, `the size of a checkpoint is estimated as ${estimate} times the true one`);
});

Slots('become rows if their jobs end more than 2³² Lamport times after they were added', () => {
  for (const [distance, slots] of [
    [2 ** 32 - 100, 2],
    [2 ** 32, 0],
  ] as const) {
    const twins = new Twins(16);
    twins.declare('q');
    const group = twins.draft.groups.named('q') as Group;
    twins.add('q', ['a', 'b']);
    twins.leap(distance);
    for (const _ of 'ab') twins.claim(group);
    twins.complete(group, leasesOf(group));
    twins.commit();
    assert.equal([slotCountOf(twins.withSlots), differencesOf(twins.withSlots, twins.table)], [slots, []]);
  }
});

Slots('leave nothing of a deleted job in an image (R78)', () => {
  const twins = new Twins(16);
  twins.declare('q');
  twins.add('q', ['kept', 'erased', 'other']);
  twins.decide(remove('jobs/q/erased'));
  twins.commit();
  const image = Buffer.concat([...encodeImage(twins.withSlots.image().image, 200)]);
  assert.equal([image.includes('kept'), image.includes('erased')], [true, false]);
});

Slots('have an image whose bytes change only together with the number of its layout', () => {
  const twins = new Twins(16);
  twins.declare('q');
  const group = twins.draft.groups.named('q') as Group;
  twins.add('q', ['c', 'a', 'b']);
  for (const _ of 'ca') twins.claim(group);
  twins.complete(group, leasesOf(group).slice(1));
  twins.commit();
  const image = Buffer.concat([...encodeImage(twins.withSlots.image().image, 200)]);
  assert.equal([imageLayout, crc32(image)], [6, 3_302_759_537]);
});

Slots('hash a key and its bytes alike, and differently for each seed', () => {
  const hashes = [0, 1, 2 ** 32 - 1].map((seed) => hashOfKey('job-1', seed));
  assert.equal(
    [0, 1, 2 ** 32 - 1].map((seed) => hashOfBytes(Buffer.from('a job-1 b'), 2, 7, seed)),
    hashes,
  );
  assert.is(new Set(hashes).size, 3);
});

Slots('have shorthand that is malformed unless its tags agree with its head', () => {
  const twins = new Twins(16);
  twins.declare('q');
  const jobs = ['a', 'b'].map((key) => ({ name: `jobs/q/${key}`, routing: null }));
  const { steps } = decideWithJobs(twins.draft, [step({ kind: 'addJobs', jobs }, 1, 2)], twins.moment, streamLimits);
  const [, , head, first, tag, second] = operationCodec.encode(fold(steps, twins.moment.at)) as Buffer[] as [
    Buffer,
    Buffer,
    Buffer,
    Buffer,
    Buffer,
    Buffer,
  ];
  assert.is.not(operationCodec.decode([head, first, tag, second]), 'malformed');
  for (const wrong of [Buffer.alloc(0), Buffer.concat([tag, Buffer.of(0)]), Buffer.from(tag).fill(1, tag.length - 1)])
    assert.is(operationCodec.decode([head, first, wrong, second]), 'malformed');
});

Slots.run();
