/** Replays an instance's messages in XState's own actors, and compares each recorded state with theirs. */
import { isDeepStrictEqual } from 'node:util';
import { type AnyActorRef, type AnyMachineSnapshot, createActor } from 'xstate';
import type { Envelope } from '../../../client/types.ts';
import { History } from '../../../client/workflows/history.ts';
import { causeOf, type Effect, type Instance } from '../../../client/workflows/instance.ts';
import { type Event, eventOf, isReserved, type Message } from '../../../client/workflows/messages.ts';
import { snapshotOf } from '../../../client/workflows/snapshots.ts';
import { type MachineMaker, machinesIn, Outside, statesOf } from '../../client/workflows/generatedMachines.ts';

interface Timeout {
  readonly fire: () => void;
  readonly delayMs: number;
  /** The number of the event that set it. */
  readonly count: number;
  isBound?: true;
}

export interface Comparison {
  readonly steps: number;
  readonly difference?: string;
}

const recordsOnly = (): History =>
  new History(() => {
    throw new Error('a recorded step needs no machine');
  });

/** XState runs actions at once, so it has also started the promises that still wait for them here. */
const pendingIn = ({ actors }: Instance): Effect[] => actors.flatMap(({ effects }) => effects);

export function compareWithXState(machineWith: MachineMaker, messages: readonly Envelope<Message>[]): Comparison {
  const outside = new Outside();
  const timeouts = new Set<Timeout>();
  let count = 0;
  const clock = {
    setTimeout: (fire: () => void, delayMs: number): Timeout =>
      [...timeouts.add({ fire, delayMs, count })].at(-1) as Timeout,
    clearTimeout: (timeout: Timeout): void => void timeouts.delete(timeout),
  };
  const [start] = messages;
  const actor = createActor(machineWith(outside), { clock, input: start?.value.input, inspect: outside.inspect });
  actor.subscribe({ error: () => {} });
  actor.start();
  const promises = (): AnyActorRef[] =>
    machinesIn(actor.getSnapshot())
      .flatMap((each) => Object.values(each.status === 'active' ? each.children : {}) as AnyActorRef[])
      .filter((child) => child.getSnapshot().input !== undefined);

  /** How to end each recorded effect in XState, by its cause. XState itself decides whether that is still pending. */
  const endings = new Map<unknown, (event: Event) => void>();
  function bind(instance: Instance): void {
    const unbound = [...timeouts].filter(({ isBound }) => !isBound);
    for (const effect of pendingIn(instance).filter((each) => !endings.has(causeOf(instance, each)))) {
      if (effect.kind === 'actor') {
        const promise = promises().find((child) => child.getSnapshot().input === effect.input);
        endings.set(causeOf(instance, effect), ({ type, output, error }) => {
          const isDone = type.startsWith('xstate.done.');
          if (promise && promises().includes(promise))
            promise.send({ type: `xstate.promise.${isDone ? 'resolve' : 'reject'}`, data: isDone ? output : error });
        });
      } else if (effect.kind === 'timer') {
        const timeout = unbound.find(
          (each) => !each.isBound && each.count === effect.since && each.delayMs === effect.delayMs,
        );
        if (timeout) timeout.isBound = true;
        endings.set(causeOf(instance, effect), () => timeout && timeouts.delete(timeout) && timeout.fire());
      }
    }
  }

  const machine = machineWith(new Outside());
  const history = recordsOnly();
  let steps = 0;
  for (const message of messages) {
    const { type, cause, $step } = message.value;
    if (message !== start && typeof type === 'string') {
      count++;
      // A task that began just before its instance was lost may report to the restored one.
      if (Number(`${cause}`.split('.')[1]) > (history.recorded?.count ?? 0)) break;
      if (isReserved(type)) endings.get(cause)?.(eventOf(message.value));
      else actor.send(eventOf(message.value));
    }
    history.add(message);
    if (outside.isConfused) break;
    if (!$step || !history.recorded) continue;

    if (hasTwinTimers(history.recorded)) break;
    steps++;
    bind(history.recorded);
    const snapshot: AnyMachineSnapshot = actor.getSnapshot();
    const pending = pendingIn(history.recorded).filter(() => snapshot.status !== 'error');
    const recorded = {
      states: statesOf(snapshotOf(machine, history.recorded)),
      delays: pending.flatMap((effect) => (effect.kind === 'timer' ? [effect.delayMs] : [])).sort(),
      promises: pending.flatMap((effect) => (effect.kind === 'actor' ? [effect.input] : [])).sort(),
    };
    const expected = {
      states: statesOf(snapshot),
      delays: snapshot.status === 'error' ? [] : [...timeouts].map(({ delayMs }) => delayMs).sort(),
      promises: promises()
        .map((child) => child.getSnapshot().input)
        .sort(),
    };
    if (!isDeepStrictEqual(recorded, expected))
      return {
        steps,
        difference: `after event ${count} it is ${JSON.stringify(recorded)} instead of ${JSON.stringify(expected)}`,
      };
  }
  return { steps };
}

/** XState's clock does not say which machine has set a timer, so equal timers of two machines cannot be told apart. */
function hasTwinTimers({ actors }: Instance): boolean {
  const labels = actors.flatMap(({ effects }) => [
    ...new Set(effects.flatMap((effect) => (effect.kind === 'timer' ? `${effect.since} ${effect.delayMs}` : []))),
  ]);
  return new Set(labels).size < labels.length;
}
