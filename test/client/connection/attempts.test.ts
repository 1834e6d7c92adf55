import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LogError } from '../../../client/common/errors.ts';
import { Attempts } from '../../../client/connection/attempts.ts';

const Late = suite('a call that has run out of time');

Late('reports full disks, even if the last node that it tried is down', () => {
  const attempts = new Attempts('write');
  attempts.note('one', new LogError('DISK_FULL', 'full'));
  attempts.note('two', new LogError('UNREACHABLE', 'down'));
  assert.is(attempts.late.code, 'DISK_FULL');
});

Late.run();
