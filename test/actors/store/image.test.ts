/** A node starts from the image of its stream table only if the log confirms it, and the table is the same either way (R79). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { imageHeaderBytes, isImageName, type Owner } from '../../../actors/store/image/imageFile.ts';
import { ImageKeeper, isImageDue } from '../../../actors/store/image/imageKeeper.ts';
import { recoverNode, type StartOutcome } from '../../../actors/store/startup.ts';
import { streamSizes } from '../../../database/schema/limits.ts';
import { CommittedStreams } from '../../../database/table/committed.ts';
import { KeyPolicy } from '../../../protocol/dedup/keyPolicy.ts';
import { start as nothing } from '../../../protocol/epoch.ts';
import { type Batch, encodeCompactedBatch } from '../../../protocol/formats/batch.ts';
import { noFailpoints } from '../../support/actorWorld.ts';
import { aDiskWorld, call, smallSegments, writeGroup } from '../../support/logWorld.ts';
import { contentsOf, create, StreamWorld } from '../../support/streamWorld.ts';
import { newestBatchOf } from './streamBatches.ts';

const Image = suite("the image of a node's stream table");

const { segmentBytes } = smallSegments;
const sizes = { ...streamSizes, partBytes: 200, imageGapBytes: 1 };

/** A node's disk, its log, and the keeper of its images. */
class Node {
  readonly world = aDiskWorld();
  readonly streams = new StreamWorld();
  readonly batches: Batch[] = [];
  lines: string[] = [];
  started = this.start();
  keeper = this.#keeper();

  constructor() {
    const { queue } = this.started;
    const { nodeId, incarnation } = queue.identity;
    queue.identity = { ...queue.identity, clusterId: 'ours', roster: new Map([[nodeId, incarnation]]) };
    call(this.world.clock, (done) => queue.identityFile.save(queue.identity, done));
  }

  start(): StartOutcome & { readonly kind: 'recovered' } {
    const { clock, platter, random } = this.world;
    this.lines = [];
    const log = { write: (_: string, event: string, words: string) => void this.lines.push(`${event}: ${words}`) };
    const outside = { disk: platter.restart(), random, log, failpoints: noFailpoints, memory: false };
    const keyMemory = { volumes: 1, marks: 1, lastMs: 1 };
    const input = { nodeId: 1, voters: [1], ...outside, segmentBytes, tailBytes: 0, keyMemory, streamSizes: sizes };
    const outcome = call<StartOutcome>(clock, (done) => recoverNode(input, done));
    if (outcome.kind === 'failed') throw new Error(outcome.reason);
    return outcome;
  }
  #keeper(): ImageKeeper {
    const { clock, platter } = this.world;
    const log = { write: () => {} };
    return new ImageKeeper({ disk: platter.disk, clock, log, segmentBytes, sizes, stored: this.started.image });
  }

  get images(): string[] {
    return this.world.platter.names.filter(isImageName);
  }

  /** Creates streams, each in a batch. The disk learns that they are committed unless `isMarked` is false. */
  write(count: number, isMarked = true): void {
    for (let i = 0; i < count; i++) {
      this.streams.write(create(`s/${this.batches.length}`, {}, 'x'.repeat(1000)));
      const batch = newestBatchOf(this.streams);
      const previous = this.batches.at(-1)?.end ?? nothing;
      this.batches.push(batch);
      const commit = isMarked ? batch.endIndex : previous.index;
      writeGroup(this.world.clock, this.started.queue.segments, [{ previous, batch }], commit);
      this.started.recovered.streams.commit(batch);
    }
  }
  /** Appends an empty compacted batch, as a follower does that has missed a deletion. */
  receiveCompacted(isMarked: boolean): Batch {
    const { end: previous, endLamport } = this.batches.at(-1)!;
    const header = {
      epoch: previous.epoch,
      baseIndex: previous.index + 1,
      baseLamport: endLamport + 1,
      firstId: 1,
      count: 5,
    };
    const facts = {
      endLamport: endLamport + 5,
      asOf: 1000,
      firstTime: 0,
      lastTime: 0,
      keyFloors: new KeyPolicy().floors,
    };
    const batch = encodeCompactedBatch(header, facts);
    writeGroup(
      this.world.clock,
      this.started.queue.segments,
      [{ previous, batch }],
      isMarked ? batch.endIndex : previous.index,
    );
    return batch;
  }
  report({ start = 1, horizon = 0, isComplete = true, ms = 5000, ...owner }: Partial<Owner & Report> = {}): void {
    const { incarnation, boot } = this.started.queue.identity;
    const report = { streams: this.started.recovered.streams, isComplete, start, horizon };
    this.keeper.report(report, { clusterId: 'ours', incarnation, boot, ...owner });
    this.world.clock.advance(ms);
  }

  /** Starts again, and checks that the table is that of the committed log. Returns the number of batches that were replayed. */
  restart(): number {
    this.started = this.start();
    this.keeper = this.#keeper();
    const { streams, log } = this.started.recovered;
    const expected = new CommittedStreams();
    for (const batch of this.batches) if (batch.endIndex <= log.commit) expected.commit(batch);
    assert.equal(contentsOf(streams.table), contentsOf(expected.table));
    return Math.round(streams.bytesSinceImage / this.batches[0]!.bytes.length);
  }
}
type Report = { start: number; horizon: number; isComplete: boolean; ms: number };

function aNodeWithImage(): Node {
  const node = new Node();
  node.write(20);
  node.report();
  node.write(3);
  return node;
}

Image('is loaded at every start, which replays only the batches after it', () => {
  const node = aNodeWithImage();
  assert.equal([node.restart(), node.restart()], [3, 3]);
  const [first] = node.images;
  node.report();
  assert.equal([node.images.length, node.images.includes(first!), node.restart()], [1, false, 0]);
});

Image('survives a power cut at any moment while the next one is written', () => {
  const replays = new Set<number>();
  for (let ms = 0; ms < 40; ms += 2) {
    const node = aNodeWithImage();
    node.report({ ms });
    node.world.platter.crash('power');
    replays.add(node.restart());
    assert.is(node.images.length, 1);
  }
  assert.equal([...replays].sort(), [0, 3]);
});

Image('is dropped if a bit of it has flipped', () => {
  const node = aNodeWithImage();
  const { platter } = node.world;
  const bytes = platter.content(node.images[0]!).length;
  for (const at of [3, 5, 11, 20, imageHeaderBytes, imageHeaderBytes + 5, (imageHeaderBytes + bytes) >> 1, bytes - 1]) {
    platter.flip(node.images[0]!, at);
    assert.equal([node.restart(), node.images], [23, []], `byte ${at}`);
    node.report();
  }
});

const doubts: Record<string, readonly [why: string, cause: (node: Node) => void]> = {
  'is of another cluster': ['another log', (node) => node.report({ clusterId: 'theirs' })],
  'is of another disk': ['another log', (node) => node.report({ incarnation: '0123456789abcdef' })],
  'was passed over by an older release': [
    'another process',
    (node) => {
      node.report();
      const { identityFile, identity } = node.started.queue;
      call(node.world.clock, (done) => identityFile.save({ ...identity, boot: identity.boot + 1 }, done));
    },
  ],
  'names a batch that differs from the log': [
    'has not committed',
    (node) => {
      const { streams } = node.started.recovered;
      streams.lastBatch = { ...streams.lastBatch!, crc: 1 };
      node.report();
    },
  ],
  'is ahead of the commit on disk': [
    'has not committed',
    (node) => {
      node.write(1, false);
      node.report();
    },
  ],
  'belongs to a damaged log': [
    'the log is damaged',
    (node) => {
      node.report();
      node.world.platter.flip('segment-0000000001', 5000);
    },
  ],
};
for (const [what, [why, cause]] of Object.entries(doubts))
  Image(`is dropped if it ${what}`, () => {
    const node = new Node();
    node.write(20);
    cause(node);
    assert.is(node.images.length, 1);
    node.restart();
    assert.match(node.lines[0]!, new RegExp(`^image_dropped: .*${why}`));
    assert.equal(node.images, []);
  });

Image("is deleted when the log's start passes it, even while it is being written (R78)", () => {
  const node = aNodeWithImage();
  node.report({ start: 40, isComplete: false });
  assert.is(node.images.length, 1);
  node.report({ start: 41, ms: 5 });
  node.report({ start: 47 });
  assert.equal(node.images, []);
});

Image('is deleted when the horizon passes it, or when the table is discarded (R134)', () => {
  const passed = aNodeWithImage();
  passed.report({ horizon: 41, isComplete: false });
  const discarded = aNodeWithImage();
  const streams = discarded.started.recovered.streams.after(discarded.receiveCompacted(true));
  discarded.keeper.report({ streams, isComplete: false, start: 1, horizon: 0 }, null);
  discarded.world.clock.advance(1000);
  assert.equal([passed.images, discarded.images], [[], []]);
});

Image('is dropped with its table by a start that finds a later compacted batch, committed or not (R134, R135)', () => {
  for (const isMarked of [true, false]) {
    const node = aNodeWithImage();
    const { endIndex, asOf } = node.receiveCompacted(isMarked);
    const { table, knownFrom, completeAt } = node.start().recovered.streams;
    assert.equal([table.size, knownFrom, completeAt, node.images], [0, endIndex + 1, asOf, []]);
  }
});

Image('is not written of an incomplete table, and leaves the disk to the log', () => {
  const node = aNodeWithImage();
  node.keeper.noteSpace(4 * segmentBytes, 0);
  assert.is(node.images.length, 1);
  node.keeper.noteSpace(4 * segmentBytes - 1, 0);
  node.report({ isComplete: false });
  node.world.platter.faults.freeBytes = 8 * segmentBytes;
  node.report();
  assert.equal(node.images, []);
});

Image('is due after more writes if the table is large, and after fewer if the node is quiet', () => {
  const mebibyte = 2 ** 20;
  const isDue = (rows: number, mebibytes: number, growth: number): boolean => {
    const streams = new CommittedStreams();
    streams.table.size = rows;
    streams.bytesSinceImage = mebibytes * mebibyte;
    return isImageDue(streams, growth, streamSizes.imageGapBytes);
  };
  assert.equal([isDue(10, 31, mebibyte), isDue(10, 32, mebibyte), isDue(5e6, 150, mebibyte)], [false, true, false]);
  assert.equal([isDue(10, 3, 0), isDue(10, 4, 0), isDue(5e6, 19, 0), isDue(5e6, 20, 0)], [false, true, false, true]);
});

Image.run();
