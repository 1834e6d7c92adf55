/** Describes trace events in words for the space-time page. Pure. */
import type { NodeEventName } from '../../actors/observation.ts';
import { ownerOf, roundOf } from '../cluster.ts';
import { eventNameIn } from '../eventNames.ts';
import type { Language } from '../words.ts';
import type { Fate, Relation } from './causal.ts';
import type { Traced } from './record.ts';
import type { TraceWords } from './words.ts';

/** Labels for events in the diagram, where there is little space and no column for context. The longest comes first. */
const beside: Readonly<Record<Language, Readonly<Partial<Record<NodeEventName, readonly string[]>>>>> = {
  en: { 'lost the leader': ['lost the leader', 'no leader'], cut: ['lost contact'], connected: ['link up'] },
  es: {
    'lost the leader': ['perdió al líder', 'sin líder'],
    cut: ['perdió el contacto', 'sin contacto'],
    connected: ['enlazado'],
  },
};

export interface TextContext {
  readonly language: Language;
  readonly words: TraceWords;
  readonly count: (value: number) => string;
}

const isCommit = ({ kind, what }: Traced): boolean => kind === 'local' && what === 'commits';
/** Explains why a node could commit. A follower may commit before the leader, which is not a bug (R8a). */
export function sayWhy(event: Traced, w: TraceWords): string {
  if (!isCommit(event) || !event.epoch) return '';
  const leader = ownerOf(event.epoch);
  return leader === event.node ? w.byMajority : w.byWord(leader);
}

/** Describes the event, without its node and time. */
export function sayWhat(event: Traced, { language, words: w, count }: TextContext): string {
  if (isCommit(event)) return w.commits;
  if (event.kind === 'local' || event.peer === undefined) {
    const epoch = event.epoch === undefined || event.epoch === 0 ? '' : `, ${w.inEpoch(count(roundOf(event.epoch)))}`;
    return eventNameIn(language, event.what) + epoch;
  }
  return event.kind === 'send' ? w.sends(event.what, event.peer) : w.receives(event.what, event.peer);
}
/** Alternative labels for a local event in the diagram, longest first. */
export function sayBeside(event: Traced, { language, words: w, count }: TextContext): readonly string[] {
  const { what, epoch } = event;
  if (isCommit(event)) return [`${w.commits} ${spanOf(event, count)}`, w.commits, '✓'];
  const name = eventNameIn(language, what);
  if ((what === 'follows' || what === 'promises') && epoch) return [`${name} ${ownerOf(epoch)}`, name];
  return (Object.hasOwn(beside[language], what) && beside[language][what as NodeEventName]) || [name];
}
export function spanOf({ ids }: Traced, count: TextContext['count']): string {
  if (ids === undefined) return '';
  const [first, last] = ids;
  return first === last ? count(first) : `${count(first)} – ${count(last)}`;
}
export const sayIds = ({ ids }: Traced, { words: w, count }: TextContext): string =>
  ids === undefined ? '' : w.ofMessages(count(ids[0]), count(ids[1]));

/** Describes what became of a sent frame. Empty if it arrived. */
export const sayFate = (fate: Fate, w: TraceWords): string => (fate === 'arrived' ? '' : w[fate]);
export const sayRelation = (relation: Relation, w: TraceWords): string => w[relation];

/** A full sentence, for the ARIA live region and the list. */
export function sayEvent(event: Traced, context: TextContext, relation?: Relation): string {
  const w = context.words;
  const parts = [
    `${w.nodeName(event.node)} ${sayWhat(event, context)}`,
    sayIds(event, context),
    w.atLamport(context.count(event.lamport)),
    event.violation ? w.violation : '',
    sayWhy(event, w),
    relation === undefined || relation === 'self' ? '' : sayRelation(relation, w),
  ];
  return parts.filter((part) => part !== '').join(', ');
}
