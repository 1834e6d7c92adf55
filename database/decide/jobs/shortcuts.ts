/**
 * Decides the *shortcuts* at the end of a write (R98, R99). Each saves its writer a claim, and is only a wish: if the group does not allow
 * it now, the write goes ahead, and the group delivers the messages as usual.
 *
 * Each becomes exactly one operation, so its Lamport time follows from the request. That is how a repeat finds its leases.
 */

import { isActive, queueOf } from '../../reading/jobState.ts';
import { offsetText } from '../../schema/envelopes.ts';
import type { PassRequest, ShortcutRequest, TakeRequest } from '../../schema/groupRequests.ts';
import { covers, startOf } from '../../schema/groupRows.ts';
import { plainMetadata } from '../../schema/jobMetadata.ts';
import type { AppendOperation, Operation } from '../../schema/operations.ts';
import { keptAppend } from '../../schema/requests.ts';
import type { Step } from '../../schema/steps.ts';
import type { Group } from '../../table/groups/group.ts';
import { leaseOn } from '../groups/leases.ts';
import { appendIn, type Journal } from '../streams/journal.ts';
import { logWithFollowUps } from './followUps.ts';

export interface Shortcut {
  readonly head: Operation;
  /** Logs what must follow the write. */
  readonly afterwards?: (journal: Journal) => void;
}

/** A reply without a message changes nothing. */
const declined: Shortcut = { head: { kind: 'reply' } };

interface Now extends Omit<Journal, 'log'> {
  /** Whether this worker must leave a new stream to the claims of others (R122). */
  mustYield(group: Group, worker: string): boolean;
}

/** `steps` are the operations of the write so far, and the table has all of them. */
export function decideShortcut(now: Now, request: ShortcutRequest, steps: readonly Step<Operation>[]): Shortcut {
  const group = now.table.groups.get(request.group);
  const step = steps.find(({ head }) => head.kind === 'append' && head.name === request.stream);
  if (!group || !step?.messages.length || !covers(group.row.streams, request.stream)) return declined;
  const append = step.head as AppendOperation;
  const isHeldUp = group.row.isPaused || group.needsSweep || group.isLimited(now.moment.clock);
  if (isHeldUp || append.finish || group.held.has(append.id)) return declined;
  const shortcut = request.kind === 'take' ? take(now, group, append, request) : pass(now, group, append, request);
  return shortcut ?? declined;
}

function take(
  { table, moment, mustYield }: Now,
  group: Group,
  append: AppendOperation,
  request: TakeRequest,
): Shortcut | undefined {
  const { id, settings, job } = append;
  const { queue } = group.row;
  if (!settings || table.get(id)?.count !== 1 || group.positionIn(id).count > 0) return undefined;
  if (queue && !(isActive(group) && job === plainMetadata('waiting'))) return undefined;
  if ((queue || !request.isOutOfTurn) && group.nextTurn(moment.clock)?.stream !== id) return undefined;
  if (mustYield(group, request.worker)) return undefined;
  return {
    head: leaseOn(group, { stream: id, allowance: 1 }, { worker: request.worker, max: 1, isSupervised: true }, moment),
  };
}

function pass(now: Now, group: Group, append: AppendOperation, { report }: PassRequest): Shortcut | undefined {
  const { id, earlier } = append;
  const row = now.table.get(id);
  const hasCaughtUp = group.positionIn(id).count === earlier && group.letters.countWaitingIn(id) === 0;
  if (!row || !hasCaughtUp || group.row.queue) return undefined;
  const head = { kind: 'position', position: startOf(group.row.id, id, row.tail, row.count) } as const;
  if (!report) return { head };
  const request = keptAppend(report.stream);
  const messages = [withOffset(report.json, row.tail)];
  if (queueOf(now.table, report.stream) || !appendIn(now, request, messages)) return undefined;
  const afterwards = (journal: Journal): void => {
    // The group has passed the messages by now, so the limits must not refuse the report any more.
    const limits = { ...journal.limits, streams: Infinity, keptBytes: Infinity };
    const reported = appendIn({ table: journal.table, moment: journal.moment, limits }, request, messages);
    if (reported) logWithFollowUps(journal, [{ head: reported, messages }]);
  };
  return { head, afterwards };
}

/** `json` is an object. */
function withOffset(json: string, offset: number): Buffer {
  const members = json.slice(1).trimStart();
  return Buffer.from(`{"offset":"${offsetText(offset)}"${members === '}' ? '' : ','}${members}`);
}
