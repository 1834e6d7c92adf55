/**
 * The rules of the forwarding model, each of which a test can disable, and the parameters that set the size of its world.
 */

/** The description of each rule, keyed by its name for `--break`. The numbers refer to docs/how-it-works.md. */
export const forwardingRules = {
  answersWhenCommitted: 'R10: a write is answered when it is committed, not when it is appended',
  oneUnresolvedSend: 'R10a: a write is not sent again while its last send is unresolved',
  freshNumber: 'R10a: every send has a fresh n',
  numbersSpanPeers: 'R10a: n increases across all peers and local writes, not per connection',
  tagNamesBoot: 'R10a: a tag names the boot of its origin',
  laterBarrier: 'R10a (b): only the barrier of an epoch after that of the send proves absence',
  committedBarrier: 'R10a (b): that barrier must be committed in the local log',
  greetingJudgesOlder: 'R10a (c): a handshake says nothing about sends on its own connection',
  countsEveryAppend: 'R24: a handshake reports all appended writes, committed or not',
  greetsWhileLeading: 'R24: a handshake names an epoch only while its node leads it in this boot',
  stampsEpoch: 'R24: a leader appends a forwarded write only if it is meant for its own epoch',
  dropsWithConnection: 'R24: forwarded writes that are not yet appended are dropped with their connection',
  dropsBeforeGreeting: 'R24: those writes are dropped before the next HELLO is answered',
  waitsForGreeting: 'R24: nothing is forwarded on a connection before its handshake completes',
  certainIsTrue: 'R24: a write is reported as not done only if it was never appended',
  forgetsByKeys: 'R10b: only newer keys evict a key from the table, not messages without a key',
  keysLast: 'R10c: a leader refuses a new key rather than forget one that is less than ten minutes old',
  judgesSince: 'R10d: a retry whose key may have been forgotten is not appended',
} as const;

export type ForwardingRule = keyof typeof forwardingRules;
export type ForwardingRules = Readonly<Record<ForwardingRule, boolean>>;

export const allForwardingRules = Object.fromEntries(
  Object.keys(forwardingRules).map((rule) => [rule, true]),
) as ForwardingRules;

export interface ForwardingWorld {
  /** The total number of epochs, including the initial one. */
  readonly epochs: number;
  /** Client writes at the gateway, which is n1. */
  readonly writes: number;
  /** The total number of sends, including resends. */
  readonly sends: number;
  /** How many connections may close spontaneously. */
  readonly closes: number;
  readonly crashes: number;
  /** Writes that a leader refuses although it could append them. */
  readonly refusals: number;
  /** How often a leader may pause appending, as it does for a leadership transfer (R17). */
  readonly drains: number;
  /** How often a leader may step down by itself (check quorum, R16). */
  readonly resignations: number;
  /** Whether write 2 is a retry of write 1, with the same key, by a client that does not know the outcome. */
  readonly repeats: boolean;
  /** How many messages of other clients a leader appends: `others` without a key, `otherKeys` each with its own. */
  readonly others: number;
  readonly otherKeys: number;
  /** How often ten minutes may pass. Once is enough. */
  readonly waits: number;
  /** The index of the initial leader. 0 is the gateway itself. */
  readonly leader: number;
  /** Whether to check liveness too: from every state, all sends must be resolved once the faults stop. */
  readonly settles: boolean;
}

export const smallForwardingWorld: ForwardingWorld = {
  epochs: 2,
  writes: 1,
  sends: 2,
  closes: 0,
  crashes: 0,
  refusals: 0,
  drains: 0,
  resignations: 0,
  repeats: false,
  others: 0,
  otherKeys: 0,
  waits: 0,
  leader: 1,
  settles: false,
};
