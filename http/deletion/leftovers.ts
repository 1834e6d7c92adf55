/** Removes the copies that deleted streams leave behind: their snapshots and their dead letters. Both steps are safe to repeat. */

import type { StreamsView } from '../../actors/facade.ts';
import { HttpError, orThrow } from '../../api/errors.ts';
import { countOpenLetters } from '../../database/reading/groupState.ts';
import { covers } from '../../database/schema/groupRows.ts';
import { streamsOf } from '../../database/schema/jobNames.ts';
import type { StreamRequest } from '../../database/schema/requests.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { OpenLetters, requestsFor } from '../deadLetters/letters.ts';
import { archiveWaitFor, withArchiveWait } from '../load/archiveWait.ts';
import { type WriteNeeds, write } from '../streams/calls.ts';
import { readWith } from '../streams/reader.ts';
import { viewAt } from '../streams/views.ts';

export interface Deleted {
  readonly names: readonly string[];
  /** A Lamport time at which they were gone. */
  readonly token: Lamport;
  /** Deleting idle or finished streams is a cleanup, like an expiry. It must not give up failures that nobody has looked at. */
  readonly isCleanup: boolean;
}

/** Resolves with a Lamport time that covers its writes. */
export function removeLeftovers(edge: WriteNeeds, deleted: Deleted, timeoutMs: number): Promise<Lamport> {
  return remove(edge, deleted, timeoutMs).catch((error) => {
    if (!(error instanceof HttpError)) throw error;
    const detail = `${error.detail}; a deleted stream may still have its snapshot or dead letters, so delete it again`;
    throw new HttpError(error.code, detail, undefined, { outcome: 'unknown' });
  });
}

async function remove(edge: WriteNeeds, deleted: Deleted, timeoutMs: number): Promise<Lamport> {
  let { token } = deleted;
  const view = orThrow(await viewAt(edge.node, { timeoutMs, lamportTime: token }));
  const carryOut = async (head: StreamRequest): Promise<void> => {
    const result = orThrow(await write(edge, [{ head, messages: [] }], { timeoutMs, lamportTime: undefined }));
    token = Math.max(token, result.token);
  };
  // A stream may have been created again.
  const gone = deleted.names.filter((name) => view.table.named(name)?.isDeleted !== false);
  // The library never keeps a snapshot, so a kept stream of that name holds something else.
  const snapshots = gone
    .flatMap((name) => view.table.named(`snapshots/${name}`) ?? [])
    .filter((row) => !row.settings.keep);
  await Promise.all(snapshots.map(({ name }) => carryOut({ kind: 'delete', name })));
  if (!deleted.isCleanup) for await (const request of discardsFor(edge, view, gone, timeoutMs)) await carryOut(request);
  return token;
}

/** Discarding is enough, because a finished letter goes by itself once its stream is gone (R74). */
async function* discardsFor({ node }: WriteNeeds, view: StreamsView, names: readonly string[], timeoutMs: number) {
  const { table } = view;
  const streams = withArchiveWait(node.streams, archiveWaitFor(timeoutMs));
  const readersOf = (name: string) => table.groups.covering(name).filter(({ row }) => covers(row.streams, name));
  const wanted = new Set<string | null>(names);
  const choice = { stream: null, letters: null, contains: names.length === 1 ? names[0] : undefined };
  for (const group of new Set(names.flatMap(readersOf))) {
    // A job's letter is meant to outlive its record.
    if (group.row.streams === streamsOf(group.row.name) || countOpenLetters(table, group) === 0) continue;
    for (const open = new OpenLetters(streams, view, group, choice); !open.isDone;) {
      const letters = orThrow(await readWith(streams, open.next())).filter(({ stream }) => wanted.has(stream));
      yield* requestsFor(group, letters, false);
    }
  }
}
