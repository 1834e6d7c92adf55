/** The rights that a token can have. Each call declares those that it needs (./call.ts). Pure. */

/** Which calls need a token: none, only writes, or all except the few that reveal nothing from the log. */
export type TokenFor = 'nothing' | 'writes' | 'all';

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
