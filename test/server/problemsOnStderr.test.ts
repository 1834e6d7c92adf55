import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { problemsOnStderr } from '../../server/problemsOnStderr.ts';

const Problems = suite('problems on stderr');

Problems('include a slow disk only if a write has taken a second', () => {
  const { write } = process.stderr;
  const printed: unknown[] = [];
  process.stderr.write = (text) => printed.push(text) > 0;
  try {
    for (const ms of [62, 1_000]) problemsOnStderr.write('warn', 'disk_slow', `${ms} ms`, { ms });
  } finally {
    process.stderr.write = write;
  }
  assert.equal(printed, ['distributed-log: 1000 ms\n']);
});

Problems.run();
