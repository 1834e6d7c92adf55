/** Fetches the newest messages for the overview, because the feed only delivers those that come after the subscription. */
import type { MessageView } from '../actors/observation.ts';
import { log } from './log.ts';
import { shortened } from './messages/rowWindow.ts';
import { logSource } from './messages/source.ts';

export async function readNewest(count: number): Promise<readonly MessageView[]> {
  const { rows } = await logSource(log.session()).before(Infinity, count, new AbortController().signal);
  return rows.map((row) => shortened(row) as MessageView);
}
