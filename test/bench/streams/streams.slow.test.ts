/**
 * Runs the stream scenarios at tiny sizes, without rivals and on one shared node. A scenario throws unless it reads back what it
 * wrote. The figures are not judged.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SampleStore } from '../../../tools/bench/book.ts';
import { oneNode } from '../../../tools/bench/ours.ts';
import { streamScenarios } from '../../../tools/bench/streams/index.ts';

const Scenarios = suite('bench: stream scenarios');

const sizes = { runs: 1, seconds: 0.1, warmMs: 100, streams: 10, logMb: 1 };
const unused = { scenarios: [], clients: [], tryMs: 0, rounds: 0, calmMs: 0, million: 0, dir: '', out: '' };

/** `stream-table` comes first, because it needs a node without streams. */
const names = ['stream-table', 'stream-appends', 'stream-conditional', 'stream-readers', 'stream-cold'];

Scenarios('each scenario records its figures', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'bench-streams-'));
  const running = await oneNode.start(folder);
  const book = new SampleStore();
  const stage = {
    system: oneNode,
    running,
    book,
    folder,
    wanted: { ...sizes, ...unused, systems: ['ours'] },
    say() {},
  };
  try {
    for (const name of names) await streamScenarios.find((each) => each.name === name)?.run(stage);
  } finally {
    await running.stop();
    rmSync(folder, { recursive: true, force: true });
  }
  assert.equal([...new Set(book.measured().rows.map(({ scenario }) => scenario))], names);
});

Scenarios.run();
