import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { NumberMap } from '../../database/collections/numberMap.ts';
import { PackedMap, type Packing } from '../../database/collections/packedMap.ts';
import { compareTextAt } from '../../database/schema/packing.ts';
import { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';
import { SeededRandom } from '../support/seededRandom.ts';

const Packed = suite('a packed map');

type Value = { key: number; text: string };
const packing: Packing<number, Value> = {
  keyOf: ({ key }) => key,
  keyAt: (bytes, at) => bytes.readDoubleBE(at),
  compareAt: (key, bytes, at) => key - bytes.readDoubleBE(at),
  write: (out, { key, text }) => void out.f64(key).text(text),
  read: (from) => ({ key: from.f64(), text: from.text() }),
  weigh: ({ text }) => [text.length],
  weighAt: (bytes, at) => [new ByteReader(bytes, at + 8).varint()],
};

Packed('agrees with a plain map while it grows and shrinks, and its snapshots stay as they were', () => {
  const random = new SeededRandom('packed');
  const pages = new NumberMap();
  const map = new PackedMap(packing, (bytes, at, page) => pages.set(packing.keyAt(bytes, at) + 1, page));
  const plain = new Map<number, Value>();
  const sorted = (): Value[] => [...plain.values()].sort((a, b) => a.key - b.key);
  for (let round = 0; round < 30; round++) {
    const [snapshot, before] = [map.snapshot(), sorted()];
    if (round % 3 === 0) snapshot.release();
    const first = random.int(1_500);
    for (let i = 0; i < 1_500; i++) {
      const key = round % 2 ? random.int(1_500) : (first + i) % 1_500;
      const value = { key, text: 'x'.repeat(random.chance(0.01) ? 9_000 : random.int(30)) };
      if (random.chance(round % 10 < 5 ? 0.1 : 0.97)) {
        map.delete(key);
        plain.delete(key);
        pages.delete(key + 1);
        assert.is(pages.get(key + 1), undefined);
      } else {
        map.set(value);
        plain.set(key, value);
      }
      assert.is(map.get(first)?.text, plain.get(first)?.text);
    }
    const within = sorted().filter(({ key }) => key >= first && key < first + 600);
    assert.equal([...map.from(first)].slice(0, within.length), within);
    const [count, weight = 0] = map.sum(first, first + 600);
    assert.equal([count, weight], [within.length, within.reduce((sum, { text }) => sum + text.length, 0)]);
    for (const { key } of plain.values())
      assert.ok(map.find(pages.get(key + 1)!, (...at) => packing.keyAt(...at) === key));
    if (round % 3 === 0) continue;
    assert.equal([...snapshot.from(0)], before);
    snapshot.release();
  }
});

Packed('compares a text with an encoded one in the order of strings', () => {
  const texts = ['', 'a', 'a\0', 'ab', 'aé', 'aéb', 'b', 'é', '\uffff', '😀', 'a'.repeat(200), `${'a'.repeat(200)}é`];
  for (const stored of texts) {
    const encoded = new ByteWriter().u8(0).text(stored).u8(1).finish();
    for (const text of texts)
      assert.is(Math.sign(compareTextAt(text, encoded, 1)), Number(text > stored) - Number(text < stored));
  }
});

Packed.run();
