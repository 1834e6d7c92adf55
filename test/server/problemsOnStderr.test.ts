/** What a node inside an application prints, and what the client of `openLog` passes to `notice`. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LogError } from '../../client/common/errors.ts';
import { withoutRetries } from '../../server/embedded/notices.ts';
import { warningsOf } from '../../server/embedded/warnings.ts';
import type { Logger } from '../../server/logging/logger.ts';
import { problemsOnStderr } from '../../server/logging/problemsOnStderr.ts';

const Problems = suite('problems on stderr');

function printedBy(logger: Logger, ...line: Parameters<Logger['write']>): string {
  const { write } = process.stderr;
  let printed = '';
  process.stderr.write = (text) => {
    printed += text;
    return true;
  };
  try {
    logger.module('http').write(...line);
  } finally {
    process.stderr.write = write;
  }
  return printed;
}

Problems('leave out what a pause of the process causes', () => {
  const logger = problemsOnStderr();
  for (const event of ['disk_slow', 'http_request_failed'])
    assert.is(printedBy(logger, 'warn', event, 'text', { ms: 60_000 }), '');
  assert.is(printedBy(logger, 'info', 'log_recovered', 'text'), '');
  assert.is(printedBy(logger, 'warn', 'leader_lost', 'text'), 'distributed-log: text\n');
});

Problems('of openLog are those that its user can act on, with the step to take', () => {
  const logger = warningsOf('/app/data');
  for (const event of ['leader_stepped_down', 'connections_limited', 'other_data_found', 'disk_nearly_full'])
    assert.is(printedBy(logger, 'warn', event, 'text'), '', event);
  const low = printedBy(logger, 'info', 'disk_space_low', '', { free_bytes: 9e8 });
  assert.match(low, /has only 900 MB left.* status --dir \/app\/data\n$/);
  const hung = printedBy(logger, 'warn', 'node_sick', '', { cause: 'hungDisk', ms: 3_000 });
  assert.match(hung, /a read or write waiting for 3 s.* move \/app\/data to another disk/);
  assert.match(printedBy(logger, 'warn', 'disks_slow', '', { ms: 2_500 }), /takes 2.5 s.* move \/app\/data/);
  assert.is(printedBy(logger, 'error', 'log_damaged', 'text'), 'distributed-log: text\n');
});

Problems('of openLog reach notice, unless they are retries that pass by themselves', () => {
  const heard: string[] = [];
  const url = 'http://127.0.0.1:1';
  const notice = withoutRetries((text) => heard.push(text), url);
  notice(`${url}: the node did not answer in time`, new Error('late'));
  notice(`${url}: no answer`, new LogError('TIMEOUT', ''));
  notice(`${url}: full`, new LogError('DISK_FULL', ''));
  notice('queue q: a job has failed', new Error('thrown'));
  assert.equal(heard, [`${url}: full`, 'queue q: a job has failed']);
});

Problems.run();
