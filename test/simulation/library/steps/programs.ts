/**
 * Generates the programs that handlers with steps run. A job's program follows from its path, so every worker finds the same.
 *
 * A program is a list of blocks. A deploy adds blocks, removes them, and swaps two. It changes nothing within a block, because that could
 * change the winner of a race. Each block has its own events, since a wait for the events of a removed one would count as renamed.
 */
import type { SeededRandom } from '../../../support/seededRandom.ts';

export const queueNames = ['flows', 'parts'] as const;
export type QueueName = (typeof queueNames)[number];

/** A job's value. The path names the job in the whole run: a child's begins with its parent's. */
export interface JobValue {
  readonly path: string;
  /** How many generations of jobs may follow this one. */
  readonly depth: number;
}

export interface Step {
  readonly kind: 'step';
  readonly ms: number;
  /** How the function fails, in some of its runs. */
  readonly failure: 'passing' | 'permanent' | undefined;
  readonly tries: number | undefined;
  readonly attaches: 'effect' | 'job' | undefined;
}
export interface Call {
  readonly kind: 'call' | 'callAll' | 'callAllSettled';
  readonly queue: QueueName;
  readonly count: number;
  readonly detached: boolean;
  readonly isInSequence: boolean;
  readonly afterMs: number | undefined;
}

export type Program =
  | Step
  | Call
  | { readonly kind: 'sleep'; readonly ms: number }
  | { readonly kind: 'waitFor'; readonly events: readonly string[]; readonly ms: number | undefined }
  | { readonly kind: 'series' | 'all'; readonly parts: readonly Program[] }
  /** If the race `isRecorded`, a further step stores its winner. */
  | { readonly kind: 'race'; readonly parts: readonly Program[]; readonly isRecorded: boolean }
  /** A step decides whether there is another round. */
  | { readonly kind: 'loop'; readonly body: Program }
  | { readonly kind: 'try'; readonly body: Program; readonly compensation: Program };

export interface Block {
  readonly name: string;
  readonly program: Program;
}

interface Scope {
  readonly random: SeededRandom;
  readonly events: readonly string[];
  readonly mayAddJobs: boolean;
  /** Whether a `catch` surrounds this part. Failures are more frequent there. */
  readonly isGuarded: boolean;
}

/** Durations of the same order as a write make races close. */
const durationsMs = [0, 1, 5, 20, 60, 300];
/** One write adds at most 98 children. */
const manyChildren = 110;

function drawStep({ random, mayAddJobs, isGuarded }: Scope): Step {
  const isPermanent = random.chance(isGuarded ? 0.35 : 0.03);
  return {
    kind: 'step',
    ms: random.pick(durationsMs),
    failure: isPermanent ? 'permanent' : random.chance(0.15) ? 'passing' : undefined,
    tries: random.pick([undefined, undefined, undefined, 0, 1, 4]),
    attaches: mayAddJobs && random.chance(0.05) ? 'job' : random.pick(['effect', undefined] as const),
  };
}

function drawCall({ random }: Scope): Call {
  const kind = random.pick(['call', 'call', 'callAll', 'callAllSettled'] as const);
  const size = random.chance(0.02) ? manyChildren : random.pick([0, 1, 2, 2, 3, 5]);
  return {
    kind,
    queue: random.pick(queueNames),
    count: kind === 'call' ? 1 : size,
    detached: random.chance(0.2),
    isInSequence: size < manyChildren && random.chance(0.2),
    afterMs: random.chance(0.15) ? random.pick([100, 3000]) : undefined,
  };
}

function drawLeaf(scope: Scope): Program {
  const { random, events, mayAddJobs } = scope;
  const kind = random.pick(['step', 'step', 'step', 'sleep', 'waitFor', 'call', 'call'] as const);
  if (kind === 'sleep') return { kind, ms: random.pick([...durationsMs, 2000]) };
  if (kind === 'waitFor') {
    const ms = random.pick([undefined, 20, 300, 1500]);
    return { kind, events: random.shuffle(events).slice(0, random.pick([1, 2])), ms };
  }
  return kind === 'call' && mayAddJobs ? drawCall(scope) : drawStep(scope);
}

/** Another outcome may land between a final failure and its message. The sleep afterwards makes a later run decide the same race. */
function drawRaceWithFailure(scope: Scope): Program {
  const { random, events } = scope;
  const ms = random.pick([5, 20, 60]);
  const failing: Step = { ...drawStep(scope), ms, failure: 'permanent' };
  const rival = random.pick<Program>([
    { kind: 'sleep', ms },
    { kind: 'waitFor', events, ms },
    { ...drawStep(scope), ms },
  ]);
  const body: Program = {
    kind: random.pick(['race', 'race', 'all'] as const),
    parts: random.shuffle([failing, rival]),
    isRecorded: true,
  };
  return { kind: 'try', body, compensation: { kind: 'sleep', ms: 100 } };
}

function drawProgram(scope: Scope, height: number): Program {
  const { random } = scope;
  if (height === 0 || random.chance(0.3)) return drawLeaf(scope);
  if (random.chance(0.2)) return drawRaceWithFailure(scope);
  const kind = random.pick(['series', 'all', 'race', 'race', 'loop', 'try', 'try'] as const);
  const drawPart = (): Program => drawProgram(scope, height - 1);
  if (kind === 'loop') return { kind, body: drawPart() };
  if (kind === 'try')
    return { kind, body: drawProgram({ ...scope, isGuarded: true }, height - 1), compensation: drawLeaf(scope) };
  const parts = Array.from({ length: random.pick([2, 2, 3]) }, drawPart);
  return kind === 'race' ? { kind, parts, isRecorded: random.chance(0.8) } : { kind, parts };
}

export const eventsOf = (block: string): string[] => [`${block} yes`, `${block} no`];

/** The blocks of this job in the first or the second version of the code. */
export function blocksOf(programs: SeededRandom, { path, depth }: JobValue, version: number): Block[] {
  const random = programs.fork(path);
  const drawn = Array.from({ length: random.pick(depth > 0 ? [1, 2, 3] : [0, 1, 1, 2]) }, (_, i) => {
    const name = `b${i}`;
    const scope = { random, events: eventsOf(name), mayAddJobs: depth > 0, isGuarded: false };
    return { name, program: drawProgram(scope, depth + 1), versions: random.pick([[1], [2], [1, 2], [1, 2], [1, 2]]) };
  });
  const blocks = drawn.filter(({ versions }) => versions.includes(version));
  return version > 1 && random.chance(0.3) ? blocks.toReversed() : blocks;
}

/** The value of a child. Most children, and all of a large call, have no children themselves. */
export function childValueOf({ path, depth }: JobValue, name: string, index: number, count: number): JobValue {
  return { path: `${path}>${name}#${index}`, depth: index === 0 && count < manyChildren ? depth - 1 : 0 };
}
