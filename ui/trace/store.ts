/** The state of the space-time page: the record, which persists while other pages are shown, and the current view of it. */
import { computed, signal } from '@preact/signals';
import { unpacked } from '../../api/live/packedTrace.ts';
import type { SeenView, ToClient } from '../../api/live/protocol.ts';
import { place } from '../address.ts';
import { knownLeader, members, state } from '../live.ts';
import { format, language, wordsOf } from '../preferences.ts';
import { absencesOf } from './absence.ts';
import { type AxisKind, orderedBy } from './axis.ts';
import { CausalGraph } from './causal.ts';
import { reportedByAll } from './edge.ts';
import { leaderTermsOf, type NodeReports } from './leadership.ts';
import { linkOf, type Traced, TraceRecord, toldBy } from './record.ts';
import { Sampling } from './sampling.ts';
import type { TextContext } from './texts.ts';
import { applyCommand, type Command, chooseAt, firstOf, following, type Viewing } from './viewing.ts';
import { traceWords } from './words.ts';

const record = new TraceRecord();
const sampling = new Sampling();

const recorded = signal(0);
/** The sampling rate that the user chose, or null to adapt it automatically. */
export const chosenOneOf = signal<number | null>(null);
const fittingOneOf = signal(1);
export const wantedOneOf = computed(() => chosenOneOf.value ?? fittingOneOf.value);

function take({ view }: SeenView): void {
  const told = toldBy(view);
  if (told === null) return;
  record.note(told);
  const { oneOf, dropped, events } = told;
  if (sampling.note({ oneOf, dropped, events: events.length }, Date.now())) fittingOneOf.value = sampling.oneOf;
}
function takeMessage(message: ToClient): void {
  if (message.type === 'hello')
    for (const [node, trace] of message.history.trace)
      record.note({
        node,
        boot: trace.boot,
        viewSeq: null,
        madeAtMs: null,
        oneOf: record.oneOf,
        dropped: 0,
        events: unpacked(node, trace),
      });
  message.views.forEach(take);
  recorded.value = record.version;
}
state.onMessage(takeMessage);
if (state.hello.value !== null) takeMessage(state.hello.value);

// ----------------------------------------------------------------------------------------------------- what is shown

export interface Picture {
  readonly lanes: ReadonlyMap<number, readonly Traced[]>;
  readonly graph: CausalGraph;
  readonly oneOf: number;
  readonly dropped: number;
}
const sizeOf = (lanes: Picture['lanes']): number => [...lanes.values()].reduce((sum, events) => sum + events.length, 0);
const current = (): Picture => {
  const lastReports = [...state.nodes.peek()].map(
    ([node, { view, madeAtMs }]) => [node, { madeAtMs, wallMs: view.wallMs }] as const,
  );
  const lanes = reportedByAll(record.lanes(), new Map(lastReports));
  // If events are held back, subscribe to the views, since any new view may release them.
  if (sizeOf(lanes) < record.size) state.nodes.value;
  return { lanes, graph: new CausalGraph(lanes, record.untilMs), oneOf: record.oneOf, dropped: record.dropped };
};
/** A snapshot from the moment when the user stopped following. Recording continues in the background. */
const frozen = signal<Picture | null>(null);
const fresh = computed(() => {
  recorded.value; // Subscribes, to recompute on every change of the record.
  return current();
});
export const picture = computed(() => frozen.value ?? fresh.value);
export const axis = signal<AxisKind>('lamport');
export const ordered = computed(() => orderedBy(axis.value, picture.value.graph));
export const viewing = signal<Viewing>(following);
/** How many events fit in the window. The diagram sets this. */
export const windowSize = signal(30);
export const first = computed(() => firstOf(viewing.value, ordered.value.length, windowSize.value));
export const shown = computed(() => ordered.value.slice(first.value, first.value + windowSize.value));
export const isFollowing = computed(() => viewing.value.first === null);
export const nodes = computed(() => {
  const voters = members.value.map(({ node }) => node);
  return [...new Set([...voters, ...picture.value.lanes.keys()])].sort((a, b) => a - b);
});
const known = computed<ReadonlyMap<number, NodeReports>>(() => {
  const histories = state.events.value;
  const views = state.nodes.value;
  return new Map(
    [...new Set([...histories.keys(), ...views.keys()])].map((node) => {
      const view = views.get(node)?.view;
      const heard = view === undefined ? null : { lamport: view.status.lamport, wallMs: view.wallMs };
      return [node, { history: histories.get(node) ?? [], heard }];
    }),
  );
});
export const leaderTerms = computed(() => leaderTermsOf(picture.value.lanes, knownLeader.value, known.value));
export const absences = computed(() => {
  const unheard = members.value.filter(({ standing }) => standing === 'unheard').map(({ node }) => node);
  return absencesOf(picture.value.lanes, new Set(unheard), known.value);
});
export const selected = computed(() => {
  const id = viewing.value.selected;
  return id === null ? null : (picture.value.graph.event(id) ?? null);
});
export const relations = computed(() =>
  selected.value === null ? null : picture.value.graph.relations(selected.value),
);
export const textContext = computed<TextContext>(() => ({
  language: language.value,
  words: wordsOf(traceWords),
  count: (value) => format.value.count(value),
}));

// ------------------------------------------------------------------------------------------------------- user actions

export function look(next: Viewing): void {
  if (next.first === null) frozen.value = null;
  else frozen.value ??= fresh.peek();
  const isNew = next.selected !== viewing.peek().selected;
  viewing.value = next;
  const event = selected.value;
  // Replace the history entry, so that Back leads to the previous page and not through every selected event.
  if (isNew) history.replaceState(null, '', event === null ? '#trace' : `#trace/${linkOf(event)}`);
}

/** Runs a command. Returns true if it changed anything. */
export function command(what: Command): boolean {
  const before = viewing.peek();
  const next = applyCommand(what, before, ordered.peek(), windowSize.peek());
  if (next === before) return false;
  look(next);
  return true;
}
export function choose(id: string): void {
  const at = ordered.peek().findIndex((event) => event.id === id);
  look(chooseAt(at, viewing.peek(), ordered.peek(), windowSize.peek()));
}

/** The event named in the URL, until it is found. */
export const missing = signal<string | null>(null);
/** Call this on every change of the record, because the event named in the URL may still arrive. */
export function followAddress(): void {
  const link = missing.peek();
  const event = link === null ? undefined : record.find(link);
  if (event === undefined || fresh.peek().graph.event(event.id) === undefined) return;
  missing.value = null;
  frozen.value = null;
  choose(event.id);
}
export const watchAddress = (): void => {
  const link = place.value;
  missing.value = link === '' ? null : link;
  followAddress();
};
export const recordVersion = recorded;
