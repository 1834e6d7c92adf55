import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PermanentFailure } from '../../../client/node.ts';
import { readable, reasonOf, stackOf, storedErrorOf } from '../../../client/workers/reasons.ts';
import { printingTests } from './printing.ts';

const Reasons = suite('the reason for a failure');

Reasons('is the start of a message of any length', () => {
  const error = readable(new Error(`bad page: ${'x'.repeat(8_000_000)}`));
  assert.match(reasonOf(error), /^bad page: x+$/);
  assert.match(stackOf(error), /x…\n +at /);
});

Reasons('names the status of a response that was thrown', () => {
  assert.is(reasonOf(new Response('', { status: 503 })), 'a response with the status 503');
});

const textsOf = (error: unknown): string[] => [reasonOf(error), stackOf(error), JSON.stringify(storedErrorOf(error))];

Reasons('has no credentials, wherever in the chain of causes they are', async () => {
  const thrownBy = (make: () => unknown) => Promise.try(make).catch((error) => error);
  const errors = [
    await thrownBy(() => new Request('http://ann:s3cret@127.0.0.1/')),
    await thrownBy(() => new Headers({ authorization: 'a\ns3cret' })),
    new Error('Request failed with status code 500: GET http://127.0.0.1/a?api_key=s3cret'),
    new Error('tried http://a/b,postgres://ann:s3/cret@db/shop'),
    { headers: { authorization: 'Bearer abcds3cret' } },
    'GET /a?token=s3cret',
  ];
  for (const error of errors)
    for (const text of [...textsOf(error), ...textsOf(new Error('failed', { cause: error }))])
      assert.not.match(text, /s3\/?cret/);
  for (const harmless of ["Unexpected token '?'", 'GET /a?page=2', 'Basic authentication failed', 'ann@example.com'])
    assert.is(reasonOf(new Error(harmless)), harmless);
});

Reasons('names both errors if a disposal fails after its block', () => {
  try {
    using stack = new DisposableStack();
    stack.defer(() => assert.unreachable('the lock is stuck'));
    throw new Error('the card was declined');
  } catch (error) {
    for (const text of textsOf(error)) assert.match(text, /the card was declined.*the lock is stuck/s);
  }
});

printingTests(Reasons)("cannot control the worker's terminal, or forge a line", async ({ log, prints }) => {
  const queue = log.queue<string>('q');
  queue.work(({ value }) => Promise.reject(new PermanentFailure(value)));
  await queue.add('\x1b[2J\r\x9b\ndistributed-log: forged');
  assert.match(await prints(/forged/), '\\x1b[2J\\x0d\\x9b\n  distributed-log: forged\n    at ');
});

Reasons.run();
