/** What a write's node checks in its own table, before or after the leader decides. */
import type { IncomingHttpHeaders } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { isError, type NodeFacade, type StreamsView } from '../../actors/facade.ts';
import { HttpError, orThrow } from '../../api/errors.ts';
import { defaultTimeoutMs } from '../../api/parsing/query.ts';
import { settingHeaders } from '../../api/streamHeaders.ts';
import { streamLimits } from '../../database/schema/limits.ts';
import type { StreamId } from '../../database/schema/rows.ts';
import type { Result } from './calls.ts';
import { createRequestOf } from './headers.ts';
import { viewAt } from './views.ts';

/** The table once it includes this write. Undefined if the node has lost it meanwhile, for example because it is stopping. */
export async function tableAfter(node: NodeFacade, { at }: Result): Promise<StreamsView['table'] | undefined> {
  const now = node.streams.view();
  if (now.kind === 'view' && now.commit >= at) return now.table;
  const view = await viewAt(node, { lamportTime: at, timeoutMs: defaultTimeoutMs });
  return view instanceof HttpError ? undefined : view.table;
}

const settingNames = settingHeaders.map(({ name }) => name);
const lowerSettingNames = settingNames.map((name) => name.toLowerCase());
export const hasSettings = (headers: IncomingHttpHeaders): boolean =>
  lowerSettingNames.some((name) => headers[name] !== undefined);

/** Refuses a write whose headers ask for settings that the stream does not have. The leader reports a missing stream. */
export async function requireSettings(
  node: NodeFacade,
  name: string,
  headers: IncomingHttpHeaders,
  timeoutMs: number,
): Promise<void> {
  const wanted = orThrow(createRequestOf(name, { ...headers, 'content-type': undefined }));
  const view = orThrow(await viewAt(node, { linearizable: true, timeoutMs }));
  const row = view.table.named(name);
  if (!row || row.isDeleted) return;
  const { keep, ttlSeconds, expiresAt, fork } = row.settings;
  const matches: Record<string, boolean> = {
    'Stream-Keep': wanted.keep === keep,
    'Stream-TTL': wanted.ttlSeconds === ttlSeconds,
    'Stream-Expires-At': wanted.expiresAt === expiresAt,
    'Stream-Forked-From': wanted.fork?.source === view.table.sourceOf(row)?.name,
    'Stream-Fork-Offset': wanted.fork?.offset === fork?.offset,
    'Stream-Fork-Sub-Offset': wanted.fork?.subOffset === fork?.subOffset,
  };
  const header = settingNames.find((each) => headers[each.toLowerCase()] !== undefined && !matches[each]);
  if (header === undefined) return;
  const detail = `the stream ${JSON.stringify(name)} does not have this ${header}, and only PATCH changes its settings`;
  throw new HttpError('STREAM_CONFLICT', detail, { stream: name });
}

const firstRequestWaitMs = 5_000;
const pollMs = 50;

/**
 * Judges an unknown producer that does not begin at 0. Either this request has overtaken its first one, which then arrives soon, or
 * it was forgotten. The protocol's response to a gap makes clients retry, so a forgotten producer would never stop. Producers are
 * only forgotten at a limit, so there is no need to wait while the table is far from both.
 */
export async function isForgotten(
  node: NodeFacade,
  id: StreamId,
  producer: string,
  timeoutMs: number,
): Promise<boolean> {
  const deadline = performance.now() + Math.min(timeoutMs, firstRequestWaitMs);
  for (; ; await sleep(pollMs)) {
    const view = node.streams.view();
    if (isError(view)) return false;
    const known = view.table.producersOf(id);
    const fill = Math.max(
      known.size / streamLimits.producersInStream,
      view.table.producerCount / streamLimits.producers,
    );
    if (fill < 0.5 || known.has(producer)) return false;
    if (performance.now() >= deadline) return true;
  }
}
