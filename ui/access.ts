/** Signs the page in. If the node requires a token for all calls, the user enters it once (http/auth/access.ts). */

import { computed, signal } from '@preact/signals';
import type { Caller } from '../http/auth/access.ts';
import { covers, type Grant, type TokenFor } from '../http/auth/rights.ts';
import { basePath } from './basePath.ts';
import { isObject } from './json.ts';

/** The signed-in token, or null. */
export const session = signal<Caller | null>(null);
const neededFor = signal<TokenFor | 'nothing'>('nothing');

/** Whether the node would accept a call that needs this right. */
export function may(grant: Grant): boolean {
  if (neededFor.value === 'nothing' || (neededFor.value === 'writes' && grant.startsWith('read'))) return true;
  return session.value?.may.some((held) => covers(held, grant)) ?? false;
}

/** The prefixes of the streams that the user may read. The empty prefix stands for the whole log. */
export const readablePrefixes = computed<readonly string[]>(() =>
  may('read') ? [''] : (session.value?.may ?? []).flatMap((held) => /^read:(.+)/.exec(held)?.[1] ?? []),
);

/** True while the node requires a token before it shows anything. */
export const needsSignIn = signal(false);

/** The name of the signed-in token, if it lacks the right to read. */
export const mayNotRead = signal<string | null>(null);

/** Counts successful sign-ins, so that we can ignore a response to a request made before the latest one. */
let opened = 0;

/** Checks whether the page must sign in, since a refused WebSocket gives no reason. If the check fails, nothing changes. */
export async function checkSession(): Promise<void> {
  const before = opened;
  try {
    const said: unknown = await (await fetch(`${basePath}/session`)).json();
    if (before !== opened || !isObject(said)) return;
    const { token_for: tokenFor, signed_in: isKnown, may, name } = said;
    neededFor.value = tokenFor as TokenFor;
    session.value = Array.isArray(may) ? { name: String(name), may } : null;
    // Older releases do not list rights, because their token may do everything.
    const lacksRight = tokenFor === 'all' && isKnown === true && Array.isArray(may) && !may.includes('read');
    mayNotRead.value = lacksRight ? String(name) : null;
    needsSignIn.value = lacksRight || (tokenFor === 'all' && isKnown === false);
  } catch {
    // The node is unreachable, which the header already shows.
  }
}

/** Sends the token once, in exchange for an HttpOnly session cookie. */
export async function signInWith(token: string): Promise<'in' | 'wrong' | 'silent'> {
  try {
    const { ok } = await fetch(`${basePath}/session`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token.trim()}` },
    });
    if (ok) {
      opened++;
      needsSignIn.value = false;
    }
    return ok ? 'in' : 'wrong';
  } catch {
    return 'silent';
  }
}
