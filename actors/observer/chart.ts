/**
 * Converts statecharts to plain data, so that the dashboard can draw them. This file is the only one that reads XState's
 * internal state nodes.
 *
 * - Every transition is included. XState's `definition` leaves out `always` transitions, so we walk the state nodes ourselves.
 * - A chart's hash depends only on its content: the same source gives the same hash in every process.
 */
import { crc32 } from 'node:zlib';
import type { AnyStateMachine } from 'xstate-pinned';
import type { ChartEdge, ChartState, ChartView } from '../observation.ts';

interface Transition {
  readonly eventType: string;
  readonly target?: readonly StateNode[];
  readonly guard?: unknown;
  readonly actions: readonly unknown[];
}
interface StateNode {
  readonly id: string;
  readonly key: string;
  readonly type: ChartState['type'];
  readonly entry: readonly unknown[];
  readonly exit: readonly unknown[];
  readonly invoke: readonly { readonly id: string; readonly src: unknown }[];
  readonly transitions: ReadonlyMap<string, readonly Transition[]>;
  readonly always?: readonly Transition[];
  readonly states: Readonly<Record<string, StateNode>>;
  readonly initial?: { readonly target: readonly StateNode[] };
}
interface Inside {
  readonly root: StateNode;
  readonly implementations: { readonly actors: Readonly<Record<string, unknown>> };
}

/** An action or guard is a name, an object with a `type`, or an inline function. */
function nameOf(it: unknown): string {
  if (typeof it === 'string') return it;
  const { type } = it as { readonly type?: unknown };
  return typeof type === 'string' ? type.replace(/^xstate\./, '') : '(inline)';
}

/** Filters out the entry and exit actions that XState adds to start and cancel `after` timers. The edges already show those. */
const isOwn = (it: unknown): boolean => {
  const { type } = it as { readonly type?: unknown };
  return type !== 'xstate.raise' && type !== 'xstate.cancel';
};

/** Makes XState's generated event names readable: `xstate.after.300.link.greeting` becomes `after 300 ms`. */
export function eventLabel(eventType: string): string {
  if (!eventType.startsWith('xstate.')) return eventType;
  const [, delay] = /^xstate\.after\.([^.]+)/.exec(eventType) ?? [];
  if (delay !== undefined) return Number.isNaN(Number(delay)) ? `after ${delay}` : `after ${delay} ms`;
  return eventType.replace(/^xstate\.done\.(?:actor|state)\./, 'done: ').replace(/^xstate\.error\.actor\./, 'failed: ');
}

function statesOf(node: StateNode, parent: StateNode | null): ChartState[] {
  const state: ChartState = {
    id: node.id,
    parent: parent?.id ?? null,
    label: parent ? node.key : node.id,
    type: node.type,
    initial: parent?.initial?.target.includes(node) ?? true,
    entry: node.entry.filter(isOwn).map(nameOf),
    exit: node.exit.filter(isOwn).map(nameOf),
    invokes: node.invoke.map(({ id }) => id),
  };
  return [state, ...Object.values(node.states).flatMap((child) => statesOf(child, node))];
}

function edgesOf(node: StateNode): ChartEdge[] {
  const transitions = [
    ...[...node.transitions.values()].flat().map((edge) => ({ edge, event: eventLabel(edge.eventType) })),
    ...(node.always ?? []).map((edge) => ({ edge, event: 'always' })),
  ];
  const own = transitions.flatMap(({ edge, event }, i) => {
    const targets = edge.target ?? [null];
    return targets.map((target, t) => ({
      id: `${node.id}/${i}${targets.length > 1 ? `.${t}` : ''}`,
      from: node.id,
      to: target?.id ?? null,
      event,
      guard: edge.guard === undefined ? null : nameOf(edge.guard),
      actions: edge.actions.map(nameOf),
    }));
  });
  return [...own, ...Object.values(node.states).flatMap(edgesOf)];
}

export function chartOf(machine: AnyStateMachine): ChartView {
  const { root } = machine as unknown as Inside;
  const content = { id: root.id, states: statesOf(root, null), edges: edgesOf(root) };
  const text = JSON.stringify(content);
  // Checksums of the text and of its reverse give 64 bits together.
  const hash = [text, [...text].reverse().join('')].map((part) => crc32(part).toString(16).padStart(8, '0')).join('');
  return { ...content, hash };
}

const known = new WeakMap<AnyStateMachine, readonly ChartView[]>();
const isMachine = (logic: unknown): logic is AnyStateMachine =>
  typeof logic === 'object' && logic !== null && 'root' in logic;

/** Returns the charts of a machine and of every machine that it can start, one per machine id. */
export function chartsOf(machine: AnyStateMachine): readonly ChartView[] {
  return known.getOrInsertComputed(machine, () => makeCharts(machine));
}
function makeCharts(machine: AnyStateMachine): readonly ChartView[] {
  const found = new Map<string, ChartView>();
  const add = (next: AnyStateMachine): void => {
    const chart = chartOf(next);
    if (found.has(chart.id)) return;
    found.set(chart.id, chart);
    for (const logic of Object.values((next as unknown as Inside).implementations.actors))
      if (isMachine(logic)) add(logic);
  };
  add(machine);
  return [...found.values()];
}

const nodesOf = (snapshot: unknown): readonly StateNode[] | undefined =>
  (snapshot as { readonly _nodes?: readonly StateNode[] } | undefined)?._nodes;

/** Returns the ids of a running statechart's active states, or undefined for a service actor. */
export const activeStates = (snapshot: unknown): readonly string[] | undefined =>
  nodesOf(snapshot)?.map(({ id }) => id);

/** Returns the leaf states that a statechart left and entered, or null if it did not move. Our charts have no parallel states. */
export function changeBetween(before: unknown, after: unknown): { readonly from: string; readonly to: string } | null {
  const [left, entered] = [nodesOf(before), nodesOf(after)];
  if (left === entered || !left || !entered) return null;
  const [from, to] = [left, entered].map((nodes) => nodes.find(({ type }) => type === 'atomic' || type === 'final'));
  return from && to && from !== to ? { from: from.id, to: to.id } : null;
}

export interface RunningActor {
  readonly id: string;
  readonly parent: string | null;
  readonly snapshot: unknown;
}
interface Ref {
  readonly id: string;
  getSnapshot(): { readonly children?: Readonly<Record<string, Ref | undefined>> };
}
/** Lists an actor and all its descendants. */
export function actorsBelow(root: unknown, parent: string | null = null): readonly RunningActor[] {
  const ref = root as Ref;
  const snapshot = ref.getSnapshot();
  const children = Object.values(snapshot.children ?? {}).filter((child) => child !== undefined);
  return [{ id: ref.id, parent, snapshot }, ...children.flatMap((child) => actorsBelow(child, ref.id))];
}
