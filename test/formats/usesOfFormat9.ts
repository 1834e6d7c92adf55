/**
 * Tells from a node's files which features of log format 9 were really used. No response of a node shows that, because
 * they only save work.
 */
import { isBulkOperation } from '../../database/schema/bulkOperations.ts';
import { openingOf } from '../../database/schema/holders.ts';
import type { LoggedWrite } from '../../database/schema/loggedWrites.ts';
import { writesInFolder } from '../support/storedLog.ts';

function* usesOf({ storedSteps, steps, firstAt }: LoggedWrite): Iterable<string> {
  for (const { head } of storedSteps) if (isBulkOperation(head)) yield head.kind;
  const appends = steps.flatMap(({ head }) => (head.kind === 'append' ? [head] : []));
  const [first] = steps;
  if (first?.head.kind === 'reply' && String(first.messages[0]).includes('"leftOut"') && appends.length > 1)
    yield appends[0]?.finish ? 'complete-many' : 'add-many';

  for (const { head } of steps) {
    if (head.kind === 'group' && head.row.queue?.raises) yield 'raise';
    if ((head.kind === 'append' || head.kind === 'mark') && head.job?.isRun) yield 'run';
    if (head.kind !== 'position') continue;
    const { stream, lease, offset } = head.position;
    if (lease && openingOf(lease) !== undefined) yield 'opening';
    // A shortcut leases or passes a message of its own write.
    const append = appends.find(({ id }) => id === stream);
    if (lease && append?.settings) yield 'take';
    // The leader moves the group `QUEUE.dead` past new dead letters in log format 8 too.
    if (!lease && append && offset > firstAt && !append.name.startsWith('dead/')) yield 'handled';
  }
}

/** The names that `usesOf` gives to the writes in this folder. The node may be running. */
export const usesOfFormat9 = (dataDir: string): ReadonlySet<string> =>
  new Set([...writesInFolder(dataDir)].flatMap((write) => [...usesOf(write)]));

/** What an application with plain jobs and workflows uses without asking for it. */
export const automaticUses = ['addSlots', 'leaseSlots', 'endSlots', 'add-many', 'complete-many', 'take', 'handled'];
