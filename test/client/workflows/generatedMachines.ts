/** Draws machines at random. They use all that a workflow can run, and record what they do outside themselves. */
import type { AnyActorRef } from 'xstate';
import {
  type AnyEventObject,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  assign,
  cancel,
  fromPromise,
  type InspectionEvent,
  raise,
  sendParent,
  sendTo,
  setup,
  spawnChild,
} from 'xstate';
import { activeStatesOf } from '../../../client/workflows/matching/states.ts';
import { SeededRandom } from '../../support/seededRandom.ts';

export const eventTypes = ['a', 'b', 'c', 'd'];

/** What a machine has done outside itself. */
export class Outside {
  /** The actions of each machine, by its name. Those of different machines may run in any order. */
  actions: Record<string, string[]> = {};
  /** The promises that have begun, by their input, which differs for each visit to a state. */
  readonly promises = new Map<string, { resolve(output: string): void; reject(error: Error): void }>();
  /**
   * After some transitions, XState enters a state that it has not left. It can then no longer cancel the timers and promises of the earlier
   * visit. A workflow does cancel them. After others, XState's active states are not those that its value names: it has left a parallel state
   * but not its regions, or is in two sibling states at once. A workflow restores the value, as XState's persisted snapshots do. In all
   * these cases, the two cannot be compared from there on.
   */
  isConfused = false;

  /** Give this to `createActor`. */
  readonly inspect = (event: InspectionEvent): void => {
    if (event.type !== '@xstate.snapshot' || !isMachine(event.snapshot) || event.snapshot.status !== 'active') return;
    const { machine, value, context } = event.snapshot;
    const active = activeStatesOf(machine.root, value);
    this.isConfused ||=
      active.length < context.entered.length || active.some(({ id }) => !context.entered.includes(id));
  };

  note({ context, event }: Args, label: number): unknown {
    this.actions[context.name] = [...(this.actions[context.name] ?? []), `${label} ${context.hash} ${textOf(event)}`];
    return undefined;
  }
  /** Only the machine's second release has this action. */
  trace(_: Args): unknown {
    return undefined;
  }
  run({ input }: { readonly input: string; readonly self: object }): Promise<string> {
    return new Promise((resolve, reject) => this.promises.set(input, { resolve, reject }));
  }
}

export const inputOf = (hash: number, name = 'root'): Context => ({ name, hash, fuel: 6, entered: [] });

const isMachine = (snapshot: object): snapshot is AnyMachineSnapshot => 'machine' in snapshot;

/** The snapshot of a machine, and those of the child machines that are running. */
export function machinesIn(snapshot: AnyMachineSnapshot): AnyMachineSnapshot[] {
  const children = Object.values(snapshot.status === 'active' ? snapshot.children : {}).map((child) =>
    (child as AnyActorRef).getSnapshot(),
  );
  return [snapshot, ...children.filter((child) => isMachine(child) && child.status === 'active').flatMap(machinesIn)];
}

/** What XState and a workflow must agree on. A workflow takes back all of a step that fails, while XState keeps its first part. */
export function statesOf(snapshot: AnyMachineSnapshot): unknown {
  if (snapshot.status === 'error') return `${snapshot.error}`;
  const machines = machinesIn(snapshot).map(({ value, context, status, output }) => [
    context.name,
    { value, context, status, output },
  ]);
  return Object.fromEntries(machines);
}

interface Context {
  readonly name: string;
  /** A hash of all assignments and their events, so that one too many, or another order, shows. */
  readonly hash: number;
  /** Each transition that needs no step from outside uses some, so that no machine loops for ever. */
  readonly fuel: number;
  /** The states that have been entered and not left. */
  readonly entered: readonly string[];
}
interface Args {
  readonly context: Context;
  readonly event: AnyEventObject;
}
type Config = Record<string, unknown>;
interface State {
  readonly id: string;
  readonly type: 'atomic' | 'compound' | 'parallel' | 'final' | 'history';
  readonly children: readonly State[];
}

const hashOf = (text: string): number => [...text].reduce((hash, c) => (hash * 31 + c.charCodeAt(0)) % 1_000_003, 0);
const textOf = (event: AnyEventObject): string =>
  JSON.stringify([event.type, event.n, event.output, event.actorId, event.error?.message]);

function drawState(random: SeededRandom, id: string, type: State['type'], depth: number): State {
  const nested = id.length < depth ? (['compound', 'parallel'] as const) : [];
  const count = { compound: 2 + random.int(2), parallel: 2 }[type as string] ?? 0;
  const types = Array.from({ length: count }, () => random.pick<State['type']>(['atomic', 'atomic', ...nested]));
  if (type === 'compound' && random.chance(0.6)) types.push('final');
  if (count > 0 && id.length > 1 && random.chance(0.5)) types.push('history');
  return { id, type, children: types.map((each, i) => drawState(random, `${id}${i}`, each, depth)) };
}

/** How a machine is related to others, and what differs between its copies. */
interface Role {
  readonly isChild: boolean;
  readonly isParent: boolean;
  readonly outside: Outside;
  readonly isTraced: boolean;
}

function drawConfig(random: SeededRandom, { isChild, isParent, outside, isTraced }: Role): Config {
  const root = drawState(random, 's', random.pick(['compound', 'compound', 'parallel']), isChild ? 2 : 3);
  const below = ({ children }: State): State[] => children.flatMap((child) => [child, ...below(child)]);
  const some = <T>(most: number, draw: (i: number) => T): T[] =>
    Array.from({ length: random.int(most + 1) }, (_, i) => draw(i));
  const sometimes = <T>(chance: number, draw: () => T): T | undefined => (random.chance(chance) ? draw() : undefined);
  let labels = 0;
  // XState takes the eventless transitions of parallel regions in an order that none of its snapshots keeps, so only one state has any.
  const eventless = random.pick(below(root)).id;

  // The timers of different machines are never due together, because XState would order them by more than their events.
  const drawDelay = () =>
    (isChild ? 'uneven' : random.chance(0.05) ? 0 : random.pick([1_000, 2_000, 3_000, 'varying'])) as number;
  const childInput =
    (id: string) =>
    ({ context }: Args) =>
      inputOf(context.hash, `${id} ${context.hash}`);
  const mix = () => ({ type: 'mix', params: labels++ });
  function action(): unknown[] {
    const [type, id] = [random.pick(eventTypes), random.pick(['x', 'y'])];
    const delay = drawDelay();
    const label = labels++;
    const note = random.chance(0.7) ? { type: 'note', params: label } : (args: Args) => outside.note(args, label);
    const spawn = spawnChild('child', {
      id: ({ context }: Args) => `spawned ${context.hash}`,
      input: childInput('spawned'),
    } as never);
    if (isChild && random.chance(0.4))
      return [sendParent({ type }, random.chance(0.2) ? { delay: 'uneven' as never } : {})];
    if (isParent && random.chance(0.3)) return random.chance(0.8) ? [sendTo('helper', { type })] : [mix(), spawn];
    // With two pending timers of one id, XState loses track of one, while a workflow cancels both.
    const named = [cancel(id), raise({ type }, { id, delay })];
    return random.pick([[note], [note], [mix()], [raise({ type })], [raise({ type }, { delay })], named, [cancel(id)]]);
  }
  const actions = (): unknown[] => some(random.pick([0, 1, 2]), action).flat();

  function transition(near: readonly State[], divisor = random.pick([1, 1, 2])): Config {
    const target = sometimes(0.85, () => `#${random.pick(random.chance(0.7) ? near : below(root)).id}`);
    const guard = { type: 'allows', params: divisor };
    return { target, guard, reenter: random.chance(0.5), actions: ['burn', mix(), ...actions()] };
  }

  function configOf({ id, type, children }: State, siblings: readonly State[]): Config {
    if (type === 'history') return { id, type, history: random.pick(['shallow', 'deep']) };
    const output = ({ context }: Args) => ({ id, hash: context.hash });
    const entry = [...(isTraced ? ['trace'] : []), { type: 'enter', params: id }, mix(), ...actions()];
    const common = { id, type, entry, exit: [...actions(), { type: 'leave', params: id }] };
    if (type === 'final') return { ...common, output };
    const next = (): Config[] => [transition(siblings), ...some(1, () => transition(siblings))];
    const timeout = () => [...(sometimes(0.1, () => [{ guard: 'throws' }]) ?? []), ...next()];
    const invoke = (i: number) => ({
      src: 'task',
      ...sometimes(0.3, () => ({ id: `${id}-${i}` })),
      input: ({ context }: Args) => `${context.name}.${id}.${i}.${context.hash}`,
      ...sometimes(isParent ? 0.3 : 0, () => ({ src: 'child', input: childInput(`${id}.${i}`) })),
      ...sometimes(0.9, () => ({ onDone: next() })),
      ...sometimes(0.8, () => ({ onError: next() })),
    });
    return {
      ...common,
      ...(type === 'compound' && { initial: `${id}0` }),
      ...(id === root.id ? { output } : children.length > 0 && { onDone: next() }),
      ...sometimes(Number(id === eventless), () => ({ always: transition(siblings, 3) })),
      states: Object.fromEntries(children.map((child) => [child.id, configOf(child, children)])),
      on: Object.fromEntries(some(3, () => [random.pick([...eventTypes, ...eventTypes, '*']), next()])),
      after: Object.fromEntries(some(2, () => [drawDelay(), timeout()])),
      invoke: some(random.pick([1, 1, 2]), invoke),
    };
  }

  const config = configOf(root, root.children);
  const refuel = { actions: assign({ fuel: 6 }) };
  const helper = { id: 'helper', src: 'child', input: childInput('helper'), onError: {} };
  const invoke = [...(config.invoke as Config[]), ...(isParent ? [helper] : [])];
  return {
    ...config,
    invoke,
    on: { ...(config.on as Config), refuel },
    context: ({ input }: { input: Context }) => input,
  };
}

/** Makes a copy of a machine. The second release adds an action to every state, as a deploy might. */
export type MachineMaker = (outside: Outside, release?: number) => AnyStateMachine;

export function drawMachine(random: SeededRandom): MachineMaker {
  const seed = random.int(1e9);
  const isParent = random.chance(0.5);
  return (outside, release = 1) => {
    const role = { outside, isTraced: release > 1 };
    const child = machineOf(
      drawConfig(new SeededRandom(`${seed} child`), { ...role, isChild: true, isParent: false }),
      outside,
      {},
    );
    return machineOf(drawConfig(new SeededRandom(`${seed}`), { ...role, isChild: false, isParent }), outside, {
      child,
    });
  };
}

function machineOf(config: Config, outside: Outside, children: Record<string, AnyStateMachine>): AnyStateMachine {
  return setup({
    types: { context: {} as Context },
    delays: {
      varying: ({ context }) => 500 * (1 + (context.hash % 5)),
      uneven: ({ context }) => 501 + (context.hash % 1_999),
    },
    guards: {
      allows: ({ context }, divisor: number) => context.fuel > 0 && context.hash % divisor === 0,
      throws: ({ context }) => {
        if (context.hash % 2 === 0) throw new Error('the guard has thrown');
        return false;
      },
    },
    actions: {
      enter: assign(({ context: { entered } }, id: string) => {
        outside.isConfused ||= entered.includes(id);
        return { entered: [...entered, id] };
      }),
      leave: assign({
        entered: ({ context }, id: string) => context.entered.toSpliced(context.entered.indexOf(id), 1),
      }),
      burn: assign({ fuel: ({ context }) => context.fuel - 1 }),
      mix: assign({
        hash: ({ context, event }, label: number) => hashOf(`${context.hash} ${label} ${textOf(event)}`),
      }),
      note: (args, label: number) => outside.note(args, label),
      trace: (args) => outside.trace(args),
    },
    actors: {
      ...children,
      task: fromPromise<string, string>((args) => outside.run(args)),
    },
  }).createMachine(config as object as { context: Context });
}
