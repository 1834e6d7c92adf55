/** Tracks the signed-in user and their rights (http/auth/access.ts). */
import { batch, computed, signal } from '@preact/signals';
import { covers } from '../api/covers.ts';
import type { Caller, Grant, TokenFor } from '../api/rights.ts';
import type { MountedSession } from '../api/session.ts';
import type { Route } from '../client/wire.ts';
import { basePath, location } from './basePath.ts';

/** The signed-in token, or null. */
export const session = signal<Caller | null>(null);
/** Which calls need a token. Null until the node has said so. */
export const tokenFor = signal<TokenFor | null>(null);
/** It is set if an application serves this page behind its own login. */
export const mount = signal<MountedSession['mount']>();
/** The HTTP status of the last check of the session, or 0 for a redirect. */
export const sessionStatus = signal(200);

/** Whether the node would accept a call that needs this right. */
export function may(grant: Grant): boolean {
  const isNeeded = tokenFor.value === 'all' || (tokenFor.value === 'writes' && !grant.startsWith('read'));
  return !isNeeded || (session.value?.may.some((held) => covers(held, grant)) ?? false);
}

/** The prefixes of the streams that the user may read. The empty prefix stands for the whole log. */
export const readablePrefixes = computed<readonly string[]>(() =>
  may('read') ? [''] : (session.value?.may ?? []).flatMap((held) => /^read:(.+)/.exec(held)?.[1] ?? []),
);

/** True while the user may read nothing at all. */
export const needsSignIn = computed(() => readablePrefixes.value.length === 0);
/** True while the sign-in form is shown to a user who could do without it. */
export const wantsSignIn = signal(false);
export function showSignIn(): void {
  wantsSignIn.value = true;
}

export type SessionRoute = Extract<Route, `${string} /session${string}`>;

/** These calls have no input, so the first page makes them without loading api.ts. */
export function fetchSession(route: SessionRoute, timeoutMs: number, headers = {}): Promise<Response> {
  const [method, path] = route.split(' ') as [string, string];
  return fetch(basePath + path, { method, headers, redirect: 'manual', signal: AbortSignal.timeout(timeoutMs) });
}

let asked = 0;
let answered = 0;

/** Asks the node who is signed in. A failure changes nothing, and neither does a response that a later one has overtaken. */
export async function checkSession(): Promise<void> {
  const request = ++asked;
  try {
    const response = await fetchSession('GET /session', 5000, { 'page-origin': location?.origin });
    sessionStatus.value = response.status;
    const said = (await response.json()) as MountedSession;
    if (!response.ok || request < answered) return;
    answered = request;
    batch(() => {
      tokenFor.value = said.token_for;
      mount.value = said.mount;
      const caller = said.name && said.may ? { name: said.name, may: said.may } : null;
      if (JSON.stringify(caller) !== JSON.stringify(session.value)) session.value = caller;
    });
  } catch {
    // The node is unreachable, which the page already shows.
  }
}
