/** An embedded log that has been compacted is damaged, and its owner follows the error's advice (R155, R156). */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { decodeSegmentHeader } from '../../../protocol/formats/record.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { accessFileIn } from '../../../server/embedded/access.ts';
import { all, failureOf } from '../../client/outcomes.ts';
import { run } from '../../command/running.ts';
import { segmentsIn } from '../../support/storedLog.ts';
import { untilTrue } from '../../support/waiting.ts';
import { embeddedSuite } from './world.ts';

const test = embeddedSuite('a damaged compacted log');

test('is left alone until a rescue has said which streams lose messages', async ({ open, dir }) => {
  const filesOfLog = () => [...segmentsIn(dir)];
  const compacted = () =>
    filesOfLog().find(
      ({ segment, bytes }) =>
        asRecord(decodeSegmentHeader(bytes, segment)).compacted && bytes.includes('the first order'),
    );
  const log = await open();
  for (let i = 0; i < 8; i++) {
    await log.stream('garbage').append(['x'.repeat(1_000_000)]);
    await log.stream('garbage').delete();
    if (i === 3) await log.stream('orders').append(['the first order']);
  }
  await untilTrue('the log is compacted', () => compacted() !== undefined, 120_000);
  await log.stream('orders').append(['the second order']);
  await log.stream('notes').append(['a note']);
  const { url } = JSON.parse(readFileSync(accessFileIn(dir), 'utf8'));
  await log.close();

  const { path, bytes } = compacted()!;
  writeFileSync(path, bytes.fill(0, bytes.indexOf('the first order'), bytes.indexOf('first order')));
  // Without summaries, a start reads every file.
  for (const name of readdirSync(dir)) if (/^segment-\d{20}$/.test(name)) writeFileSync(join(dir, name), '');
  const before = filesOfLog();
  const refusal = await failureOf(open());
  assert.is(refusal.code, 'NODE_FAILED');
  assert.match(refusal.message, /nothing has been changed\. Run "distributed-log rescue FOLDER"/);
  const asked = await run([url], ['rescue', dir]);
  assert.match(asked.err, /lack messages.*:\n {2}orders loses 1 message\nThe old files stay/);
  assert.ok(filesOfLog().every((file, i) => before[i]?.bytes.equals(file.bytes)));

  const done = await run([url], ['rescue', dir, '--last-id', '0']);
  assert.is(done.code, 0, done.err);
  const again = await open();
  assert.is((await failureOf(all(again.stream('orders').read()))).code, 'OFFSET_GONE');
  const valuesOf = async (name: string) => (await all(again.stream(name).read({ last: 5 }))).map(({ value }) => value);
  assert.equal([await valuesOf('orders'), await valuesOf('notes')], [['the second order'], ['a note']]);
});

test.run();
