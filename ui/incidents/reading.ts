/**
 * Parses and validates incident history: a response of `GET /incidents`, or an untrusted file that the user opened. Pure.
 *
 * We take only the nodes' raw records, and derive the incidents from them again. Data from another release is therefore shown in
 * the same way, and anything that this release does not know is left out.
 */

import type { IncidentsView, NodePast, PastEvent, Slice, Waits } from '../../api/incidentShapes.ts';
import { judge } from '../../diagnosis/incidents/judge.ts';
import { isObject } from '../json.ts';

/** Why a file cannot be shown. `detail` locates the problem. */
export interface Unreadable {
  readonly why: 'tooLong' | 'notText' | 'empty' | 'damaged' | 'foreign';
  readonly detail: string;
}
/** More than a week of history from seven nodes needs. */
export const maxFileBytes = 100_000_000;

export function readSaved(bytes: Uint8Array): IncidentsView | Unreadable {
  if (bytes.length > maxFileBytes) return { why: 'tooLong', detail: `${Math.round(bytes.length / 1e6)} MB` };
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return { why: 'notText', detail: '' };
  }
  if (text.includes('\0')) return { why: 'notText', detail: '' }; // UTF-16 without a byte order mark passes for UTF-8.
  if (text.trim() === '') return { why: 'empty', detail: '' };
  let said: unknown;
  try {
    said = JSON.parse(text);
  } catch (error) {
    return { why: 'damaged', detail: error instanceof Error ? error.message : '' };
  }
  return viewIn(said);
}

// ------------------------------------------------------------------------------------------------------ validation

type Shape = (value: unknown) => boolean;
const number: Shape = (value) => typeof value === 'number' && Number.isFinite(value);
const text: Shape = (value) => typeof value === 'string';
const orNull =
  (shape: Shape): Shape =>
  (value) =>
    value === null || shape(value);
const maybe =
  (shape: Shape): Shape =>
  (value) =>
    value === undefined || shape(value);
const list =
  (shape: Shape): Shape =>
  (value) =>
    Array.isArray(value) && value.every(shape);
const record =
  (shapes: Readonly<Record<string, Shape>>): Shape =>
  (value) =>
    isObject(value) && Object.entries(shapes).every(([name, shape]) => shape(value[name]));

const event = record({
  at: number,
  kind: text,
  ...Object.fromEntries(
    ['epoch', 'leader', 'peer', 'ms', 'until', 'first_id', 'format', 'seconds', 'bytes', 'revision']
      .concat('ahead_ms', 'others_ms', 'failures')
      .map((name) => [name, maybe(number)]),
  ),
  ...Object.fromEntries(['why', 'release', 'call', 'outcome', 'sickness'].map((name) => [name, maybe(text)])),
  voters: maybe(list(number)),
} satisfies Partial<Record<keyof PastEvent, Shape>>);
const waits = record({
  done: number,
  failed: number,
  waiting: number,
  p50_ms: orNull(number),
  p99_ms: orNull(number),
  max_ms: orNull(number),
} satisfies Record<keyof Waits, Shape>);
const slice = record({ from: number, ms: number, writes: waits, reads: waits } satisfies Record<keyof Slice, Shape>);
const past = {
  id: number,
  heard: (value) => ['itself', 'answered', 'unreachable'].includes(value as string),
  clock: orNull(record({ ahead_ms: number, within_ms: number })),
  since: orNull(number),
  events: list(event),
  slices: list(slice),
  absences: list(record({ from: number, to: number, kind: text })),
  delays: maybe(
    list(
      record({
        calls: text,
        from: number,
        to: number,
        max_ms: number,
        failed: number,
        waited: number,
        waiting: number,
      }),
    ),
  ),
  until: maybe(number),
} satisfies Record<keyof NodePast, Shape>;
const head = { node: number, from: number, to: number, known_until: number } as const;

/** An old file may say that a node was `too_old` to keep a history. Like an unreachable node, it has added nothing. */
const migrateHistory = (one: NodePast): NodePast =>
  isObject(one) && `${one.heard}` === 'too_old' ? { ...one, heard: 'unreachable' } : one;

export function viewIn(said: unknown): IncidentsView | Unreadable {
  const wrong = (detail: string): Unreadable => ({ why: 'foreign', detail });
  if (!isObject(said)) return wrong('{');
  const missing = Object.entries(head).find(([name, shape]) => !shape(said[name]))?.[0];
  if (missing !== undefined) return wrong(missing);
  const { node, from, to, known_until, nodes: saved } = said as unknown as IncidentsView;
  if (!Array.isArray(saved) || saved.length === 0) return wrong('nodes');
  const nodes = saved.map(migrateHistory);
  for (const [i, one] of (nodes as readonly unknown[]).entries()) {
    const bad = isObject(one) ? Object.entries(past).find(([name, shape]) => !shape(one[name]))?.[0] : '';
    if (bad !== undefined) return wrong(`nodes[${i}]${bad && `.${bad}`}`);
  }
  return { node, from, to, nodes, ...judge(nodes, from, known_until) };
}
