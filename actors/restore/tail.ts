/**
 * The tail of a timeline: the batches that only deltas hold. It is about as large as a chunk at most, so it stays in memory, where
 * a running cluster cannot delete it.
 *
 * Deltas may overlap each other and the last chunk. A cluster that was started from copied disks may also have written some that
 * continue another history. So every join is checked, and the chain that reaches furthest wins.
 */

import type { Boundary } from '../../database/reading/archiveObject.ts';
import { type DeltaName, nameOfDelta } from '../../protocol/archive/names.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { ArchiveError, type Task } from '../archive/tasks.ts';
import { orDamage, type Source } from './timelines.ts';

export interface Tail {
  readonly batches: readonly Batch[];
  /** Why the batches end before a delta that should be reachable, or null if they do not. */
  readonly fault: ArchiveError | null;
  /** The deltas that cannot be read, even if others replace them. */
  readonly damage: readonly ArchiveError[];
  /** The names of the deltas that continue another history. */
  readonly foreign: readonly string[];
}
export const noTail: Tail = { batches: [], fault: null, damage: [], foreign: [] };

type Mark = Pick<Boundary, 'index' | 'crc'>;
/** The end of a chain of deltas, and what the last of them added to it. */
interface Link extends Mark {
  readonly previous: Link | null;
  readonly batches: readonly Batch[];
  readonly isForeign: boolean;
}
interface Delta {
  readonly before: Mark;
  readonly batches: readonly Batch[];
}

/** Most deltas are tiny, so the time goes into round trips. */
const deltasAhead = 16;

function* download({ bucket }: Source, delta: DeltaName): Task<Delta> {
  const name = nameOfDelta(delta);
  const head = yield* bucket.head(name);
  if (head.before.index + 1 !== delta.firstIndex || head.end.index !== delta.lastIndex)
    throw new ArchiveError('corrupt', `the object ${name} holds another part of the log than its name says`);
  const blocks: Batch[][] = [];
  for (const at of head.blocks.keys()) blocks.push(yield* bucket.block(name, head, at));
  return { before: head.before, batches: blocks.flat() };
}

const passesThrough = ({ before, batches }: Delta, { index, crc }: Mark): boolean =>
  (before.index === index ? before : batches.find(({ endIndex }) => endIndex === index))?.crc === crc;

export function* tailAfter(source: Source, chunksEnd: Mark, listed: readonly DeltaName[]): Task<Tail> {
  // In this order, every end that a delta could continue is known before its turn comes.
  const names = listed.filter(({ lastIndex }) => lastIndex > chunksEnd.index).sort((a, b) => a.lastIndex - b.lastIndex);
  const fetch = (name: DeltaName): (() => Task<Delta>) => source.tasks.fork(download(source, name));
  const ahead = names.slice(0, deltasAhead).map(fetch);
  let furthest: Link = { ...chunksEnd, previous: null, batches: [], isForeign: false };
  const links = [furthest];
  const foreign: string[] = [];
  const damage: ArchiveError[] = [];
  const unreached: { readonly name: DeltaName; readonly damage: ArchiveError | null }[] = [];
  for (const [i, name] of names.entries()) {
    ahead.push(...names.slice(i + deltasAhead, i + deltasAhead + 1).map(fetch));
    const delta = yield* orDamage((ahead.shift() as () => Task<Delta>)());
    const spanned = links.filter(({ index }) => index + 1 >= name.firstIndex && index < name.lastIndex);
    if (delta instanceof ArchiveError) damage.push(delta);
    if (delta instanceof ArchiveError || spanned.length === 0) {
      unreached.push({ name, damage: delta instanceof ArchiveError ? delta : null });
      continue;
    }
    const previous = spanned.findLast((link) => !link.isForeign && passesThrough(delta, link)) ?? null;
    const batches = previous ? delta.batches.filter(({ baseIndex }) => baseIndex > previous.index) : [];
    const { crc } = delta.batches.at(-1) as Batch;
    const link = { index: name.lastIndex, crc, previous, batches, isForeign: !previous };
    links.push(link);
    if (link.isForeign) foreign.push(nameOfDelta(name));
    else if (link.index > furthest.index) furthest = link;
  }
  const chain: Link[] = [];
  for (let link: Link | null = furthest; link; link = link.previous) chain.push(link);
  const lost = unreached.find(({ name }) => name.lastIndex > furthest.index);
  const fault = lost && (lost.damage ?? missingBefore(nameOfDelta(lost.name)));
  return { batches: chain.reverse().flatMap(({ batches }) => batches), fault: fault ?? null, damage, foreign };
}

export const missingBefore = (name: string): ArchiveError =>
  new ArchiveError('missing', `the object before ${name} is missing`);
