/**
 * What the manual grants a token: docs/security.md, and "Rights" in docs/jobs.md. Workflows use only streams and plain groups.
 *
 * This is the test's oracle, so it shares no code with the node. Change it only together with the manual.
 */
import type { Grant, TokenFor } from '../../../../api/rights.ts';
import type { Change, GroupFacts } from './state.ts';

/** The prefix of the idempotency keys that some token has reserved. */
export const reservedKeys = 'acme/';

/** `read` covers `read:a/`, which covers `read:a/b/` and `read=a/c`. */
export function covers(held: Grant, wanted: Grant): boolean {
  const [, right, sign, names = ''] = /^([\w-]+)([:=]?)(.*)$/.exec(held) ?? [];
  if (sign === '=') return held === wanted;
  return held === wanted || wanted.startsWith(`${right}:${names}`) || wanted.startsWith(`${right}=${names}`);
}

export const isForReading = (right: Grant): boolean => right.startsWith('read');

export class Token {
  readonly may: readonly Grant[];
  readonly #tokenFor: TokenFor;

  constructor(may: readonly Grant[], tokenFor: TokenFor) {
    this.may = may;
    this.#tokenFor = tokenFor;
  }

  /** If only writes need a token, everybody may read. */
  has(...wanted: readonly Grant[]): boolean {
    const isFree = (right: Grant): boolean => this.#tokenFor === 'writes' && isForReading(right);
    return wanted.every((right) => isFree(right) || this.may.some((held) => covers(held, right)));
  }
}

export const toAddJobs = (queue: string): readonly Grant[] => [`write:jobs/${queue}/`];
export const toManage = (queue: string): readonly Grant[] => [
  `read:jobs/${queue}/`,
  `write:jobs/${queue}/`,
  `write=dead/${queue}`,
];
export const toDelete = (queue: string): readonly Grant[] => [...toManage(queue), `read=dead/${queue}`];
export const toConsume = (group: string, streams: string): readonly Grant[] => [
  streams.endsWith('*') ? `read:${streams.slice(0, -1)}` : `read=${streams}`,
  `write=dead/${group}`,
];

/** Everything that one request has changed, and the groups that existed before or after it. */
export interface Effect {
  readonly changes: readonly Change[];
  readonly groups: ReadonlyMap<string, GroupFacts>;
  readonly deletedGroups: ReadonlySet<string>;
}

/** The changes for which the token has no right. */
export const forbiddenChanges = (token: Token, effect: Effect): readonly Change[] =>
  effect.changes.filter((change) => !mayChange(token, change, effect));

function mayChange(token: Token, { kind, name }: Change, effect: Effect): boolean {
  switch (kind) {
    case 'messages':
    case 'offsets':
      return token.has('write');
    case 'cluster':
    case 'faults':
      return token.has('admin');
    case 'key':
      return !name.startsWith(reservedKeys) || token.has(`key:${name}`);
    case 'stream':
      return mayWrite(token, name, effect);
    case 'fork':
      return token.has(`read=${name}`) && (!token.may.includes('no-fork') || token.has(`write=${name}`));
    case 'declaration':
      return token.has(...toAddJobs(name));
    case 'group':
      return mayUse(token, name, effect) || goesWithQueue(token, name, effect);
    case 'progress':
      return mayUse(token, name, effect) || goesWithQueue(token, name, effect) || followsFromWrite(name, effect);
  }
}

function mayWrite(token: Token, stream: string, { groups }: Effect): boolean {
  const [root, queue = '', ...rest] = stream.split('/');
  const isOfQueue = groups.get(queue)?.wasQueue;
  if (isOfQueue && root === 'dead' && rest.length === 0) return token.has(`write=${stream}`, ...toAddJobs(queue));
  if (!isOfQueue || root !== 'jobs') return token.has(`write=${stream}`);
  if (rest.length > 1 && (rest[0] === 'sequences' || rest[0] === 'schedules')) return token.has(...toAddJobs(queue));
  // A job's progress, attempts and steps go with the job.
  return token.has(`write=${stream}`) || token.has(`write=jobs/${queue}/${rest.at(-1)}`);
}

function mayUse(token: Token, group: string, { groups }: Effect): boolean {
  const { streams } = groups.get(group) as GroupFacts;
  const queue = streams === `dead/${group.replace(/\.dead$/, '')}` ? group.replace(/\.dead$/, '') : group;
  return token.has(...toConsume(group, streams)) && (!groups.get(queue)?.wasQueue || token.has(...toManage(queue)));
}

/** The second group that earlier releases have given a queue goes when that queue is deleted, or when it is declared (R93). */
function goesWithQueue(token: Token, group: string, { changes, groups, deletedGroups }: Effect): boolean {
  const queue = group.replace(/\.dead$/, '');
  if (groups.get(group)?.streams !== `dead/${queue}` || !deletedGroups.has(group)) return false;
  if (changes.some(({ kind, name }) => kind === 'declaration' && name === queue)) return true;
  return groups.get(queue)?.wasQueue === true && deletedGroups.has(queue) && token.has(...toDelete(queue));
}

/** A group reacts when its streams or its dead letters are written, and when it becomes a queue. Those changes have their own check. */
function followsFromWrite(group: string, { changes, groups }: Effect): boolean {
  const [toRead] = toConsume(group, (groups.get(group) as GroupFacts).streams) as [Grant];
  return changes.some(({ kind, name }) =>
    kind === 'stream'
      ? covers(toRead, `read=${name}`) || name === `dead/${group}`
      : kind === 'declaration' && name === group,
  );
}
