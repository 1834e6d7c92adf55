/** Says which other jobs a deletion or a discard would end, before the user confirms it. */

import { Attempts } from '../../client/raw.ts';
import type { CommandContext } from './clientCommand.ts';
import { counted } from './counted.ts';
import type { JobFilter } from './queueCalls.ts';
import { StreamCalls } from './streamCalls.ts';

/** An empty filter stands for the deletion of the queue. Resolves with whether there are any such jobs. */
export async function warnOfRelatives(
  queue: string,
  filters: Iterable<JobFilter>,
  context: CommandContext,
): Promise<boolean> {
  let descendants = 0;
  let parents = 0;
  for (const body of filters) {
    const input = { params: { name: queue }, body, expects: 'parents', tries: new Attempts('read') } as const;
    const found = await new StreamCalls(context).call('POST /v1/queues/:name/relatives', input);
    descendants += found.descendants;
    parents += found.parents;
  }
  if (descendants > 0)
    context.warn(
      `This also cancels ${counted(descendants, 'unfinished job')} that these jobs have called, in whatever queue.\n`,
    );
  if (parents > 0)
    context.warn(`It fails a call of ${counted(parents, 'parent job')} in other queues, which can end them.\n`);
  return descendants + parents > 0;
}
