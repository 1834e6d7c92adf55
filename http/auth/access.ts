/**
 * Authentication: identifies the caller by a bearer token, or by the session cookie that a browser gets in exchange for one.
 *
 * - Tokens are looked up by their digest, so timing reveals nothing about a token. Tokens never appear in logs or responses.
 * - The cookie holds an expiry time and a signature derived from the token, which cannot be recovered from it. Every node can
 *   therefore verify it, and signing in works even without a majority. Changing the token invalidates all its cookies.
 * - The log stores only the sessions that have ended early (signOuts.ts).
 * - Scripts cannot read the cookie (HttpOnly), and other sites cannot send it (SameSite=Strict, and the origin check in
 *   guards.ts).
 * - Other people may be able to read the digests in the token file, so cookies of named tokens are signed with a node secret too.
 */

import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { calls } from '../../api/calls.ts';
import { covers, prefixWarning } from '../../api/covers.ts';
import { HttpError } from '../../api/errors.ts';
import { requestTestOf } from '../../api/paths.ts';
import { type Caller, type Grant, rights, type TokenFor } from '../../api/rights.ts';
import { isEncrypted } from '../connections/tls.ts';
import type { Exchange } from '../exchange.ts';

/** One line of the token file. */
export interface NamedToken {
  readonly name: string;
  readonly may: readonly Grant[];
  /** SHA-256 of the token, as hex. */
  readonly digest: string;
}

export interface AccessOptions {
  /** The token that has all rights. */
  readonly apiToken?: string | undefined;
  /** The named tokens, or undefined if there is no token file. */
  readonly tokens?: readonly NamedToken[] | undefined;
  /** Which calls need a token. Default: all. Without any token, only `nothing` lets in callers from other machines. */
  readonly tokenFor?: TokenFor | undefined;
  /** Whether `openLog` runs the node, whose callers may not know where its token is. */
  readonly isEmbedded?: boolean;
  /** Signs the cookies of named tokens. Unless all nodes share it, a browser must sign in at each node. */
  readonly sessionSecret?: string | undefined;
  /** Whether somebody has signed out of this session. */
  readonly hasEnded?: (session: Session) => boolean;
}

/** A session is known by the millisecond in which it expires. */
export interface Session {
  readonly caller: Caller;
  readonly expiresAt: number;
}

type Credentials = Pick<Exchange, 'headers'>;

const cookieName = 'dlog_session';
const cookieSeconds = 7 * 24 * 3600;
/** The expiry time and the signature, followed by the token's name if it is a named token. */
const cookiePattern = /^(\d{1,15})\.([\w-]{43})(?:\.([\w.@-]{1,64}))?$/;
/** Size of the cache of valid Authorization headers, which saves computing a digest for every request. */
const headerCacheMax = 256;

const embeddedHint =
  'Send the header Authorization: Bearer <token>. Choose the token with the option `token` of openLog, or take it from the file `access` in the folder of the log.';

const isForOpenCall = requestTestOf(calls.filter((call) => call.rights === 'none'));
/** A page that has not signed in yet must reach the files of the dashboard too. They reveal nothing from the log. */
const isOpen = (ctx: Exchange): boolean =>
  isForOpenCall(ctx) || /^\/(?:dashboard\/|(?:dashboard)?(?:\?|$))/.test(ctx.url);

/** A slow hash would gain nothing: named tokens are 256 random bits, and the digest of API_TOKEN is only kept in memory. */
const digest = (text: string): Buffer => createHash('sha256').update(text).digest();

export class Access {
  readonly tokenFor: TokenFor;
  readonly #owner: Caller = { name: 'API_TOKEN', may: rights };
  readonly #ownKey: Buffer | undefined;
  readonly #sessionSecret: string | Buffer;
  readonly #advice: { readonly hint?: string };
  readonly #nowMs: () => number;
  readonly #hasEnded: AccessOptions['hasEnded'];
  /** Until a browser has called, no connection can belong to a session. */
  hasSeenSession = false;
  /** No two sessions of this node expire in the same millisecond. */
  #lastExpiry = 0;
  #named: readonly NamedToken[] | undefined;
  #byDigest: ReadonlyMap<string, Caller> = new Map();
  #keyGrants: readonly Grant[] = [];
  readonly #known = new Map<string, Caller>();

  constructor(
    { apiToken, tokens, tokenFor, isEmbedded, sessionSecret, hasEnded }: AccessOptions,
    nowMs: () => number = Date.now,
  ) {
    this.#ownKey = apiToken === undefined ? undefined : digest(apiToken);
    this.#sessionSecret = sessionSecret ?? randomBytes(32);
    this.tokenFor = tokenFor ?? 'all';
    this.#advice = isEmbedded ? { hint: embeddedHint } : {};
    this.#nowMs = nowMs;
    this.#hasEnded = hasEnded;
    this.#use(tokens);
  }

  /** Replaces the named tokens. A token that is no longer listed stops working at once, and so do its cookies. */
  replace(tokens: readonly NamedToken[]): void {
    this.#use(tokens);
  }
  #use(tokens: readonly NamedToken[] | undefined): void {
    this.#named = tokens;
    this.#keyGrants = [...new Set(tokens?.flatMap(({ may }) => may.filter((grant) => grant.startsWith('key:'))))];
    this.#known.clear();
    const callers = new Map<string, Caller>((tokens ?? []).map((token) => [token.digest, token]));
    if (this.#ownKey) callers.set(this.#ownKey.toString('hex'), this.#owner);
    this.#byDigest = callers;
  }

  /** False if no token is configured, in which case rights are not checked. */
  get isNeeded(): boolean {
    return this.#ownKey !== undefined || this.#named !== undefined;
  }

  /** Whether this caller may read the log without a token. */
  isPublicFor(ctx: Exchange): boolean {
    if (this.isNeeded) return this.tokenFor === 'writes';
    return this.tokenFor === 'nothing' || ctx.isLocal;
  }

  /** Returns undefined if the request may proceed. It needs one of the rights in `enough`; by default any valid token will do. */
  refusalOf(ctx: Exchange, enough: readonly Grant[] = []): HttpError | undefined {
    if (!this.#asks(ctx)) return undefined;
    const caller = this.callerOf(ctx);
    if (caller === undefined) return new HttpError('TOKEN_REQUIRED', undefined, this.#advice);
    if (enough.length === 0 || enough.some((right) => caller.may.some((held) => covers(held, right)))) return undefined;
    // The empty prefix stands for all streams, and only the plain right covers those.
    const needed = enough.map((grant) => grant.replace(/^(\w+):$/, '$1')).join(' or ');
    const detail = `this needs ${needed}; ${caller.name} only has ${caller.may.join(', ')}`;
    const warning = enough.map(prefixWarning).find(Boolean);
    return new HttpError('RIGHT_MISSING', warning ? `${detail}. Check the prefix of the call: ${warning}` : detail);
  }

  /** Whether the caller's token no longer has one of the rights that the request has needed so far, or now needs for its keys. */
  hasLostRight(ctx: Exchange): boolean {
    if (this.keyRefusalOf(ctx, ctx.session)) return true;
    return ctx.needs?.some((need) => this.refusalOf(ctx, typeof need === 'string' ? [need] : need)) ?? false;
  }

  /**
   * Refuses an idempotency key that is reserved for other tokens. Keys are never rewritten for a token, because a retry with a
   * rotated token would then become a second write.
   */
  keyRefusalOf(ctx: Exchange, key: string | undefined): HttpError | undefined {
    if (key === undefined || this.#keyGrants.length === 0 || this.callerOf(ctx) === this.#owner) return undefined;
    const reserving = this.#keyGrants.filter((grant) => covers(grant, `key:${key}`));
    return reserving.length > 0 ? this.refusalOf(ctx, reserving) : undefined;
  }

  #asks(ctx: Exchange): boolean {
    if (!this.isNeeded) return false;
    return ctx.isWrite || (this.tokenFor === 'all' && ctx.method !== 'OPTIONS' && !isOpen(ctx));
  }

  /** Identifies the caller by the Authorization header or by the session cookie. */
  callerOf(ctx: Credentials): Caller | undefined {
    return this.bearerOf(ctx) ?? this.sessionOf(ctx)?.caller;
  }

  /** Looks the token up by its digest, so that timing reveals nothing about it. */
  bearerOf({ headers: { authorization } }: Credentials): Caller | undefined {
    if (authorization === undefined || this.#byDigest.size === 0) return undefined;
    const known = this.#known.get(authorization);
    if (known) return known;
    if (authorization.slice(0, 7).toLowerCase() !== 'bearer ') return undefined;
    const caller = this.#byDigest.get(digest(authorization.slice(7).trim()).toString('hex'));
    if (caller === undefined) return undefined;
    if (this.#known.size >= headerCacheMax) this.#known.clear();
    this.#known.set(authorization, caller);
    return caller;
  }

  sessionOf({ headers: { cookie } }: Credentials): Session | undefined {
    if (cookie === undefined) return undefined;
    for (const part of cookie.split(';')) {
      const [key, value = ''] = part.trim().split('=', 2);
      const [, expiry = '', signature = '', name] = (key === cookieName && cookiePattern.exec(value)) || [];
      if (signature === '' || Number(expiry) <= this.#nowMs()) continue;
      const isSigned = (by: Caller): boolean => timingSafeEqual(digest(signature), digest(this.#sign(by, expiry)));
      const callers = name === undefined ? this.#owners : (this.#named ?? []).filter((token) => token.name === name);
      const caller = callers.find(isSigned);
      if (caller === undefined) continue;
      this.hasSeenSession = true;
      const session = { caller, expiresAt: Number(expiry) };
      if (!this.#hasEnded?.(session)) return session;
    }
    return undefined;
  }

  get #owners(): readonly Caller[] {
    return this.#ownKey === undefined ? [] : [this.#owner];
  }

  /** The cookie's signature. Named tokens use the session secret as the key, because their digests are not secret. */
  #sign(caller: Caller, expiry: string): string {
    const signed = (key: string | Buffer, text: string): string =>
      createHmac('sha256', key).update(`${text} until ${expiry}`).digest('base64url');
    if (caller === this.#owner) return signed(this.#ownKey ?? '', 'dashboard');
    return signed(this.#sessionSecret, `dashboard of ${(caller as NamedToken).digest}`);
  }

  /** The value of `Set-Cookie`: a session that lasts a week or, without a caller, one that has expired. */
  cookie(req: IncomingMessage, caller?: Caller): string {
    const seconds = caller ? cookieSeconds : 0;
    if (caller) this.#lastExpiry = Math.max(this.#nowMs() + seconds * 1000, this.#lastExpiry + 1);
    const expiry = `${this.#lastExpiry}`;
    // A proxy that terminates TLS sets this header. A client that forges it only loses its own cookie.
    const isSecure = isEncrypted(req) || req.headers['x-forwarded-proto'] === 'https';
    const name = caller === undefined || caller === this.#owner ? '' : `.${caller.name}`;
    const value = caller ? `${expiry}.${this.#sign(caller, expiry)}${name}` : '';
    return `${cookieName}=${value}; Path=/; Max-Age=${seconds}; HttpOnly; SameSite=Strict${isSecure ? '; Secure' : ''}`;
  }
}
