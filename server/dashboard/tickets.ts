/**
 * An upgrade bypasses the application's login. So the page gets a ticket with an ordinary request, which only its own origin can read,
 * and its socket stays open only while it presents new ones.
 *
 * The client's token signs the tickets, so that every process of the application accepts them.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { Mount } from './mount.ts';

/** A browser may run the timers of a hidden page only once a minute. */
const lifetimeMs = 90_000;
const keyWithoutToken = randomBytes(32);

export function issueTicket({ upstream, basePath }: Mount, origin: unknown, expiry = Date.now() + lifetimeMs): string {
  const signer = createHmac('sha256', upstream.nodes.token || keyWithoutToken);
  return `${expiry}.${signer.update(JSON.stringify(['ticket', basePath, origin, expiry])).digest('base64url')}`;
}

/** Returns the time at which a ticket claims to expire, or 0 if it is malformed. */
export const expiryOf = (ticket: string): number => Number(/^([1-9]\d{12})\.[\w-]{43}$/.exec(ticket)?.[1] ?? 0);

export function isValidTicket(mount: Mount, origin: unknown, ticket: string): boolean {
  const expiry = expiryOf(ticket);
  return expiry > Date.now() && timingSafeEqual(Buffer.from(ticket), Buffer.from(issueTicket(mount, origin, expiry)));
}
