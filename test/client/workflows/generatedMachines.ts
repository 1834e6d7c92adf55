/** Draws machines at random. They use all that a workflow can run, and record what they do outside themselves. */
import { type AnyEventObject, type AnyStateMachine, assign, cancel, fromPromise, raise, setup } from 'xstate';
import type { SeededRandom } from '../../support/seededRandom.ts';

export const eventTypes = ['a', 'b', 'c', 'd'];

/** What a machine has done outside itself. */
export class Outside {
  readonly actions: unknown[] = [];
  /** The promises that have begun, by their input, which differs for each visit to a state. */
  readonly promises = new Map<string, { resolve(output: string): void; reject(error: Error): void }>();
}

interface Context {
  /** A hash of all assignments and their events, so that one too many, or another order, shows. */
  readonly hash: number;
  /** Each transition that needs no step from outside uses some, so that no machine loops for ever. */
  readonly fuel: number;
  /** The states that have been entered and not left. */
  readonly entered: readonly string[];
  /**
   * After some transitions, XState enters a state that it has not left. It can then no longer cancel the timers and promises of the earlier
   * visit. A workflow does cancel them, so the two cannot be compared from there on.
   */
  readonly isConfused?: boolean;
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
const textOf = (event: AnyEventObject): string => JSON.stringify({ ...event, error: event.error?.message });

function drawState(random: SeededRandom, id: string, type: State['type']): State {
  const nested = id.length < 3 ? (['compound', 'parallel'] as const) : [];
  const count = { compound: 2 + random.int(2), parallel: 2 }[type as string] ?? 0;
  const types = Array.from({ length: count }, () => random.pick<State['type']>(['atomic', 'atomic', ...nested]));
  if (type === 'compound' && random.chance(0.6)) types.push('final');
  if (count > 0 && id.length > 1 && random.chance(0.5)) types.push('history');
  return { id, type, children: types.map((each, i) => drawState(random, `${id}${i}`, each)) };
}

function drawConfig(random: SeededRandom): Config {
  const root = drawState(random, 's', random.pick(['compound', 'compound', 'parallel']));
  const below = ({ children }: State): State[] => children.flatMap((child) => [child, ...below(child)]);
  const some = <T>(most: number, draw: (i: number) => T): T[] =>
    Array.from({ length: random.int(most + 1) }, (_, i) => draw(i));
  const sometimes = <T>(chance: number, draw: () => T): T | undefined => (random.chance(chance) ? draw() : undefined);
  let labels = 0;

  const drawDelay = () => (random.chance(0.05) ? 0 : random.pick([1_000, 2_000, 3_000, 'varying'])) as number;
  const mix = () => ({ type: 'mix', params: labels++ });
  function action(): unknown[] {
    const [type, id] = [random.pick(eventTypes), random.pick(['x', 'y'])];
    const delay = drawDelay();
    const note = { type: 'note', params: labels++ };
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
    const entry = [{ type: 'enter', params: id }, mix(), ...actions()];
    const common = { id, type, entry, exit: [...actions(), { type: 'leave', params: id }] };
    if (type === 'final') return { ...common, output };
    const next = (): Config[] => [transition(siblings), ...some(1, () => transition(siblings))];
    const timeout = () => [...(sometimes(0.1, () => [{ guard: 'throws' }]) ?? []), ...next()];
    const invoke = (i: number) => ({
      src: 'task',
      ...sometimes(0.3, () => ({ id: `${id}-${i}` })),
      input: ({ context }: Args) => `${id}.${i}.${context.hash}`,
      ...sometimes(0.9, () => ({ onDone: next() })),
      ...sometimes(0.8, () => ({ onError: next() })),
    });
    return {
      ...common,
      ...(type === 'compound' && { initial: `${id}0` }),
      ...(id === root.id ? { output } : children.length > 0 && { onDone: next() }),
      ...sometimes(0.1, () => ({ always: transition(siblings, 3) })),
      states: Object.fromEntries(children.map((child) => [child.id, configOf(child, children)])),
      on: Object.fromEntries(some(3, () => [random.pick([...eventTypes, ...eventTypes, '*']), next()])),
      after: Object.fromEntries(some(2, () => [drawDelay(), timeout()])),
      invoke: some(random.pick([1, 1, 2]), invoke),
    };
  }

  const config = configOf(root, root.children);
  const refuel = { actions: assign({ fuel: 6 }) };
  return { ...config, on: { ...(config.on as Config), refuel }, context: ({ input }: { input: Context }) => input };
}

/** Returns a function that makes copies of one machine, each with its own outside. */
export function drawMachine(random: SeededRandom): (outside: Outside) => AnyStateMachine {
  const config = drawConfig(random);
  return ({ actions, promises }) =>
    setup({
      types: { context: {} as Context },
      delays: { varying: ({ context }) => 500 * (1 + (context.hash % 5)) },
      guards: {
        allows: ({ context }, divisor: number) => context.fuel > 0 && context.hash % divisor === 0,
        throws: ({ context }) => {
          if (context.hash % 2 === 0) throw new Error('the guard has thrown');
          return false;
        },
      },
      actions: {
        enter: assign(({ context: { entered, isConfused } }, id: string) => ({
          entered: [...entered, id],
          isConfused: isConfused || entered.includes(id),
        })),
        leave: assign({
          entered: ({ context }, id: string) => context.entered.toSpliced(context.entered.indexOf(id), 1),
        }),
        burn: assign({ fuel: ({ context }) => context.fuel - 1 }),
        mix: assign({
          hash: ({ context, event }, label: number) => hashOf(`${context.hash} ${label} ${textOf(event)}`),
        }),
        note: ({ context, event }, label: number) => void actions.push(`${label} ${context.hash} ${textOf(event)}`),
      },
      actors: {
        task: fromPromise<string, string>(
          ({ input }) => new Promise((resolve, reject) => promises.set(input, { resolve, reject })),
        ),
      },
    }).createMachine(config as object as { context: Context });
}
