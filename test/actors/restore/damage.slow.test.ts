/** Verifies and restores archives with corrupt, truncated, missing and foreign objects. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lastIdAt } from '../../../actors/restore/points.ts';
import {
  type Boundary,
  boundaryAfter,
  decodeBlock,
  decodeHead,
  type Head,
  ObjectBuilder,
} from '../../../database/reading/archiveObject.ts';
import { nameOfDelta } from '../../../protocol/archive/names.ts';
import { type Batch, encodeBatch } from '../../../protocol/formats/batch.ts';
import { slow } from '../../support/seeds.ts';
import { append } from '../../support/streamWorld.ts';
import { adviceOf, anArchive, failed, Site, succeeded } from './world.ts';

const { site: lost } = anArchive();
const { objects } = lost;
const [timeline = ''] = lost.timelines();
const chunks = lost.cluster.bucket.names('/chunks/');
const deltas = lost.cluster.bucket.names('/deltas/');

const headOf = (name: string, from = objects): Head => decodeHead(from.get(name)!) as Head;
function batchesOf(name: string): Batch[] {
  const head = headOf(name);
  const contents = head.blocks.map(({ offset, bytes }) => objects.get(name)!.subarray(offset, offset + bytes));
  return contents.flatMap((bytes, at) => decodeBlock(head, at, bytes) as Batch[]);
}
function addDelta(site: Site, before: Boundary, batches: readonly Batch[]): string {
  const delta = new ObjectBuilder('delta', before, 2048);
  for (const batch of batches) delta.add(batch);
  const name = nameOfDelta({ timeline, firstIndex: before.index + 1, lastIndex: delta.end.index });
  site.objects.set(name, Buffer.concat(delta.finish()));
  return name;
}

const harms: Readonly<Record<string, (site: Site, name: string) => void>> = {
  head: (site, name) => site.flip(name, 20),
  block: (site, name) => site.flip(name, headOf(name).indexOffset - 1),
  truncated: (site, name) => site.objects.set(name, objects.get(name)!.subarray(0, headOf(name).indexOffset - 1)),
  empty: (site, name) => site.objects.set(name, Buffer.alloc(0)),
  misplaced: (site, name) => site.objects.set(name, objects.get(chunks[0]!)!),
  missing: (site, name) => site.objects.delete(name),
};

const Damage = suite('a damaged archive');

Damage('is told from an intact one', () => {
  const { earliest, end, chunks: count, earlier, foreign } = succeeded(new Site(objects).verify());
  assert.equal([earliest.nextId, lastIdAt(end), count, earlier, foreign], [1, 1205, chunks.length, [], []]);
  assert.ok(chunks.length > 6 && deltas.length > 3);
});

slow(Damage)('fails with the name of the bad object, and with a point that can be restored', () => {
  const all = [...chunks, ...deltas];
  for (const name of [chunks.at(-3)!, chunks.at(-1)!, deltas[0]!, deltas.at(-2)!, deltas.at(-1)!])
    for (const [how, harm] of Object.entries(harms)) {
      const named = how === 'missing' ? all[all.indexOf(name) + 1] : name;
      if (!named) continue; // Nothing shows that the newest object ever existed.
      const site = new Site(objects);
      harm(site, name);
      failed(site.verify(), named);
      const advice = adviceOf(failed(site.restore(), named));
      assert.not.ok(site.cluster.disk(1).has('identity'));
      const { last } = succeeded(site.restore(advice));
      const { before, end } = headOf(name);
      assert.ok(last.nextId >= before.nextId && last.index < end.index, `${how} ${name}`);
    }
});

Damage('in a log of streams alone gets a time as its advice', () => {
  const streams = new Site().begin();
  for (let i = 0; i < 100; i++) streams.toStreams(append('a', { ifMissing: { keep: false } }, 'x'.repeat(400)));
  streams.run(1000);
  const site = new Site(streams.objects);
  const name = site.cluster.bucket.names('/chunks/')[3]!;
  site.flip(name, 20);
  const advice = adviceOf(failed(site.restore(), name));
  assert.ok('seconds' in advice);
  assert.ok(succeeded(site.restore(advice)).last.index > headOf(name, streams.objects).before.index - 10);
});

Damage('still restores if only trimmed history or a stream index is bad', () => {
  const harmless: readonly [(site: Site) => void, string][] = [
    [(site) => site.flip(chunks[0]!, 20), chunks[0]!],
    [(site) => site.objects.delete(chunks[0]!), `before ${chunks[1]} is missing`],
    [(site) => site.objects.delete(chunks[1]!), `before ${chunks[2]} is missing`],
    [(site) => site.flip(chunks.at(-2)!, -1), 'its stream index'],
    [(site) => site.flip(chunks.at(-2)!, headOf(chunks.at(-2)!).indexOffset + 13), 'its stream index'],
  ];
  for (const [harm, words] of harmless) {
    const site = new Site(objects);
    harm(site);
    failed(site.verify(), words);
    assert.is(lastIdAt(succeeded(site.restore()).last), 1205);
  }
});

Damage('is not assumed when deltas overlap, begin inside a chunk, or come from a clone', () => {
  const site = new Site(objects);
  const [first, second] = deltas as [string, string];
  site.objects.delete(first);
  addDelta(site, headOf(chunks.at(-1)!).before, [chunks.at(-1)!, first].flatMap(batchesOf));
  addDelta(site, headOf(second).before, deltas.slice(1, 3).flatMap(batchesOf));
  site.objects.delete(deltas[2]!);
  // The clone has another batch at the end of the chunks, and gets further than we do.
  let before = { ...headOf(first).before, crc: 1 };
  const foreign = [1, 2].map(() => {
    const { epoch, index, lamport, nextId: firstId } = before;
    const header = { epoch, type: 'barrier', firstId, count: 1 } as const;
    const batches = Array.from({ length: 500 }, (_, i) =>
      encodeBatch({ ...header, baseIndex: index + 1 + i, baseLamport: lamport + 1 + i }, []),
    );
    const name = addDelta(site, before, batches);
    before = batches.reduce(boundaryAfter, before);
    return name;
  });
  assert.equal(succeeded(site.verify()).foreign, foreign);
  succeeded(site.restore());
  assert.equal(site.begin().cluster.messages(1), lost.cluster.messages(1));
});

Damage('is not assumed when a chunk replaces the deltas after they were listed', () => {
  const site = new Site(objects);
  const last = chunks.at(-1)!;
  const { before } = headOf(last);
  const vanishing = addDelta(site, before, batchesOf(last));
  site.objects.delete(last);
  const get = site.objects.get.bind(site.objects);
  site.objects.get = (name) => {
    if (name === vanishing) site.objects.set(last, objects.get(last)!).delete(name);
    return get(name);
  };
  assert.is(lastIdAt(succeeded(site.restore()).last), 1205);
  assert.not.ok(site.objects.has(vanishing));
});

Damage('is not assumed when expired chunks are gone, except for a stray one', () => {
  const aged = new Site().begin();
  aged.fill(1, 60);
  aged.trim(1);
  aged.fill(1, 30);
  const [stray = '', second = ''] = aged.cluster.bucket.names('/chunks/');
  const bytes = aged.objects.get(stray)!;
  aged.order(1, { archive: { seconds: 10 } });
  aged.until('chunks expire', () => !aged.objects.has(second));
  for (const strays of [[], [[stray, bytes] as const]]) {
    const site = new Site(new Map([...aged.objects, ...strays]));
    succeeded(site.verify());
    succeeded(site.restore());
  }
});

Damage('is not assumed during an outage', () => {
  const site = new Site(objects);
  const get = site.objects.get.bind(site.objects);
  site.objects.get = (name) => {
    site.cluster.bucket.faults.isDown = name === deltas[0];
    return get(name);
  };
  assert.is(failed(site.restore({ id: 1204 }), '503').kind, 'unavailable');
});

Damage.run();
