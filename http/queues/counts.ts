/** `GET /v1/queues` and `GET /v1/queues/NAME`: the settings of queues, and how many jobs they have in each state. */

import type { AnswerOf } from '../../api/call.ts';
import { mediaTypes } from '../../api/content.ts';
import { queueSettingsOf } from '../../api/mapping/queueSettings.ts';
import * as api from '../../api/queues.ts';
import { countsOf, isActive } from '../../database/reading/jobState.ts';
import { send } from '../answer/answer.ts';
import { denialToLook } from '../groups/calls.ts';
import { summaryBytes } from '../groups/listing.ts';
import { answered, route } from '../routing/route.ts';
import { viewToRead } from '../streams/views.ts';
import type { Queue } from './calls.ts';
import { finishRead, queueToRead } from './reads.ts';

const summaryOf = ({ view, group }: Queue): AnswerOf<typeof api.getQueue> => ({
  ...queueSettingsOf(group.row),
  counts: isActive(group) ? countsOf(view.table, group) : undefined,
});

export const listQueues = route(api.listQueues, async ({ edge, ctx, turn, query }) => {
  const view = await viewToRead(edge.node, ctx, query);
  await turn.expect(view.table.groups.all.length * summaryBytes);
  const lines = view.table.groups.all
    .filter(({ row }) => row.queue && !denialToLook(edge, ctx, row))
    .sort((a, b) => (a.row.name < b.row.name ? -1 : 1))
    .map((group) => `${JSON.stringify(summaryOf({ view, group }))}\n`);
  send(ctx, 200, mediaTypes.ndjson, lines.join(''));
  return answered;
});

export const getQueue = route(api.getQueue, async ({ edge, ctx, params, query }) =>
  finishRead(edge, ctx, summaryOf(await queueToRead(edge, ctx, params.name, query))),
);
