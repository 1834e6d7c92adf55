/** Says what the rescue of a damaged or incomplete compacted log loses (R155). Pure. */

import type { Loss, Losses } from '../../actors/store/salvage/salvage.ts';
import type { Index } from '../../protocol/epoch.ts';

const wordsOfRange = ({ from, to }: Losses['holes'][number]): string => (from === to ? `${from}` : `${from} to ${to}`);

function wordsOfLoss({ name, messages, losesInherited }: Loss): string {
  const own = messages === 0 ? [] : [`${messages} ${messages === 1 ? 'message' : 'messages'}`];
  return `  ${name} loses ${[...own, ...(losesInherited ? ['messages of its source'] : [])].join(', and ')}`;
}

/** `last` is the last entry that can be read. */
export function wordsOfLosses({ holes, streamsEnd, streams }: Losses, last: Index): string {
  const lines = [`The log is compacted, and damaged or incomplete. What can be read of it ends with entry ${last}.`];
  if (holes.length > 0)
    lines.push(
      `- These entries cannot be read, and their idempotency keys are forgotten: ${holes.map(wordsOfRange).join(', ')}.`,
    );
  const end = streamsEnd
    ? `entry ${streamsEnd.index} (${new Date(streamsEnd.seconds * 1000).toISOString()})`
    : 'that last entry';
  lines.push(`- Streams, groups and jobs are saved as of ${end}. Later changes to them are lost.`);
  if (streams.length === 0) lines.push('- No stream lacks any earlier message.');
  else
    lines.push(
      '- These streams lack messages. Each is truncated up to its last missing one, which cancels a job that is still open:',
      ...streams.map(wordsOfLoss),
    );
  lines.push('The old files stay in the folder, named quarantined-…, until you delete them.');
  return `${lines.join('\n')}\n`;
}
