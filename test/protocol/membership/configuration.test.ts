import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { decodeBatch, encodeBatch } from '../../../protocol/formats/batch.ts';
import {
  Configuration,
  decodeConfiguration,
  emptyConfiguration,
  encodeConfiguration,
  formedWith,
  type Voter,
} from '../../../protocol/membership/configuration.ts';
import { Configurations } from '../../../protocol/membership/configurations.ts';
import { e } from '../../support/actorWorld.ts';

const voter = (id: number, sets: 'both' | 'now' | 'before' = 'both', disk = `disk ${id}`): Voter => ({
  id,
  disk,
  address: `10.0.0.${id}:7000`,
  isNow: sets !== 'before',
  isBefore: sets !== 'now',
});
const aConfiguration = (...voters: readonly Voter[]): Configuration =>
  new Configuration({ format: 2, revision: 7, voters });
/** 3 is replaced by 4. */
const exchange = aConfiguration(voter(1), voter(2), voter(3, 'before'), voter(4, 'now'));

const entry = (index: number, configuration: Configuration | null): Batch =>
  encodeBatch(
    { epoch: e(1, 1), type: 'config', baseIndex: index, baseLamport: index, firstId: 1, count: 1 },
    [],
    configuration,
  );

const Counting = suite('counting a majority (R27)');

Counting('a decision needs a majority of the voters, and other nodes do not count', () => {
  const three = aConfiguration(voter(1), voter(2), voter(3));
  assert.ok(three.decides(({ id }) => id > 1));
  assert.not.ok(three.decides(({ id }) => id > 2));
  const values = [0, 50, 10, 70, 900];
  assert.is(
    three.reached(({ id }) => values[id] ?? 0),
    50,
  );
  assert.is(
    emptyConfiguration.reached(() => 5),
    0,
  );
});

Counting('during joint consensus, a decision needs a majority of both sets', () => {
  assert.not.ok(exchange.isSettled);
  const having =
    (...ids: readonly number[]) =>
    ({ id }: Voter) =>
      ids.includes(id);
  assert.ok(exchange.decides(having(1, 2)));
  assert.not.ok(exchange.decides(having(1, 4)), 'only a majority of the new ones');
  assert.not.ok(exchange.decides(having(1, 3)), 'only a majority of the old ones');
  assert.ok(exchange.decides(having(1, 3, 4)));
  const values = [0, 50, 10, 40, 20];
  assert.is(
    exchange.reached(({ id }) => values[id] ?? 0),
    20,
  );
});

Counting('a vote belongs to a disk, so a lost node can be replaced under the same id (R31)', () => {
  const replaced = aConfiguration(voter(1), voter(2), voter(3, 'before', 'old'), voter(3, 'now', 'new'));
  assert.equal(replaced.ids, [1, 2, 3]);
  assert.ok(replaced.hasVoter(3, 'old') && replaced.hasVoter(3, 'new'));
  assert.not.ok(replaced.hasVoter(3, 'disk 3') || replaced.hasVoter(3, undefined));
  assert.not.ok(replaced.decides(({ disk }) => ['disk 1', 'old'].includes(disk)));
  assert.ok(replaced.decides(({ disk }) => ['disk 1', 'old', 'new'].includes(disk)));
});
Counting.run();

const Bytes = suite('an encoded configuration');

Bytes('decodes to the original', () => {
  assert.equal(decodeConfiguration(encodeConfiguration(exchange)), exchange);
});

Bytes('is malformed if it is truncated or has an invalid set of voters', () => {
  const bytes = encodeConfiguration(exchange);
  for (let length = 0; length < bytes.length; length++)
    assert.is(decodeConfiguration(bytes.subarray(0, length)), 'malformed', `${length} bytes`);
  assert.is(decodeConfiguration(Buffer.concat([bytes, Buffer.alloc(1)])), 'malformed');
  const wrong = [
    aConfiguration(),
    aConfiguration(voter(1), voter(2)),
    aConfiguration(voter(1), voter(2), voter(2)),
    aConfiguration(voter(1), voter(2, 'now')),
    aConfiguration(...[1, 2, 3, 4, 5, 6, 7, 8, 9].map((id) => voter(id))),
    aConfiguration(voter(0)),
  ];
  for (const each of wrong) assert.is(decodeConfiguration(encodeConfiguration(each)), 'malformed');
});

Bytes('holds the state of compaction from format 10 on, also before an archive', () => {
  const start = { index: 1, firstId: 1, lamport: 0 };
  const timelines = [{ name: '0123456789abcdef-01234567', start }];
  const states: readonly Partial<Configuration>[] = [
    { horizon: 40 },
    { shortKeyFloor: { index: 30, lamport: 2 ** 40 } },
    { horizonHold: { cause: 'follower', node: 65535 } },
    { checkpointSizes: { checkpointBytes: 0, earlierBytes: 2 ** 33 } },
  ];
  for (const archive of [null, { timelines, start, seconds: 0, gaps: [] }])
    for (const state of states) {
      const fields = { ...exchange, tableFrom: 50, archive, ...state };
      const configuration = new Configuration({ ...fields, format: 10 });
      assert.equal(decodeConfiguration(encodeConfiguration(configuration)), configuration);
      assert.is(decodeConfiguration(encodeConfiguration(new Configuration({ ...fields, format: 9 }))), 'malformed');
    }
});

Bytes('ends with the format 3 fields, but only if one of them is set', () => {
  const { length } = encodeConfiguration(exchange);
  const extents: readonly Partial<Configuration>[] = [
    { time: 7 },
    { start: { index: 90, firstId: 80 } },
    { keysFrom: 70 },
    { keep: { bytes: 2 ** 40, seconds: 0 } },
    { gap: { firstId: 10, nextId: 1_000_000_000, wallTime: 1_800_000_000 } },
  ];
  for (const extent of extents) {
    const longer = new Configuration({ ...exchange, ...extent });
    assert.ok(longer.hasExtent);
    assert.is(encodeConfiguration(longer).length, length + 9 * 8);
    assert.equal(decodeConfiguration(encodeConfiguration(longer)), longer);
    assert.is(decodeBatch(entry(1, longer).bytes) !== 'malformed' && entry(1, longer).version, 3);
  }
  const none = new Configuration({ ...exchange, gap: { firstId: 5, nextId: 5, wallTime: 1 } });
  assert.is(decodeConfiguration(encodeConfiguration(none)), 'malformed');
  const zeros = Buffer.alloc(9 * 8);
  for (const at of [1, 2]) zeros.writeDoubleBE(1, at * 8);
  assert.is(decodeConfiguration(Buffer.concat([encodeConfiguration(exchange), zeros])), 'malformed');
});
Bytes.run();

const Entries = suite('configurations in a log (R26)');

Entries(
  'are decoded from their batch, and the switch to format 2 is an empty entry that format 1 can store (R40)',
  () => {
    const [full, empty] = [entry(3, exchange), entry(3, null)];
    assert.equal([full.version, empty.version], [2, 1]);
    const read = [full, empty].map((batch) => decodeBatch(batch.bytes));
    assert.equal(
      read.map((batch) => batch !== 'malformed' && batch.configuration),
      [exchange, null],
    );
  },
);

Entries('apply from when they are appended until they are truncated', () => {
  const roster = new Map([1, 2, 3].map((id) => [id, `disk ${id}`]));
  const log = new Configurations(roster);
  assert.equal(log.newest, formedWith(roster));
  log.append(entry(5, null));
  assert.equal([log.newest.format, log.newest.ids], [2, [1, 2, 3]]);
  log.append(entry(9, exchange));
  assert.equal([log.newest.ids, log.newestIndex], [[1, 2, 3, 4], 9]);
  assert.equal([log.committedAt(4).format, log.committedAt(8).format, log.committedAt(9).ids.length], [1, 2, 4]);
  log.cutAfter(8);
  assert.equal([log.newest.ids, log.newestIndex], [[1, 2, 3], 5]);
});

Entries('once committed, exclude the ids before the start and in a gap (R42)', () => {
  const log = new Configurations(new Map([[1, 'x']]));
  const one = log.newest;
  const all = Number.MAX_SAFE_INTEGER;
  log.append(entry(5, new Configuration({ ...one, gap: { firstId: 20, nextId: 1000, wallTime: 1 } })));
  log.append(entry(9, new Configuration({ ...one, gap: { firstId: 1500, nextId: 2000, wallTime: 2 } })));
  log.append(entry(12, new Configuration({ ...log.newest, start: { index: 3, firstId: 10 } })));
  const seen = (id: number, commit: number): readonly unknown[] => Object.values(log.idsAfter(id, commit));
  assert.equal(seen(19, 4), [20, all, null]);
  assert.equal([seen(0, 5), seen(19, 5), seen(999, 5)], [[1, 19, null], [1000, all, 'lost'], [1000, all, null]]); // biome-ignore format: one line
  assert.equal([seen(19, 12), seen(1500, 12)], [[1000, 1499, 'lost'], [2000, all, 'lost']]); // biome-ignore format: one line
  assert.equal([seen(0, 12), seen(9, 12)], [[10, 19, 'trimmed'], [10, 19, null]]); // biome-ignore format: one line
});

Entries('leave their dates, their gaps and the previous checkpoint when a committed one supersedes them', () => {
  const log = new Configurations(null);
  const gap = { firstId: 20, nextId: 1000, wallTime: 1 };
  log.append(entry(5, new Configuration({ ...exchange, time: 10, tableFrom: 4, gap })));
  log.append(entry(9, new Configuration({ ...log.newest, time: 20, tableFrom: 8 })));
  log.append(entry(12, new Configuration({ ...log.newest, time: 30 })));
  log.append(entry(15, new Configuration({ ...log.newest, time: 40, tableFrom: 14 })));
  log.commitTo(12);
  log.cutAfter(12);
  assert.equal([log.datedBy(19), log.datedBy(99), log.gapsUpTo(12), log.previousTableFrom], [5, 12, [gap], 4]);
});

Entries('have no voters before the cluster is formed', () => {
  const log = new Configurations(null);
  assert.is(log.newest, emptyConfiguration);
  log.formed(new Map([[1, 'x']]));
  assert.ok(log.newest.hasVoter(1, 'x'));
});
Entries.run();
