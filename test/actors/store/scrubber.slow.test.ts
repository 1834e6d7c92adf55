/** The scrubber's pace. What it finds and writes is tested with the summaries. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Scrubber } from '../../../actors/store/scrubber.ts';
import { KeyTable } from '../../../protocol/dedup/keyTable.ts';
import { aDiskWorld, openLog, writeGroup } from '../../support/logWorld.ts';
import { create, StreamWorld } from '../../support/streamWorld.ts';
import { newestBatchOf } from './streamBatches.ts';

const Pace = suite('the scrubber');

Pace('keeps stream indexes from piling up in the memory of a busy node', () => {
  // On a busy node, each call to the disk takes a long turn of the event loop.
  const turnMs = [10, 10] as const;
  const { clock, platter } = aDiskWorld(1, { readMs: turnMs, writeMs: turnMs, createMs: turnMs });
  const options = { segmentBytes: 4 * 1024 * 1024, cacheBytes: 0, stamp: 7 };
  const { log } = openLog(clock, platter.disk, options);
  const scrubber = new Scrubber(log, new KeyTable({ volumes: 1, marks: 1, lastMs: 1 }), clock, { write: () => {} });
  const streams = new StreamWorld();
  const message = 'x'.repeat(100_000);
  for (let i = 0; log.segments < 16; i++) {
    streams.write(create(`jobs/${i}`, {}, message));
    const batch = newestBatchOf(streams);
    assert.is(writeGroup(clock, log, [{ previous: log.last, batch }], batch.endIndex).kind, 'written');
    const { segmentsInMemory } = log.streams.index;
    assert.ok(segmentsInMemory.length <= 4, `the indexes of the segments ${segmentsInMemory} are in memory`);
  }
  scrubber.stop();
});

Pace.run();
