import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type PageRequest, pageOf } from '../../../database/reading/listingPage.ts';
import { PackedStreams } from '../../../database/table/streams/streamMap.ts';
import { create, StreamWorld } from '../../support/streamWorld.ts';

const Page = suite('a page of the stream listing');

// The parts sort before and after `/`, and most streams are folders too.
const parts = ['a', 'a b', 'a.', 'a0', 'b', '😀'];
const below = (names: readonly string[]): string[] => names.flatMap((name) => parts.map((part) => `${name}/${part}`));
const world = new StreamWorld();
world.write(create('a', {}, 'x'));
const rows = [...parts, ...below(parts), ...below(below(parts))].map((name, i) => ({
  ...world.row('a'),
  id: i + 1,
  name,
  count: i + 1,
  bytes: 7 * (i + 1),
  isDeleted: i % 5 === 0,
}));

/** The whole listing, computed in the obvious way. */
function expected({ prefix, hasFolders }: Pick<PageRequest, 'prefix' | 'hasFolders'>): unknown[] {
  const live = rows.filter(({ name, isDeleted }) => !isDeleted && name.startsWith(prefix));
  const cut = (name: string): string => prefix + name.slice(prefix.length).replace(/\/.*/, '/');
  return [...new Set(live.map(({ name }) => (hasFolders ? cut(name) : name)))].sort().map((name) => {
    if (!name.endsWith('/')) return live.find((row) => row.name === name);
    const inside = live.filter((row) => row.name.startsWith(name));
    const count = inside.reduce((sum, row) => sum + row.count, 0);
    return {
      name,
      streams: inside.length,
      withMessages: inside.length,
      count,
      truncated: 0,
      passed: 0,
      bytes: 7 * count,
    };
  });
}

Page('pages hold each stream or folder once, with exact totals, whatever the order of the table', () => {
  const shuffled = rows.map((_, i) => rows[(i * 101) % rows.length]!);
  for (const order of [rows, rows.toReversed(), shuffled]) {
    const table = new PackedStreams();
    for (const row of order) table.set({ row, positions: [] });
    for (const prefix of ['', 'a', 'a/', 'b/a/', 'none'])
      for (const hasFolders of [false, true])
        for (const limit of [1, 2, 5, 1000]) {
          const all = expected({ prefix, hasFolders });
          for (let at = 0, after = ''; at <= all.length; at += limit) {
            const page = [...pageOf(table, { prefix, after, limit, hasFolders })];
            assert.equal(page, all.slice(at, at + limit));
            after = page.at(-1)?.name ?? '';
          }
        }
  }
});

Page.run();
