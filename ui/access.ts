/** Whether this page may ask at all: where every call needs the API token, a person shows it once (http/door/access.ts). */

import { signal } from '@preact/signals';
import { basePath } from './basePath.ts';
import { isObject } from './json.ts';

/** True while the node wants the token before it shows anything. */
export const isShut = signal(false);

/** The name of a token that was shown, but may not read what a page needs. */
export const mayNotRead = signal<string | null>(null);

/** How often the token was right: an answer to what was asked before is not about now. */
let opened = 0;

/** A WebSocket that was refused does not say why; this does. No answer says nothing. */
export async function lookForLock(): Promise<void> {
  const before = opened;
  try {
    const said: unknown = await (await fetch(`${basePath}/session`)).json();
    if (before !== opened || !isObject(said)) return;
    const { token_for: tokenFor, signed_in: isKnown, may, name } = said;
    // Releases before 0.6.0 do not say what a token may do: everything.
    const lacksRight = tokenFor === 'all' && isKnown === true && Array.isArray(may) && !may.includes('read');
    mayNotRead.value = lacksRight ? String(name) : null;
    isShut.value = lacksRight || (tokenFor === 'all' && isKnown === false);
  } catch {
    // The node is away: the header says so.
  }
}

/** The token goes out once; a cookie that no script can read stands for it then. */
export async function showToken(token: string): Promise<'in' | 'wrong' | 'silent'> {
  try {
    const { ok } = await fetch(`${basePath}/session`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token.trim()}` },
    });
    if (ok) {
      opened++;
      isShut.value = false;
    }
    return ok ? 'in' : 'wrong';
  } catch {
    return 'silent';
  }
}
