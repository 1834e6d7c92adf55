/** The library's removals on a node whose disk is full (R38). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMachine, fromPromise } from 'xstate';
import { connect, deleteQueue, type Log, PermanentFailure } from '../../client/node.ts';
import { workflows } from '../../client/xstate.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { memoryDisk } from '../../storage/memoryDisk.ts';
import { atNodes } from '../support/nodeCalls.ts';
import { failureOf } from './outcomes.ts';

const Full = suite('the library on a full disk');
const segmentBytes = 1024 * 1024;
const hourMs = 3_600_000;

const test = (name: string, run: (log: Log<string>, fill: () => Promise<void>) => Promise<void>): void =>
  Full(
    name,
    atNodes(
      async ([node]) => {
        const log = connect(node.url, { notice: () => {} });
        const fill = async (): Promise<void> => {
          const body = JSON.stringify({ appends: [{ stream: 'junk', values: ['x'.repeat(100_000)] }] });
          const request = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body };
          let answer: { readonly code?: unknown } = {};
          while (!answer.code) answer = asRecord(await (await fetch(`${node.url}/v1/append`, request)).json());
          assert.is(answer.code, 'DISK_FULL');
        };
        await run(log, fill).finally(() => log.close({ timeoutMs: 0 }));
      },
      { nodes: 1, node: { segmentBytes }, ports: { disk: memoryDisk(4.5 * segmentBytes) } },
    ),
  );

test('cancels and discards jobs', async (log, fill) => {
  const queue = log.queue('q');
  const worker = queue.work(() => Promise.reject(new PermanentFailure('no')));
  await failureOf((await queue.add('dead')).result());
  await worker.stop();
  const [first] = await queue.addAll([1, 2, 3], { afterMs: hourMs });
  await fill();
  assert.is(await first?.cancel(), true);
  assert.equal([await queue.cancel({ state: 'delayed' }), await queue.cancel({ state: 'dead' })], [2, 1]);
});

test('deletes a queue', async (log, fill) => {
  await log.queue('q').addAll([1, 2, 3], { afterMs: hourMs });
  await fill();
  assert.is((await deleteQueue(log, 'q')).jobs, 3);
  assert.equal([await log.listStreams({ prefix: 'jobs/' }), await log.listGroups()], [[], []]);
});

test('cancels and deletes workflow instances', async (log, fill) => {
  const busy = { invoke: { src: fromPromise(async () => {}) }, after: { [hourMs]: 'late' } };
  const machine = createMachine({ initial: 'busy', states: { busy, late: {} } });
  const orders = workflows(log, 'orders', machine, { version: 'v1' });
  for (const id of ['a', 'b']) await orders.start(id);
  await fill();
  assert.equal([await orders.cancel('a'), await orders.delete('b')], [true, true]);
  assert.is((await orders.describe('a')).status, 'cancelled');
});

Full.run();
