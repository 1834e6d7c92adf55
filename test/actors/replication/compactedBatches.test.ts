/** A pipeline that receives or sends compacted batches (R134 to R137). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Compaction } from '../../../database/compaction/compaction.ts';
import { operationCodec } from '../../../database/schema/operations.ts';
import { Checkpoint } from '../../../database/table/checkpoint.ts';
import { KeyPolicy } from '../../../protocol/dedup/keyPolicy.ts';
import type { Epoch, Index } from '../../../protocol/epoch.ts';
import { type Batch, encodeBatch } from '../../../protocol/formats/batch.ts';
import { newestFormat } from '../../../protocol/formats/logFormats.ts';
import { encodeWrite, streamsMark } from '../../../protocol/formats/write.ts';
import { Configuration, type ConfigurationFields, formedWith } from '../../../protocol/membership/configuration.ts';
import { aBatch, aLogOf, at, aWrite, e } from '../../support/actorWorld.ts';
import { rosterOf } from '../../support/electorate.ts';
import { anElected, e1, e2, PipelineWorld, submit } from '../../support/pipelineWorld.ts';
import { create, remove, StreamWorld } from '../../support/streamWorld.ts';

const Compacted = suite('pipeline, with compacted batches');

const later = e(4, 1);
const streams = new StreamWorld();
/** The log as its leader wrote it, in `e2`. The first batch is an entry of `e1`. */
const originals = aLogOf([e1, 0]);

function nextHeader(count: number) {
  const { endIndex, endLamport } = originals.at(-1)!;
  return { epoch: e2, baseIndex: endIndex + 1, baseLamport: endLamport + 1, firstId: 1, count };
}
function logged(write: () => unknown): Batch {
  write();
  const contents = operationCodec.encode(streams.log.at(-1)!.steps);
  const tag = { origin: 2, boot: 1, n: streams.log.length };
  const bytes = encodeWrite({ tag, stream: streamsMark, seen: 0, physicalSeconds: 1, contents });
  const count = contents.length;
  originals.push(encodeBatch({ ...nextHeader(count), type: 'streams' }, [{ bytes, tag, count }], null, newestFormat));
  return originals.at(-1)!;
}
function configured(fields: Partial<ConfigurationFields>): Batch {
  const configuration = new Configuration({ ...formedWith(rosterOf([1, 2, 3])), format: newestFormat, ...fields });
  originals.push(encodeBatch({ ...nextHeader(1), type: 'config' }, [], configuration));
  return originals.at(-1)!;
}
/** The stream world counts its own Lamport times, so it must skip the entries that it does not write. */
const skipEntry = (): void => streams.own({ kind: 'touch', id: 0, usedAt: 0 });

skipEntry();
const barrier = originals[0]!;
const creation = logged(() => streams.write(create('deleted', {}, 'dead')));
const survivor = logged(() => streams.write(create('survivor', {}, 'live')));
const deletion = logged(() => streams.write(remove('deleted')));
const brief = logged(() => streams.write(create('brief', {}, 'dead')));
const checkpoint = logged(() => streams.own(new Checkpoint(streams.table, 1e6).nextPart()));
const completion = configured({ tableFrom: checkpoint.baseIndex });
skipEntry();
const lateDeletion = logged(() => streams.write(remove('brief')));

function compacted(...batches: Batch[]): Batch {
  const compaction = new Compaction(1e6);
  const judge = { table: streams.table, asOf: lateDeletion.endIndex, namedParts: null, keys: new KeyPolicy() };
  const [only, ...more] = [...batches.flatMap((batch) => compaction.add(batch, judge)), ...compaction.finish()];
  assert.equal([only?.type, more], ['compacted', []]);
  return only!;
}
const whole = (): Batch => compacted(creation, survivor, deletion, brief);
const before = ({ baseIndex }: Batch) => at(baseIndex === 2 ? e1 : e2, baseIndex - 1);
const ranges = (world: PipelineWorld): Index[][] => world.written.map(({ batch }) => [batch.baseIndex, batch.endIndex]);

/** Node 3, which has followed `e2` through these batches and committed them. */
function aFollower(...batches: Batch[]): PipelineWorld {
  const world = new PipelineWorld({ self: 3, batches: [barrier], commit: 1 });
  world.connect(1);
  world.connect(2);
  world.follow(e2);
  for (const batch of batches) receive(world, batch);
  world.forget();
  return world;
}
function receive(world: PipelineWorld, batch: Batch, commit = batch.endIndex, epoch: Epoch = e2): void {
  world.append(epoch, before(batch), batch, { commit });
  world.persist();
}

Compacted('a follower keeps what it has of an overlapping batch, and stores the rest', () => {
  const world = aFollower(creation);
  receive(world, survivor, creation.endIndex);
  world.forget();
  receive(world, whole());
  assert.equal(ranges(world), [[deletion.baseIndex, brief.endIndex]]);
  assert.equal([world.ear.framesOf('ack').at(-1)?.match, world.log.commit], [brief.endIndex, brief.endIndex]);
});

Compacted('it replaces an uncommitted tail of an earlier epoch from the start of the batch', () => {
  const world = new PipelineWorld({ self: 3, batches: aLogOf([e1, 0], [e1, 0], [e1, 0]), commit: 1 });
  world.connect(2);
  world.follow(e2);
  receive(world, whole());
  assert.equal(ranges(world), [[creation.baseIndex, brief.endIndex]]);
});

Compacted('it replaces an uncommitted tail of a later epoch from where the logs differ', () => {
  const world = aFollower(creation);
  const deposed = e(3, 2);
  world.follow(deposed);
  world.append(deposed, creation.end, aBatch(creation, deposed, 'barrier'));
  world.follow(later);
  world.forget();
  receive(world, whole(), brief.endIndex, later);
  assert.equal(ranges(world), [[survivor.baseIndex, brief.endIndex]]);
  assert.equal(world.log.last, brief.end);
});

Compacted('under a leader that has the originals, it acknowledges each, but commits only the whole batch', () => {
  const world = aFollower();
  receive(world, whole(), 1);
  world.follow(later);
  world.forget();
  const commits = [creation, survivor, deletion, brief].map((batch) => {
    receive(world, batch, batch.endIndex, later);
    return world.log.commit;
  });
  assert.equal([commits, ranges(world)], [[1, 1, 1, brief.endIndex], []]);
  assert.is(world.ear.framesOf('ack', 1).length, 4);
});

Compacted('under a leader with other boundaries, it stores only what its own compacted batch lacks', () => {
  const world = aFollower(compacted(creation, survivor));
  world.follow(later);
  receive(world, compacted(survivor, deletion, brief), brief.endIndex, later);
  assert.equal(ranges(world), [[deletion.baseIndex, brief.endIndex]]);
});

Compacted('an adopting candidate keeps what it has too, and asks for what follows the batch', () => {
  const world = aFollower(creation);
  world.halt(e(4, 3));
  world.receive({ type: 'office.adopting', epoch: e(4, 3), donor: 1, target: lateDeletion.end });
  const frame = { kind: 'data', epoch: e(4, 3), after: barrier.end, more: false, batch: whole() } as const;
  world.receive({ type: 'data.received', peer: 1, connection: 1, frame });
  assert.equal(ranges(world), [[survivor.baseIndex, brief.endIndex]]);
  assert.equal(world.ear.framesOf('fetch', 1).at(-1)?.after, brief.end);
});

Compacted('the table is discarded, and is complete only after a later checkpoint and the batch’s asOf', () => {
  const world = aFollower(creation);
  const { applier } = world.pipeline.core;
  const steps = [whole(), checkpoint, completion, lateDeletion].map((batch) => {
    receive(world, batch);
    return [applier.hasAllStreams, world.ear.named('sessions', 'commit.advanced').at(-1)?.hasNewTable ?? false];
  });
  assert.equal(steps, [...Array(3).fill([false, false]), [true, true]]);
  assert.equal(
    ['deleted', 'survivor', 'brief'].filter((name) => applier.table.named(name)),
    ['survivor'],
  );
  assert.equal(
    world.ear.named('writer', 'table.reported').map(({ isComplete }) => isComplete),
    [false],
  );
});

Compacted('the ingress hears once that it may have missed its writes up to the asOf', () => {
  const world = aFollower();
  for (const batch of [compacted(creation, survivor), compacted(deletion, brief)]) receive(world, batch);
  assert.is(world.ear.named('ingress', 'streamWrites.missed').length, 1);
});

Compacted('a new leader with an uncommitted one takes no write until its barrier has completed its table', () => {
  const batches = [barrier, whole(), checkpoint, completion, lateDeletion];
  const world = anElected({ batches, commit: 1 }, later);
  world.log.configurations.append(completion);
  submit(world, aWrite({ key: 'perhaps known' }), later);
  world.persist();
  const end = lateDeletion.endIndex + 1;
  assert.is(world.log.last.index, end);
  world.ack(2, later, end);
  assert.equal([world.pipeline.core.applier.hasAllStreams, world.log.last.index], [true, end + 1]);
});

Compacted('a leader whose log starts inside one replaces a follower’s log from that start', () => {
  const start = { index: deletion.baseIndex, firstId: 1 };
  const trim = configured({ tableFrom: checkpoint.baseIndex, start });
  const batches = [barrier, whole(), checkpoint, completion, lateDeletion, trim];
  const world = anElected({ batches, commit: trim.endIndex }, later);
  world.log.configurations.append(trim);
  world.log.beginAt(barrier.end, 1);
  world.forget();
  const frame = { kind: 'reject', epoch: later, hint: at(0, 0) } as const;
  world.receive({ type: 'reject.received', peer: 2, connection: 1, frame });
  const [{ previous, batch, begins } = {}] = world.ear.framesOf('append', 2);
  assert.equal(
    [previous, batch?.baseIndex, batch?.endIndex, begins],
    [survivor.end, start.index, brief.endIndex, true],
  );
});

Compacted.run();
