/** The parts of a machine's states, as the other files of this folder compare them. Pure. */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { asRecord } from '../../../protocol/unknown.ts';
import { hashOf } from '../../streams/calls.ts';
import { tokenOf } from './texts.ts';

export const isMachine = (logic: AnyActorLogic): logic is AnyStateMachine => 'root' in logic;
export const statesOf = (node: AnyStateNode): AnyStateNode[] => [node, ...Object.values(node.states).flatMap(statesOf)];
export const pathOf = (node: AnyStateNode): string => node.path.join('.');
export const isBelow = (node: AnyStateNode, ancestor: AnyStateNode): boolean =>
  node.parent !== undefined && (node.parent === ancestor || isBelow(node.parent, ancestor));

const invocationsOf = ({ config: { invoke = [] } }: AnyStateNode) => (Array.isArray(invoke) ? invoke : [invoke]);
export const invokedBy = (node: AnyStateNode): (string | AnyActorLogic)[] => invocationsOf(node).map(({ src }) => src);
/** The id that the application has given to an invocation, if any. */
export const givenIdOf = (node: AnyStateNode, index: number): string | undefined => invocationsOf(node)[index]?.id;

/** XState's own actions are functions with a `type`. */
export const isInlineAction = (action: unknown): action is object =>
  typeof action === 'function' && !('type' in action);

/** What tells an action, a guard or an actor from others: its name, or else its text. */
export function labelOf(part: unknown): string | number | undefined {
  if (part === undefined || typeof part === 'string') return part;
  const code = asRecord(part);
  return typeof code.type === 'string' ? code.type : tokenOf(code);
}

/** What tells an input or the parameters of an action from others. */
export function valueLabelOf(value: unknown): unknown {
  try {
    return typeof value === 'function' ? labelOf(value) : JSON.stringify(value);
  } catch {
    return undefined;
  }
}

export const targetsOf = ({ target = [] }: AnyTransitionDefinition): string[] => target.map(pathOf);

/** An action or a guard with its arguments. Those of XState's own, such as `assign`, count by their keys, which a minifier leaves alone. */
function callOf(part: unknown): unknown {
  const held = typeof part === 'function' ? Object.values(part).filter((each) => typeof each === 'object') : [];
  return [labelOf(part), valueLabelOf(asRecord(part).params), held.map((each) => Object.keys(each ?? {}))];
}

/** A token for what these transitions do. */
export function effectOf(transitions: readonly AnyTransitionDefinition[] = []): number {
  return hashOf(
    JSON.stringify(transitions.map((each) => [targetsOf(each), callOf(each.guard), each.actions.map(callOf)])),
  );
}

/** A token for what a state does with the outcome of one of its invocations. */
export function outcomesOf(node: AnyStateNode, index: number): number {
  const typeOf = (how: string): string => `xstate.${how}.actor.${node.invoke[index]?.id}`;
  return hashOf(`${['done', 'error'].map((how) => effectOf(node.transitions.get(typeOf(how))))}`);
}

/** A token for how a state uses one of its invocations. Only that tells it from another of the same actor. */
export const useOf = (node: AnyStateNode, index: number): number =>
  hashOf(JSON.stringify([givenIdOf(node, index), valueLabelOf(node.invoke[index]?.input), outcomesOf(node, index)]));

/** Whether the state is always left by this event, so that it cannot have happened during the current visit. */
export function isLeftBy(node: AnyStateNode, eventType: string): boolean {
  const transitions = node.transitions.get(eventType) ?? [];
  const leaves = ({ target = [] }: AnyTransitionDefinition): boolean =>
    target.some((to) => to !== node && !isBelow(to, node));
  return transitions.every(leaves) && transitions.some(({ guard }) => guard === undefined);
}

/** A list of actions in a state. */
export interface ActionList {
  readonly name: string;
  readonly items: readonly unknown[];
  /** The lists of one family are the branches of one event, or of events whose types a deploy can change. */
  readonly family: string;
  /** What tells it from the other branches. */
  readonly branch: number;
  /** A token for its delay, if it has one. */
  readonly delay?: number | undefined;
}

export function actionListsOf(node: AnyStateNode): ActionList[] {
  const events = [...node.transitions, ['always', node.always ?? []], ['initial', [node.initial]]] as const;
  const sources = invokedBy(node);
  const places = new Map(node.invoke.map(({ id }, i) => [id, i] as const).reverse());
  const branches = events.flatMap(([event, list]) => {
    const [, kind, id] = /^xstate\.(after|done\.actor|error\.actor|snapshot|done\.state)\.(.*)/.exec(event) ?? [];
    const invocation = places.get(id as string) ?? -1;
    const subject = invocation >= 0 ? (givenIdOf(node, invocation) ?? labelOf(sources[invocation])) : undefined;
    const isGenerated = invocation >= 0 || kind === 'after' || (kind === 'done.state' && id === node.id);
    return list.map((transition, i) => ({
      name: `on ${event} ${i}`,
      items: transition.actions,
      family: `on ${isGenerated ? kind : event}`,
      branch: hashOf(JSON.stringify([subject, targetsOf(transition as never), labelOf(transition.guard)])),
      delay: 'delay' in transition ? hashOf(`${transition.delay} ${i}`) : undefined,
    }));
  });
  const own = (name: 'entry' | 'exit'): ActionList => ({ name, items: node[name], family: name, branch: 0 });
  return [own('entry'), own('exit'), ...branches];
}
