/** The dashboard tracks whether it is locked out, whatever order the responses arrive in. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { checkSession, mayNotRead, needsSignIn, signInWith } from '../../ui/access.ts';

const Access = suite('dashboard access');

/** A fake node that responds only when the test calls one of `answers`, which are in request order. */
async function withNode(body: (answers: (() => void)[]) => Promise<void>): Promise<void> {
  const { fetch } = globalThis;
  const answers: (() => void)[] = [];
  let isSignedIn = false;
  globalThis.fetch = (_url, { method } = {}) =>
    new Promise((resolve) => {
      if (method === 'POST') isSignedIn = true;
      const answer = Response.json({ token_for: 'all', signed_in: isSignedIn });
      answers.push(() => resolve(answer));
    });
  try {
    await body(answers);
  } finally {
    globalThis.fetch = fetch;
  }
}

Access('is locked while the node requires a token, and unlocked after signing in', () =>
  withNode(async (answers) => {
    const looking = checkSession();
    answers.shift()?.();
    await looking;
    assert.is(needsSignIn.value, true);
    const showing = signInWith('right');
    answers.shift()?.();
    assert.is(await showing, 'in');
    assert.is(needsSignIn.value, false);
  }),
);

Access('stays unlocked when a response from before the sign-in arrives late', () =>
  withNode(async (answers) => {
    const looking = checkSession();
    const showing = signInWith('right');
    answers.pop()?.();
    assert.is(await showing, 'in');
    answers.pop()?.();
    await looking;
    assert.is(needsSignIn.value, false);
  }),
);

Access('is locked for a token without read access, and names that token', async () => {
  const { fetch } = globalThis;
  const say = (may: readonly string[] | undefined): void => {
    globalThis.fetch = async () => Response.json({ token_for: 'all', signed_in: true, name: 'ci', may });
  };
  const seen = async (): Promise<unknown[]> => {
    await checkSession();
    return [needsSignIn.value, mayNotRead.value];
  };
  try {
    say(['write']);
    assert.equal(await seen(), [true, 'ci']);
    say(['read']);
    assert.equal(await seen(), [false, null]);
    say(undefined); // A node of an earlier release.
    assert.equal(await seen(), [false, null]);
  } finally {
    globalThis.fetch = fetch;
  }
});

Access.run();
