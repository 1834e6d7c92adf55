import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { noStream } from '../../../database/schema/letters.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import { StreamLife, StreamLives } from './streamLives.ts';

const Twin = suite("the twin's streams");

Twin('let only a copy erase a dead letter, and only one that was finished before', () => {
  const lives = new StreamLives();
  const dead = new StreamLife(10, 'dead/all', 1);
  dead.isKept = true;
  lives.all.set(dead.id, dead);
  const note = (index: number, head: Operation) => lives.note({ head, messages: [] }, 100 + index, index);
  const take = (index: number, offset: number, waitsIn: number) => {
    const taken = [{ offset, count: offset - dead.id, waitsIn }];
    note(index, { kind: 'letters', time: 0, group: 1, stream: dead.id, passed: { offset: 0, count: 0 }, taken });
  };
  const erasedAt = (commit: number) => [11, 12, 13, 14].filter((offset) => dead.mayBeErased(offset, commit));

  take(2, 11, noStream);
  take(3, 12, dead.id); // This one waits for its replay.
  note(4, { kind: 'copied', id: dead.id, copy: { upTo: 14, parts: [{ at: 100, last: 14 }] } });
  take(5, 13, noStream);
  assert.equal(erasedAt(3), []);
  assert.equal(erasedAt(5), [11]);
});

Twin('need the parts of a copy only if their stream is kept when the copy is complete', () => {
  for (const isKept of [true, false]) {
    const lives = new StreamLives();
    lives.all.set(10, Object.assign(new StreamLife(10, 'notes', 1), { isKept }));
    const head: Operation = { kind: 'copied', id: 10, copy: { upTo: 14, parts: [{ at: 100, last: 14 }] } };
    lives.note({ head, messages: [] }, 102, 2);
    assert.is(lives.needsPart(100, 2), isKept);
  }
});

Twin.run();
