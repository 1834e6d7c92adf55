/** The dashboard knows what its user may do, whatever order the responses arrive in. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { checkSession, may, needsSignIn, readablePrefixes, session } from '../../ui/access.ts';

const Access = suite('dashboard access');

const { fetch } = globalThis;
Access.after.each(() => {
  globalThis.fetch = fetch;
});

async function hear(tokenFor: string, grants?: readonly string[]): Promise<void> {
  globalThis.fetch = async () => Response.json({ token_for: tokenFor, ...(grants && { name: 'ci', may: grants }) });
  await checkSession();
}

Access('derives what the user may do from the token and from what the node protects', async () => {
  const grants = ['read', 'read:orders/1', 'write', 'write:orders/1', 'admin'] as const;
  for (const [tokenFor, held, allowed, prefixes] of [
    ['nothing', undefined, grants, ['']],
    ['writes', undefined, ['read', 'read:orders/1'], ['']],
    ['writes', ['write:orders/'], ['read', 'read:orders/1', 'write:orders/1'], ['']],
    ['all', undefined, [], []],
    ['all', ['write'], ['write', 'write:orders/1'], []],
    ['all', ['read'], ['read', 'read:orders/1'], ['']],
    ['all', ['read:orders/', 'write:other/'], ['read:orders/1'], ['orders/']],
  ] as const) {
    await hear(tokenFor, held);
    const seen = [grants.filter(may), readablePrefixes.value, needsSignIn.value];
    assert.equal(seen, [allowed, prefixes, prefixes.length === 0], `${tokenFor} ${held}`);
  }
});

Access('stays signed in when a response from before the sign-in arrives late', async () => {
  let answer = (): void => {};
  globalThis.fetch = () =>
    new Promise((resolve) => {
      answer = () => resolve(Response.json({ token_for: 'all', signed_in: false }));
    });
  const late = checkSession();
  await hear('all', ['read']);
  answer();
  await late;
  assert.is(session.value?.name, 'ci');
});

Access('stays signed in when the node is overloaded or unreachable', async () => {
  await hear('all', ['read']);
  globalThis.fetch = async () => Response.json({ code: 'OVERLOADED' }, { status: 503 });
  await checkSession();
  globalThis.fetch = () => Promise.reject(new TypeError('Failed to fetch'));
  await checkSession();
  assert.equal([session.value?.name, may('write')], ['ci', false]);
});

Access.run();
