/**
 * Authorization: the rights that a token can have, and the rights that each call needs. Pure.
 *
 * Calls that are not listed here need `read` for GET and `admin` otherwise, so a new route is protected by default.
 */

/** Which calls need a token: only writes, or all except the few that reveal nothing from the log. */
export type TokenFor = 'writes' | 'all';

export const rights = ['metrics', 'read', 'write', 'admin'] as const;
export type Right = (typeof rights)[number];

/** A right, which may be limited to the streams whose names begin with a prefix, as in `read:orders/`. */
export type Grant = Right | `${'read' | 'write'}:${string}`;

export interface Caller {
  readonly name: string;
  readonly may: readonly Grant[];
}

/** These routes show nodes and their state but no messages, so operators who may not read the log can use them too. */
const aboutNodes = ['/cluster', '/incidents', '/leader', '/state', '/lamport_time', '/openapi.json', '/docs'];

const needed: ReadonlyMap<string, readonly Right[]> = new Map<string, readonly Right[]>([
  ['GET /metrics', rights],
  ['POST /session', []],
  ['POST /session/end', []],
  ['POST /', ['write']],
  ['POST /messages', ['write']],
  ['GET /append', ['write']],
  ...aboutNodes.map((path): [string, readonly Right[]] => [`GET ${path}`, ['read', 'admin']]),
]);
const toRead: readonly Right[] = ['read'];
const toChange: readonly Right[] = ['admin'];

/** Any one of the returned rights is enough; if there are none, any valid token is. `route` is the router's path pattern. */
export function rightsFor(method: string, route: string): readonly Right[] {
  const asked = method === 'HEAD' ? 'GET' : method;
  return needed.get(`${asked} ${route}`) ?? (asked === 'GET' ? toRead : toChange);
}

/** Whether the call changes the cluster or injects a fault. Such calls go to the audit log (auditLog.ts). */
export const isAudited = (method: string, route: string): boolean => rightsFor(method, route) === toChange;
