/**
 * The entry point `distributed-log/xstate`. It uses the application's own XState, which is a peer dependency. No other entry
 * point loads that.
 */
import type {
  AnyEventObject,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  EventFromLogic,
  ExecutableActionObject,
  SnapshotFrom,
} from 'xstate';
import { asRecord } from '../protocol/unknown.ts';
import type { Logic } from './types.ts';
import { checkVersionOf, createActor, initialTransition, transition } from './workflows/xstateVersion.ts';

export type * from './workflows/types.ts';
export { taskOf, workflows } from './workflows/workflows.ts';

/**
 * Turns an XState machine into the logic of a replica, for `log.state(stream, fromMachine(machine))`. `send` refuses an event that
 * the machine cannot take, and every event once the machine is done. It throws for one that has an effect, such as a delayed `raise`.
 *
 * @param machine A machine that needs no input, and has neither `after` nor `invoke`. Otherwise this function throws.
 * @param version Turns snapshots on. Change it whenever a function that the machine calls changes. Default: no snapshots.
 */
export function fromMachine<M extends AnyStateMachine>(
  machine: M,
  version?: string,
): Logic<SnapshotFrom<M>, EventFromLogic<M>>;
export function fromMachine(machine: AnyStateMachine, version?: string): Logic<AnyMachineSnapshot, never> {
  checkVersionOf(machine);
  checkHasNoEffects(machine.root);
  if (version !== undefined && hasHistory(machine.root) && !savesHistory(machine))
    throw new TypeError('this version of XState loses history states in snapshots; update it to 5.19.3 or later');
  const save = (snapshot: AnyMachineSnapshot): unknown => machine.getPersistedSnapshot(snapshot);
  return {
    initial: checked(withoutEffects('the start', initialTransition(machine))),
    // On their own, `transition` and `can` still take the events of the root state after the machine is done.
    reduce: (snapshot, event) => (snapshot.status === 'active' ? transition(machine, snapshot, event)[0] : snapshot),
    // Effects are refused here and not in `reduce`, so that a stream which already has such an event can still be read.
    accepts(snapshot, event: AnyEventObject) {
      if (snapshot.status !== 'active' || !snapshot.can(event)) return false;
      withoutEffects(`the event ${event.type}`, transition(machine, snapshot, event));
      return true;
    },
    version,
    code: [{ ...machine.config, context: undefined }, machine.implementations.actions, machine.implementations.guards],
    save,
    essence: save,
    // The actor is never started, so it runs no action.
    load: (saved) => checked(createActor(machine, { snapshot: saved as AnyMachineSnapshot }).getSnapshot()),
  };
}

function checkHasNoEffects(node: AnyStateNode): void {
  const feature = (['after', 'invoke'] as const).find((name) => node[name].length > 0);
  if (feature)
    throw new TypeError(
      `the state ${node.id} uses \`${feature}\`, which a replica cannot run; use workflows() instead`,
    );
  for (const child of Object.values(node.states)) checkHasNoEffects(child);
}

/** Returns the state after a transition, or throws if XState's own actor would also have done something. */
function withoutEffects(
  cause: string,
  [snapshot, actions]: readonly [AnyMachineSnapshot, readonly ExecutableActionObject[]],
): AnyMachineSnapshot {
  const isEffect = ({ type, params, exec }: ExecutableActionObject): boolean =>
    type === 'xstate.raise' ? asRecord(params).delay !== undefined : !!exec && !/^xstate\.(cancel|log)$/.test(type);
  const effect = actions.find(isEffect)?.type ?? (Object.keys(snapshot.children).length > 0 && 'spawn');
  if (!effect) return snapshot;
  const what = effect === 'xstate.raise' ? 'a delayed `raise`' : `the action ${effect}`;
  throw new TypeError(`${cause} leads to ${what}, which a replica cannot run; remove that, or use workflows() instead`);
}

const hasHistory = (node: AnyStateNode): boolean =>
  node.type === 'history' || Object.values(node.states).some(hasHistory);

/**
 * XState does not tell its version, so we try a small machine of the same class.
 * See https://github.com/statelyai/xstate/pull/5269.
 */
function savesHistory(machine: AnyStateMachine): boolean {
  const inner = {
    initial: 'first',
    states: { first: { on: { next: 'second' } }, second: {}, last: { type: 'history' } },
  };
  const states = { in: { ...inner, on: { leave: 'out' } }, out: { on: { back: 'in.last' } } };
  const probe: AnyStateMachine = Reflect.construct(machine.constructor, [{ initial: 'in', states }]);
  const left = ['next', 'leave'].reduce((at, type) => transition(probe, at, { type })[0], initialTransition(probe)[0]);
  const snapshot = JSON.parse(JSON.stringify(probe.getPersistedSnapshot(left)));
  try {
    return transition(probe, createActor(probe, { snapshot }).getSnapshot(), { type: 'back' })[0].matches('in.second');
  } catch {
    return false;
  }
}

/** XState reports an error during a start or a restore in the snapshot, instead of throwing it. */
function checked(snapshot: AnyMachineSnapshot): AnyMachineSnapshot {
  if (snapshot.status === 'error') throw snapshot.error;
  return snapshot;
}
