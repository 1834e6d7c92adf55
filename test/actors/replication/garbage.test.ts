/** When another round of copies is worth its cost (R51). The soak's trial `rest` checks that whole clusters come to rest. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Garbage } from '../../../actors/replication/leader/streams/garbage.ts';

const Rounds = suite('garbage among kept streams');

/** A leader with 8,000 bytes of kept data, which it has just copied once. */
function afterOneRound() {
  const table = { keptBytes: 8000, copyOverhead: 0, checkpointBytes: 0 };
  const [start, last] = [{ index: 1 }, { index: 100 }];
  const garbage = new Garbage({ start, log: { last }, applier: { table } } as never);
  const write = (bytes: number) => garbage.appended({ bytes: Buffer.alloc(bytes), endIndex: ++last.index } as never);
  const copyAll = (): void => {
    for (const end = last.index; start.index <= end; start.index++, last.index++) assert.ok(garbage.requestRound());
    assert.equal([garbage.mayExist, garbage.requestRound()], [false, false]);
  };
  copyAll();
  return { garbage, table, write, copyAll };
}

Rounds('a trickle of writes causes one more round, once it has added up', () => {
  const { garbage, write, copyAll } = afterOneRound();
  write(900);
  assert.equal([garbage.mayExist, garbage.requestRound()], [true, false]);
  write(100);
  copyAll();
});

Rounds('kept data causes a round only when it is deleted, even if its size was overestimated', () => {
  const { garbage, table, write, copyAll } = afterOneRound();
  write(4000);
  table.keptBytes += 8000;
  assert.not(garbage.requestRound());
  table.keptBytes -= 2000;
  copyAll();
});

Rounds.run();
