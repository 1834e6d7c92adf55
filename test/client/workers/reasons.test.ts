import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { readable, reasonOf, stackOf } from '../../../client/workers/reasons.ts';

const Reasons = suite('the reason for a failure');

Reasons('is the start of a message of any length', () => {
  const error = readable(new Error(`bad page: ${'x'.repeat(8_000_000)}`));
  assert.match(reasonOf(error), /^bad page: x+$/);
  assert.match(stackOf(error), /x…\n +at /);
});

Reasons('names the status of a response that was thrown', () => {
  assert.is(reasonOf(new Response('', { status: 503 })), 'a response with the status 503');
});

Reasons.run();
