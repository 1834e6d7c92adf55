/** The edits that a deploy can make. They do not say whether they are allowed: verdict.ts decides that from their result. */
import type { SeededRandom } from '../../../support/seededRandom.ts';
import type { Drawing } from './drawing.ts';
import {
  type Action,
  type Code,
  isCode,
  isHistory,
  listsOf,
  type Machine,
  Parts,
  type Program,
  type State,
  statesOf,
  substatesOf,
} from './program.ts';

/** The state that an edit is about. */
interface Site {
  readonly draw: Drawing;
  readonly random: SeededRandom;
  readonly program: Program;
  readonly machine: Machine;
  readonly isInChild: boolean;
  readonly state: State;
  readonly parent: State | undefined;
  /** One of its lists of actions, usually one with a pending action. */
  readonly list: Action[];
}

/** Changes the program in place. It returns false, and changes nothing, if it does not fit the site. */
type Edit = (site: Site) => unknown;

const insert = <T>(random: SeededRandom, list: T[], item: T): unknown =>
  list.splice(random.int(list.length + 1), 0, item);
const remove = <T>(random: SeededRandom, list: T[]): T | false =>
  list.length > 0 && list.splice(random.int(list.length), 1)[0]!;
const change = <T>(random: SeededRandom, list: readonly T[], edit: (item: T) => unknown): unknown =>
  list.length > 0 && edit(random.pick(list));

function reorder<T>(random: SeededRandom, list: T[]): unknown {
  if (list.length < 2) return false;
  const from = random.int(list.length);
  return list.splice((from + 1 + random.int(list.length - 1)) % list.length, 0, ...list.splice(from, 1));
}

const codesOf = ({ list, state }: Site): Code[] => [...list.filter(isCode), ...state.invoke.map(({ code }) => code)];
const canAct = ({ state }: Site): boolean => state.type === 'plain' || state.type === 'parallel';

function addState({ draw, random, state, isInChild }: Site): void {
  const added = draw.tree(2);
  if (state.type === 'plain' && (state.initial === undefined || random.chance(0.2))) state.initial = added.uid;
  insert(random, state.children, added);
  if (random.chance(0.8)) draw.furnish(added, state, isInChild);
}

function removeState({ random, state }: Site): unknown {
  const others = substatesOf(state);
  return change(random, state.children, (child) => {
    const rest = others.filter((other) => other !== child && other.type !== 'final');
    if (rest.length === 0) return false;
    if (state.initial === child.uid) state.initial = rest[0]!.uid;
    return state.children.splice(state.children.indexOf(child), 1);
  });
}

function wrapState({ draw, state, parent }: Site): unknown {
  if (!parent) return false;
  const wrapper = draw.emptyState('plain');
  wrapper.children.push(state);
  wrapper.initial = state.uid;
  if (parent.initial === state.uid) parent.initial = wrapper.uid;
  return parent.children.splice(parent.children.indexOf(state), 1, wrapper);
}

function removeAction({ random, list, machine }: Site): unknown {
  const action = remove(random, list);
  if (action && action.form === 'named' && random.chance(0.5)) machine.unused.push(action);
  return action;
}

/** A minifier orders its names by how often each letter occurs in the program, so any change may swap two. */
function rebuild({ draw, random, program }: Site): void {
  program.minifier ??= draw.minifier();
  program.unrelated.push(draw.code());
  const letters = [...program.alphabet];
  if (random.chance(0.3)) letters.splice(random.int(8), 0, ...letters.splice(random.int(8), 1));
  program.alphabet = letters.join('');
}

const edits: Readonly<Record<string, Edit>> = {
  minify: ({ draw, program }) => Object.assign(program, { minifier: program.minifier ? undefined : draw.minifier() }),
  rebuild,
  'rebuild again': (site) => site.program.minifier !== undefined && rebuild(site),
  'edit a body': (site) => change(site.random, codesOf(site), (code) => code.revision++),
  'rename a function': (site) =>
    change(site.random, codesOf(site), (code) => Object.assign(code, { name: site.draw.name('renamed') })),
  'name or inline a function': (site) =>
    change(site.random, codesOf(site), (code) =>
      Object.assign(code, { form: code.form === 'named' ? 'declared' : 'named', name: site.draw.name('named') }),
    ),

  'add an action': ({ draw, random, list, parent }) => parent !== undefined && insert(random, list, draw.action()),
  'add another action': (site) => site.list.length > 0 && insert(site.random, site.list, site.draw.action()),
  'remove an action': removeAction,
  'reorder actions': ({ random, list }) => reorder(random, list),
  'wrap or unwrap an action': ({ random, list }) =>
    change(random, list.filter(isCode), (code) => Object.assign(code, { isEnqueued: !code.isEnqueued })),

  'add an event': (site) => canAct(site) && site.state.on.push(site.draw.handler(site.state, site.parent)),
  'remove an event': ({ random, state }) => remove(random, state.on),
  'rename an event': ({ draw, random, state }) =>
    change(random, state.on, (handler) => Object.assign(handler, { event: draw.name('event') })),
  'add a branch': ({ draw, random, state, parent }) =>
    change(random, state.on, ({ branches }) => insert(random, branches, draw.transition(state, parent, 0.8))),
  'remove a branch': ({ random, state }) =>
    change(random, state.on, ({ branches }) => branches.length > 1 && remove(random, branches)),
  'reorder branches': ({ random, state }) => change(random, state.on, ({ branches }) => reorder(random, branches)),

  'add a delay': (site) =>
    canAct(site) && insert(site.random, site.state.after, site.draw.delay(site.state, site.parent)),
  'remove a delay': ({ random, state }) => remove(random, state.after),
  'reorder delays': ({ random, state }) => reorder(random, state.after),
  'change a delay': ({ draw, random, state }) =>
    change(random, state.after, (delay) => Object.assign(delay, { ms: draw.delayMs(state) })),
  'rename a delay': ({ draw, random, state }) =>
    change(random, state.after, (delay) => Object.assign(delay, { name: draw.name('delay') })),

  'add an invocation': (site) =>
    canAct(site) &&
    insert(site.random, site.state.invoke, site.draw.invocation(site.state, site.parent, site.isInChild)),
  'remove an invocation': ({ random, state }) => remove(random, state.invoke),
  'reorder invocations': ({ random, state }) => reorder(random, state.invoke),
  'change an input': ({ draw, random, state }) =>
    change(random, state.invoke, (invocation) => Object.assign(invocation, { input: draw.name('input') })),
  "change an invocation's id": ({ draw, random, state }) =>
    change(random, state.invoke, (invocation) =>
      Object.assign(invocation, { id: invocation.id && random.chance(0.5) ? undefined : draw.name('invocation') }),
    ),

  'add a state': (site) => canAct(site) && addState(site),
  'add a history state': ({ draw, state }) =>
    state.initial !== undefined && !state.children.some(isHistory) && state.children.push(draw.history()),
  'remove a state': removeState,
  'reorder states': ({ random, state }) => reorder(random, state.children),
  'rename a state': ({ draw, random, state }) =>
    change(random, state.children, (child) => Object.assign(child, { key: draw.name('s') })),
  'wrap a state': (site) => canAct(site) && wrapState(site),
  "change a state's id": ({ draw, random, state }) =>
    change(random, statesOf(state).slice(1), (each) =>
      Object.assign(each, { id: each.id && random.chance(0.5) ? undefined : draw.name('custom') }),
    ),
  "change a machine's id": ({ draw, machine }) => Object.assign(machine.root, { id: draw.name('machine') }),
};
const names = Object.keys(edits);

/**
 * Returns a copy of the program with one to three edits, and their names.
 *
 * @param inUse The uids of the parts on which the instance depends. Most edits are near those, and often near each other.
 */
export function edited(before: Program, draw: Drawing, inUse: readonly number[]): [Program, string[]] {
  const { random } = draw;
  const program = structuredClone(before);
  const applied: string[] = [];
  let parts = new Parts(program);
  let focus = random.pick(inUse);
  for (const count = 1 + random.int(3); applied.length < count;) {
    if (random.chance(0.3)) focus = random.pick(inUse);
    const { state, machine } =
      (random.chance(0.9) && parts.placeOf(focus)) || parts.placeOf(random.pick(parts.states).uid)!;
    if (isHistory(state)) continue;
    const lists = state.type === 'final' ? [state.entry] : listsOf(state);
    const list = lists.find((each) => each.some(({ uid }) => uid === focus)) ?? random.pick(lists);
    const isInChild = machine !== program.machine;
    const name = random.pick(names);
    const site = { draw, random, program, machine, isInChild, state, parent: parts.parentOf(state), list };
    if (edits[name]!(site) === false) continue;
    applied.push(`${name} (${state.key})`);
    parts = new Parts(program);
  }
  return [program, applied];
}
