/**
 * Authorization: the rights that a token can have, and the rights that each call needs. Pure.
 *
 * A route that is not listed here cannot be served, so a new one is never open by accident.
 */

/** Which calls need a token: only writes, or all except the few that reveal nothing from the log. */
export type TokenFor = 'writes' | 'all';

export const rights = ['metrics', 'read', 'write', 'admin'] as const;
export type Right = (typeof rights)[number];

/**
 * A right, which may be limited to a prefix of stream names (`read:orders/`) or to one name (`read=orders`). `key:PREFIX` reserves
 * idempotency keys, and `no-fork` allows forks only of streams that the token may write.
 */
export type Grant = Right | `${'read' | 'write'}${':' | '='}${string}` | `key:${string}` | 'no-fork';

export interface Caller {
  readonly name: string;
  readonly may: readonly Grant[];
}

/** These routes show nodes and their state but no messages, so operators who may not read the log can use them too. */
const aboutNodes = [
  '/cluster',
  '/cluster/space',
  '/incidents',
  '/leader',
  '/state',
  '/lamport_time',
  '/openapi.json',
  '/docs',
];

const toChange: readonly Right[] = ['admin'];
const each = (method: string, paths: readonly string[], needs: readonly Right[]) =>
  paths.map((path) => [`${method} ${path}`, needs] as const);
const groupCalls = ['claim', 'end-wait', 'ack', 'fail', 'renew', 'pause', 'resume', 'retry', 'replay', 'discard'].map(
  (call) => `/v1/groups/:name/${call}`,
);
const queueCalls = [
  'jobs',
  'outcomes',
  'claim',
  'renew',
  'complete',
  'fail',
  'retry',
  'cancel',
  'job/cancel',
  'pause',
  'resume',
].map((call) => `/v1/queues/:name/${call}`);
const queueReads = ['job', 'jobs', 'count', 'activity'].map((call) => `/v1/queues/:name/${call}`);

const needed: ReadonlyMap<string, readonly Right[]> = new Map([
  ...each('GET', ['/metrics'], rights),
  ...each('GET', aboutNodes, ['read', 'admin']),
  ...each('GET', ['/messages', '/messages/:id', '/messages/:a/relation/:b', '/live', '/inspect'], ['read']),
  ...each('GET', ['/cluster/archive', '/health', '/health/live', '/health/ready', '/session'], ['read']),
  ...each('GET', ['/append'], ['write']),
  ...each('POST', ['/', '/messages'], ['write']),
  ...each('POST', ['/session', '/session/end'], []),
  ...each('POST', ['/kill', '/metrics/reset', '/chaos/pause', '/chaos/cut', '/chaos/revive', '/chaos/heal'], toChange),
  ...each('PATCH', ['/cluster'], toChange),
  // The handlers of these routes check the rights to each stream that a call names.
  ...['GET', 'PUT', 'DELETE'].flatMap((method) => each(method, ['/v1/stream/*name', '/v1/groups/:name'], [])),
  ...each('GET', ['/v1/streams', '/v1/timers/*name', '/v1/schedules'], []),
  ...each('GET', ['/v1/groups', '/v1/groups/:name/dead', '/v1/socket'], []),
  ...each('POST', ['/v1/stream/*name', '/v1/append', '/v1/truncate', '/v1/delete', '/v1/restore', ...groupCalls], []),
  ...each('PATCH', ['/v1/stream/*name'], []),
  ...each('GET', ['/v1/queues', '/v1/queues/:name', ...queueReads], []),
  ...each('PUT', ['/v1/queues/:name'], []),
  ...each('POST', queueCalls, []),
]);

/** Any one of the returned rights is enough; if there are none, any valid token is. `route` is the router's path pattern. */
export function rightsFor(method: string, route: string): readonly Right[] {
  const needs = needed.get(`${method === 'HEAD' ? 'GET' : method} ${route}`);
  if (!needs) throw new Error(`no rights are listed for ${method} ${route}: add it to http/auth/rights.ts`);
  return needs;
}

/** Whether the call changes the cluster or injects a fault. Such calls go to the audit log (auditLog.ts). */
export const isAudited = (method: string, route: string): boolean => rightsFor(method, route) === toChange;
