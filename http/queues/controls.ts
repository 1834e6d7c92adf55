/** Declaring, changing, pausing and resuming a queue. */

import type { BodyOf } from '../../api/call.ts';
import { invalid } from '../../api/errors.ts';
import { backoffError, putRequestOf } from '../../api/mapping/groupSettings.ts';
import { queueSettingsOf } from '../../api/mapping/queueSettings.ts';
import * as api from '../../api/queueControls.ts';
import { prefixOf } from '../../database/schema/jobNames.ts';
import type { StreamRequest } from '../../database/schema/requests.ts';
import { control } from '../groups/writes.ts';
import { nextToken } from '../request/lamportTime.ts';
import { route } from '../routing/route.ts';
import { setFormatHeader, setHeaders } from '../streams/answers.ts';
import { changeQueue, declareQueue, findQueue } from './calls.ts';

export const putQueue = route(api.putQueue, async ({ edge, ctx, params: { name }, body, write }) => {
  try {
    const error = backoffError(body);
    if (error) throw invalid(error);
    let queue = await declareQueue(edge, ctx, name, write, true);
    for (const change of changesOf(name, body)) queue = await changeQueue(edge, name, change, write);
    setHeaders(ctx, { 'Lamport-Time': nextToken(write.lamportTime, queue.view.commit) });
    return queueSettingsOf(queue.group.row);
  } finally {
    setFormatHeader(edge.node, ctx); // A client learns the log format even if it is refused.
  }
});

/** Each change takes a write of its own, because no two requests of a write may change the same group. */
function changesOf(name: string, { keep_finished: keep, ...settings }: BodyOf<typeof api.putQueue>): StreamRequest[] {
  const changes: StreamRequest[] = [];
  if (api.hasSettings(settings)) changes.push(putRequestOf(name, `${prefixOf(name)}*`, settings));
  if (keep) changes.push({ kind: 'putQueue', name, keep, isRestoring: null });
  return changes;
}

export const pauseQueue = route(api.pauseQueue, async ({ edge, ctx, params: { name }, write }) => {
  await declareQueue(edge, ctx, name, write);
  return control(edge, ctx, name, write, 'pause');
});

export const resumeQueue = route(api.resumeQueue, async ({ edge, ctx, params: { name }, write }) => {
  await findQueue(edge, name, write);
  return control(edge, ctx, name, write, 'resume');
});
