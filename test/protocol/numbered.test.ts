import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SortedNumberMap } from '../../protocol/numbered.ts';
import { SeededRandom } from '../support/seededRandom.ts';

const Things = suite('Numbered');

Things('behaves like a sorted map under random inserts, deletes and reinserts', () => {
  const random = new SeededRandom(1);
  const things = new SortedNumberMap<{ n: number }>();
  const model = new Set<number>();
  const add = (n: number): void => {
    if (!model.has(n)) things.set(n, { n });
    model.add(n);
  };
  for (let newest = 1; newest < 20_000; newest++) {
    const some = (): number => newest - Math.floor(random.next() * 20);
    add(random.next() < 0.01 ? some() : newest);
    for (const n of [some(), some(), some(), some()]) {
      assert.is(things.get(n)?.n, model.has(n) ? n : undefined);
      things.delete(n);
      model.delete(n);
    }
    assert.is(things.size, model.size);
    if (newest % 500 > 0) continue;
    const met: number[] = [];
    for (const { n } of things.inOrder()) {
      met.push(n);
      things.delete(n);
    }
    assert.equal(
      met,
      [...model].sort((a, b) => a - b),
    );
    model.clear();
  }
});

Things.run();
