/**
 * `npm run model` searches one of the models for a violation, within the bounds given on the command line.
 *
 *   npm run model                                       the replication model, in a small world with all rules
 *   npm run model -- replication --elections 4 --break commitsOwnEpoch
 *   npm run model -- forwarding --closes 2 --settles
 *   npm run model -- lifecycle --voters 123 --change 145 --losses 1
 *   npm run model -- --help                             all options and rules
 *
 * The checker finds a shortest counterexample. `in any reachable state` marks a complete search, and `up to the bound` an
 * incomplete one. Each model's `cases.ts` has the smallest world for each rule. The simulator covers what the models leave out:
 * formation, leadership transfer, runs (R10e), slow nodes and encodings.
 *
 * Breaking rules also shows why they exist:
 *
 * - Two pairs of rules are redundant, so either rule of a pair is enough. A sender waits for GREETED, and GREETED resolves only
 *   sends on older connections. A wiped disk is refused, and would otherwise be treated as damaged.
 * - A wiped disk cannot heal like a damaged one: its promises are gone, and 14 steps later so is a committed entry (R25).
 * - A damaged node waits until the leader's barrier is committed (R-D3). Only lost promises make that necessary, but it is free.
 *
 * It exits with 0 if nothing was violated, with 1 after printing a counterexample, and with 2 if the arguments are invalid.
 */

import { type Arguments, optionsOrExit, type Parsed, parse } from '../../command/shared/arguments.ts';
import { check, describe, formatStatistics, type Model, type Progress } from './checker.ts';
import { type ForwardingWorld, forwardingRules, smallForwardingWorld } from './forwarding/rules.ts';
import { ForwardingModel } from './forwarding.ts';
import { type LifecycleWorld, lifecycleRules, smallLifecycleWorld } from './lifecycle/rules.ts';
import { LifecycleModel } from './lifecycle.ts';
import { type ReplicationWorld, replicationRules, smallReplicationWorld } from './replication/rules.ts';
import { ReplicationModel } from './replication.ts';

type Setting = number | boolean;
type World = Readonly<Record<string, Setting>>;

interface Kind {
  readonly world: World;
  readonly rules: Readonly<Record<string, string>>;
  readonly limits: Readonly<Record<string, readonly [least: number, most: number]>>;
  /** The settings that list disks as digits, each with a check for the number of disks. */
  readonly sets?: Readonly<Record<string, (count: number) => boolean>>;
  make(world: World, rules: Readonly<Record<string, boolean>>): Model<unknown>;
}

/** A cluster has 1, 3, 5 or 7 voters. */
const isOdd = (count: number): boolean => count % 2 === 1;
const isOddOrNone = (count: number): boolean => count === 0 || isOdd(count);

const kinds = {
  replication: {
    world: { ...smallReplicationWorld },
    rules: replicationRules,
    limits: { nodes: [1, 7], rounds: [1, 20], elections: [1, 100] },
    make: (world, rules) => new ReplicationModel(world as Partial<ReplicationWorld>, rules) as Model<unknown>,
  },
  forwarding: {
    world: { ...smallForwardingWorld },
    rules: forwardingRules,
    limits: { leader: [0, 2], writes: [1, 5], sends: [1, 15], epochs: [1, 20] },
    make: (world, rules) => new ForwardingModel(world as Partial<ForwardingWorld>, rules) as Model<unknown>,
  },
  lifecycle: {
    world: { ...smallLifecycleWorld },
    rules: lifecycleRules,
    limits: { rounds: [1, 20], elections: [1, 100] },
    sets: { voters: isOdd, change: isOddOrNone, secondChange: isOddOrNone, candidates: () => true },
    make: (world, rules) => new LifecycleModel(world as Partial<LifecycleWorld>, rules) as Model<unknown>,
  },
} satisfies Record<string, Kind>;
type KindName = keyof typeof kinds;

export interface Plan {
  readonly kind: KindName;
  readonly world: World;
  readonly broken: readonly string[];
  readonly states: number;
  readonly depth: number | undefined;
  readonly quiet: boolean;
}

const defaultStates = 2_000_000;
const numbersMax = 999;
const dashed = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

/** The first argument may name the model, which determines the other options. */
export function planOf(args: readonly string[]): Parsed<Plan> {
  const [first = '-', ...others] = args;
  const isNamed = !first.startsWith('-');
  const kind = Object.hasOwn(kinds, first) ? (first as KindName) : 'replication';
  const { world, rules }: Kind = kinds[kind];
  const names = (type: string): string[] =>
    Object.keys(world)
      .filter((name) => typeof world[name] === type)
      .map(dashed);
  const accepted = { flags: ['quiet', ...names('boolean')], values: ['states', 'depth', 'break', ...names('number')] };
  return parse(isNamed ? others : args, accepted, (given) => {
    if (isNamed && first !== kind) given.faults.push(`MODEL: ${first}; accepted: ${Object.keys(kinds).join(', ')}`);
    for (const rule of given.all('break'))
      if (!Object.hasOwn(rules, rule)) given.refuse('break', `a rule of the ${kind} model`, rule);
    return {
      kind,
      world: Object.fromEntries(
        Object.entries(world).map(([name, value]) => [name, settingOf(given, kinds[kind], name) ?? value]),
      ),
      broken: given.all('break'),
      states: given.integer('states', { min: 1, max: 50_000_000 }) ?? defaultStates,
      depth: given.integer('depth', { min: 0, max: 10_000 }),
      quiet: given.has('quiet'),
    };
  });
}

function settingOf(given: Arguments, { world, limits, sets }: Kind, name: string): Setting | undefined {
  if (typeof world[name] === 'boolean') return given.has(dashed(name)) || undefined;
  const isSize = sets?.[name];
  const [min, max] = limits[name] ?? [0, numbersMax];
  if (isSize === undefined) return given.integer(dashed(name), { min, max });
  return given.number(
    dashed(name),
    'distinct digits from 1 to 7, such as 124; the number of voters must be odd',
    (n) => {
      const disks = n === 0 ? '' : `${n}`;
      return /^[1-7]*$/.test(disks) && new Set(disks).size === disks.length && isSize(disks.length);
    },
  );
}

function help(): string {
  const lines = ['usage: npm run model -- [replication|forwarding|lifecycle] [option …]', ''];
  lines.push(`  --states N        keep at most N states (${defaultStates}; a million takes about 150 MiB)`);
  lines.push('  --depth N         search at most N steps from the initial state');
  lines.push('  --break RULE      disable a rule; repeatable');
  lines.push('  --quiet           print no progress');
  for (const [name, { world, rules }] of Object.entries(kinds)) {
    lines.push('', `${name}: world size options, with their defaults`, '');
    for (const [setting, value] of Object.entries(world))
      lines.push(
        `  --${dashed(setting)}${typeof value === 'number' ? ` ${value === numbersMax ? 'any number' : value}` : ''}`,
      );
    lines.push('', `${name}: rules`, '');
    for (const [rule, words] of Object.entries(rules)) lines.push(`  ${rule.padEnd(26)} ${words}`);
  }
  return lines.join('\n');
}

const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

function main(): number {
  const plan = optionsOrExit('npm run model', planOf(process.argv.slice(2)), help());
  const { kind, world, broken, states, depth, quiet } = plan;
  const rules = Object.fromEntries(broken.map((rule) => [rule, false]));
  const bounds = { states, ...(depth !== undefined && { depth }) };
  const report = (progress: Progress): void => say(`  ${formatStatistics(progress)}; ${progress.waiting} queued`);
  say(`${kind}${broken.length > 0 ? ` without ${broken.join(', ')}` : ''}: ${describeWorld(world)}`);
  const outcome = check(kinds[kind].make(world, rules), bounds, quiet ? undefined : report);
  say(describe(outcome));
  return outcome.kind === 'violated' ? 1 : 0;
}

const describeWorld = (world: World): string =>
  Object.entries(world)
    .filter(([, value]) => value !== false)
    .map(([name, value]) => (value === true ? name : `${value === numbersMax ? 'any number of' : value} ${name}`))
    .join(', ');

if (import.meta.main) process.exitCode = main();
