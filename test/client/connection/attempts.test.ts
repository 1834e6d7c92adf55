import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Attempts } from '../../../client/connection/attempts.ts';
import { LogError } from '../../../client/errors.ts';

const Late = suite('a call that has run out of time');

Late('reports full disks, even if the last node that it tried is down', () => {
  const attempts = new Attempts('write');
  attempts.note('one', new LogError('DISK_FULL', 'full'));
  attempts.note('two', new LogError('UNREACHABLE', 'down'));
  assert.is(attempts.late.code, 'DISK_FULL');
});

Late.run();
