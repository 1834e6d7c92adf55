/** Runs the comparison on bare servers, and checks the names of the scenarios. It does not judge the numbers. */

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SampleStore } from '../../tools/bench/engine/book.ts';
import { type Contest, compare, type Side } from '../../tools/bench/engine/compare.ts';
import { ownTick } from '../../tools/bench/engine/stage.ts';
import { tables } from '../../tools/bench/publish/tables.ts';
import { scenarios } from '../../tools/bench/scenarios/index.ts';
import { single } from '../../tools/bench/scenarios/plainLog.ts';
import { readBack } from '../../tools/bench/scenarios/streamAppends.ts';
import { ours } from '../../tools/bench/systems/ours.ts';
import type { System } from '../../tools/bench/systems/systems.ts';

const wanted = { runs: 3, seconds: 0.05, warmMs: 20, isQuick: true };

const Comparison = suite('bench: comparison');

async function compared(sides: readonly Side[], contests: readonly Contest[]) {
  const folder = mkdtempSync(join(tmpdir(), 'bench-comparison-'));
  const book = new SampleStore();
  const said: string[] = [];
  await compare({ scenario: 'test', wanted, book, folder, say: (line) => said.push(line) }, sides, contests).finally(
    () => rmSync(folder, { recursive: true }),
  );
  return { ...book.measured(), said: said.join('\n') };
}

/** Stands in for this log: a server in this process that acknowledges every write and stores nothing. */
const bare: System = {
  ...ours,
  start: async () => {
    const server = createServer((request, response) => request.resume().on('end', () => response.end('{"id":1}')));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    return {
      version: 'bare',
      settings: {},
      folders: [],
      endpoints: async () => ({ leader: { host: '127.0.0.1', port }, others: [] }),
      processes: () => [],
      stop: async () => server.close().closeAllConnections(),
    };
  },
};
const bareSide = (name: string, system = bare): Side => ({ name, system, way: 'http' });

Comparison('gives each side a sample for each turn, and goes on after a side or a contest has failed', async () => {
  const fail = () => Promise.reject(new Error('broken'));
  const sides = [
    bareSide('a'),
    bareSide('b', { ...bare, start: fail }),
    bareSide('c', { ...bare, missing: () => 'not installed' }),
    bareSide('d'),
  ];
  const { figures, failures, said } = await compared(sides, [{ words: 'first', run: fail }, single(1)]);
  assert.equal(
    figures.filter(({ row }) => row === 'single 1').map(({ row, system, samples }) => [row, system, samples.length]),
    [
      ['single 1', 'a', 3],
      ['single 1', 'd', 3],
    ],
  );
  assert.equal(
    failures.map(({ system, words }) => `${system}: ${words}`),
    ['b: broken', 'a, d: first: broken'],
  );
  assert.match(said, 'not compared with c: not installed');
  assert.match(said, 'a ÷ d = ');
});

Comparison('fails a side that has stored less than it acknowledged', async () => {
  const untilAcknowledged: Contest = {
    words: 'writing',
    run: async (bench, clusters) => {
      while (clusters[0]!.writes.acknowledged === 0) await single(1).run(bench, clusters);
    },
  };
  const { failures } = await compared([{ ...bareSide('a'), count: async () => 0 }], [untilAcknowledged, readBack]);
  assert.match(failures[0]?.words ?? '', /^reading back: a: [\d,]+ acknowledged, 0 stored$/);
});

Comparison('gives callers that wake together a tick each', async () => {
  const events: string[] = [];
  const call = async (name: string): Promise<void> => {
    await ownTick();
    events.push(name);
    process.nextTick(() => events.push('end of tick'));
  };
  await Promise.all([call('a'), call('b')]);
  await ownTick();
  assert.equal(events, ['a', 'end of tick', 'b', 'end of tick']);
});

Comparison('has exactly the published scenarios, each under a name of its own', () => {
  const published = new Set(Object.values(tables).flatMap(({ rows }) => rows.map(({ scenario }) => scenario)));
  assert.equal(scenarios.map(({ name }) => name).sort(), [...published].sort());
});

Comparison('is planned to take less than 110 minutes in all', () => {
  assert.ok(scenarios.reduce((sum, { minutes }) => sum + minutes, 0) < 110);
});

Comparison.run();
