/**
 * The file format of the incident history: a header line with the version, then one JSON array per line. Unreadable lines are
 * skipped, because the last line may be torn and a later release may add new kinds of entries.
 */

import type { Absence, Delay, PastEvent } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { number as isNumber } from '../../protocol/formats/guards.ts';
import { objectIn, valueIn } from '../../protocol/formats/json.ts';
import type { KeptSlice } from './slices.ts';
import type { Tally } from './tally.ts';

export const historyVersion = 1;

export type Entry = { readonly from: number; readonly until: number } & (
  | { readonly kind: 'event'; readonly event: PastEvent }
  | { readonly kind: 'slice'; readonly slice: KeptSlice }
  | { readonly kind: 'absence'; readonly absence: Absence }
  | { readonly kind: 'delay'; readonly delay: Delay }
  /** A liveness marker: the node was running at this time. */
  | { readonly kind: 'sign' }
);

/** The same entry, `ms` later. */
export function moved(entry: Entry, ms: number): Entry {
  const [from, until] = [entry.from + ms, entry.until + ms];
  switch (entry.kind) {
    case 'event':
      return { kind: 'event', from, until, event: { ...entry.event, at: from, ...(entry.event.until && { until }) } };
    case 'slice':
      return { kind: 'slice', from, until, slice: { ...entry.slice, from } };
    case 'absence':
      return { kind: 'absence', from, until, absence: { ...entry.absence, from, to: until } };
    case 'delay':
      return { kind: 'delay', from, until, delay: { ...entry.delay, from, to: until } };
    case 'sign':
      return { kind: 'sign', from, until };
  }
}

export const headerOf = (node: NodeId): string => `${JSON.stringify({ diary: historyVersion, node })}\n`;
/** Whether the file is this node's history, in a version that this release can read. */
export function isHistoryOf(node: NodeId, text: string): boolean {
  const header = objectIn(text.slice(0, text.indexOf('\n')));
  return header.diary === historyVersion && header.node === node;
}

const packed = ({ done, failed, maxMs, ended, waiting }: Tally) => [
  done,
  failed,
  Math.round(maxMs * 10) / 10,
  ended,
  waiting,
];

export function lineOf(entry: Entry): string {
  return `${JSON.stringify(fieldsOf(entry))}\n`;
}
function fieldsOf(entry: Entry): readonly unknown[] {
  switch (entry.kind) {
    case 'event':
      return ['e', entry.event];
    case 'slice': {
      const { from, ms, writes, reads } = entry.slice;
      return ['s', from, ms, packed(writes), packed(reads)];
    }
    case 'absence':
      return ['a', entry.absence];
    case 'delay':
      return ['d', entry.delay];
    case 'sign':
      return ['t', entry.from];
  }
}

export const entriesIn = (text: string): readonly Entry[] =>
  text.split('\n').flatMap((line) => {
    const entry = entryIn(valueIn(line));
    return entry ? [entry] : [];
  });

function entryIn(fields: unknown): Entry | null {
  if (!Array.isArray(fields)) return null;
  const [kind, first, ms, writes, reads] = fields as unknown[];
  if (kind === 't') return isNumber(first) ? { kind: 'sign', from: first, until: first } : null;
  if (kind === 's') {
    const [written, read] = [unpacked(writes), unpacked(reads)];
    if (!isNumber(first) || !isNumber(ms) || !written || !read) return null;
    return { kind: 'slice', from: first, until: first + ms, slice: { from: first, ms, writes: written, reads: read } };
  }
  if (typeof first !== 'object' || first === null) return null;
  const { at, until = at } = first as Partial<PastEvent>;
  if (kind === 'e' && isNumber(at) && isNumber(until))
    return { kind: 'event', from: at, until, event: first as PastEvent };
  const { from, to } = first as Partial<Absence>;
  if (!isNumber(from) || !isNumber(to)) return null;
  if (kind === 'd') return { kind: 'delay', from, until: to, delay: first as Delay };
  return kind === 'a' ? { kind: 'absence', from, until: to, absence: first as Absence } : null;
}

function unpacked(fields: unknown): Tally | null {
  if (!Array.isArray(fields)) return null;
  const [done, failed, maxMs, ended, waiting] = fields as unknown[];
  const isCounts = (counts: unknown): counts is number[] => Array.isArray(counts) && counts.every(isNumber);
  if (!isNumber(done) || !isNumber(failed) || !isNumber(maxMs) || !isCounts(ended) || !isCounts(waiting)) return null;
  return { done, failed, maxMs, ended, waiting };
}
