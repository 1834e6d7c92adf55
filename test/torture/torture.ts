/**
 * `npm run torture`: runs real nodes under real faults, records everything that clients observe, and checks the history.
 *
 * - All nodes must recover after each fault, and a healthy cluster must acknowledge a write within 45 seconds.
 * - Users of named streams race conditional appends, append to several streams at once, act as producers, and follow streams and
 *   prefixes. At the end, every stream is read from every node. A run fails if any kind of stream call never succeeded.
 * - Workers are killed, and paused past their lease. Each job must get one result in its stream's order, or a dead letter if it
 *   always fails.
 * - Each episode of faults also trims the log. The nodes must then serve the trimmed messages from their archive.
 * - One client writes large streams and deletes them. Every node must compact its files, and keep the messages in between.
 * - Tellers transfer money between replicas. The sum must never change, and no balance may be negative.
 * - With the faults of a sick node, shops with jobs and workflows take the place of the last five, and are checked by the true time.
 *
 * See `--help`. It writes a JSON file and a chart to `results/`. If anything was violated, it exits with code 1 and also keeps
 * the nodes' data and logs there. The seed reproduces the fault schedule and the clients' choices, but not the machine's timing.
 */
import { type Arguments, optionsOrExit, parse } from '../../command/shared/arguments.ts';
import { lastRelease } from '../../tools/harness/releases.ts';
import type { Fault } from './fault.ts';
import { allFaults, faultsWithCables, faultsWithPackets, isOfCables, isOfPackets } from './faults.ts';
import { sickMsOf, usualUsers } from './options.ts';
import { sickFaults } from './sick/faults.ts';

const usage = `npm run torture -- [--minutes 1] [--nodes 3] [--clients 16] [--library 0] [--streams 4] [--workers 3] [--tellers 3] [--releases] [--no-trim] [--no-churn] [--faults kill,cut,…] [--seed S] [--out results] [--keep]
npm run torture -- --faults sick… [--node ID] [--seconds S] [--release V] [--release-at 1,2]

  --minutes M    duration (default: 1)
  --nodes n      number of nodes on this machine: 1, 3, 5 or 7 (default: 3)
  --clients n    number of clients that keep writing, reading and tailing (default: 16)
  --library n    number of additional clients that use the client library (default: 0)
  --streams n    number of users of named streams (default: ${usualUsers.streams})
  --workers n    number of worker processes in a consumer group, which are killed and paused throughout (default: ${usualUsers.workers})
  --tellers n    number of clients that transfer money between replicated accounts (default: ${usualUsers.tellers})
  --releases     each time a node starts, it runs either this release or the last one, at random
  --no-trim      runs the nodes without an archive, and never trims the log
  --no-churn     writes and deletes no large streams, so that the nodes have next to nothing to compact
  --faults a,b   injects only these faults. A prefix selects all that start with it, and 'packets' those for the kernel
                 network (default: all that need no kernel network and are available on this machine)
  --list         lists all faults, and what the unavailable ones need
  --seed S       repeats the faults and calls of an earlier run, but not the machine's timing
  --out DIR      where to write the results (JSON) and the chart (SVG) (default: results)
  --keep         also keeps the nodes' data and logs there, which otherwise happens only after a violation

The faults whose names start with 'sick' run once each, unless you give --minutes. Such a run has an application of jobs and workflows,
four slow plain clients, and no trims, churn, streams, workers or tellers.

  --node ID      the sick node (default: the leader half of the time, and otherwise any)
  --seconds S    how long each fault lasts (default: 20 for a clock, 45 for a disk, and 120 for crashes and pauses)
  --release V    runs the nodes and the library of the last release, which is ${lastRelease}
  --release-at a,b  runs that release only at these nodes

Exit code: 0 all guarantees held, 1 one was violated, 2 the arguments were invalid.
`;

const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

const sickOptions = ['node', 'seconds', 'release', 'release-at'];
const accepted = {
  flags: ['releases', 'no-trim', 'no-churn', 'keep', 'list'],
  values: [
    'minutes',
    'nodes',
    'clients',
    'library',
    'streams',
    'workers',
    'tellers',
    'faults',
    'seed',
    'out',
    ...sickOptions,
  ],
};

function optionsOf(given: Arguments) {
  const nodes = given.number('nodes', '1, 3, 5 or 7', (count) => [1, 3, 5, 7].includes(count)) ?? 3;
  const faults = chosen(given, nodes);
  const releases = given.has('releases');
  const isSick = sickMsOf(faults) > 0;
  const minutes = given.number('minutes', 'a number above 0', (n) => n > 0) ?? (isSick ? undefined : 1);
  for (const name of sickOptions)
    if (!isSick && given.has(name)) given.faults.push(`--${name} needs a fault of a sick node`);
  if (isSick && releases) given.faults.push('a sick node cannot be used with --releases; use --release');
  const users = (option: keyof typeof usualUsers): number => {
    if (!isSick) return given.integer(option) ?? usualUsers[option];
    return given.number(option, '0 with a sick node', (n) => n === 0) ?? 0;
  };
  return {
    length: minutes === undefined ? { rounds: 1 } : { minutes },
    nodes,
    clients: given.integer('clients', { min: 1 }) ?? (isSick ? 4 : 16),
    library: given.integer('library') ?? 0,
    streams: users('streams'),
    workers: users('workers'),
    tellers: users('tellers'),
    releases,
    release: releaseOf(given, nodes),
    trims: !given.has('no-trim') && !isSick,
    churn: !given.has('no-churn') && !isSick,
    faults,
    ...(isSick && { thinkMs: 200 }),
    seed: given.text('seed') ?? `${Date.now() % 1_000_000}`,
    out: given.text('out') ?? 'results',
    keep: given.has('keep'),
  };
}

function releaseOf(given: Arguments, nodes: number) {
  const ids = Array.from({ length: nodes }, (_, i) => `${i + 1}`);
  const version = given.oneOf('release', [lastRelease]);
  const at = [...new Set(given.someOf('release-at', ids) ?? ids)].map(Number);
  if (given.has('release-at') && !given.has('release')) given.faults.push('--release-at needs --release');
  return version === undefined ? undefined : { version, at };
}

/**
 * Selects faults by name. A word that is not a full name selects all faults that start with it. The default is every fault that
 * works with cables. `packets` on its own selects every fault that works with the kernel network.
 */
function chosen(given: Arguments, nodes: number): readonly Fault[] {
  const words = given.text('faults');
  if (words === undefined) return faultsWithCables;
  if (words === 'packets') return faultsWithPackets;
  const found = words.split(',').flatMap((word) => {
    const exact = allFaults.filter(({ name }) => name === word.trim());
    const meant = exact.length > 0 ? exact : allFaults.filter(({ name }) => name.startsWith(word.trim()));
    if (meant.length === 0) given.refuse('faults', 'the faults that --list shows', word);
    return meant;
  });
  if (found.some(isOfCables) && found.some(isOfPackets))
    given.refuse('faults', 'either packet faults or cable faults, because they need different networks');
  const node = given.integer('node', { min: 1, max: nodes });
  const seconds = given.number('seconds', 'a number from 2 to 86400', (n) => n >= 2 && n <= 86_400);
  const sick = sickFaults({ node, ms: seconds && 1000 * seconds });
  return found.map((fault) => sick.find(({ name }) => name === fault.name) ?? fault);
}

async function main(): Promise<void> {
  const args = process.argv.slice(2);
  const parsed = parse(args, accepted, (given) => (given.has('list') ? 'list' : optionsOf(given)));
  const given = optionsOrExit('npm run torture', parsed, usage);
  if (given === 'list') {
    for (const { name, needs } of allFaults) say(needs === undefined ? name : `${name}  (not here: ${needs})`);
    return;
  }
  const { reported } = await import('./report.ts'); // Its chart library takes a second to load, which `--help` need not wait for.
  const hasSeed = args.some((word) => /^--seed\b/.test(word));
  const words = [...args, ...(hasSeed ? [] : ['--seed', given.seed])].map((word) =>
    word.includes(' ') ? `'${word}'` : word,
  );
  const result = await reported({ ...given, say, command: `npm run torture -- ${words.join(' ')}` });
  process.exitCode = result.violations.length === 0 ? 0 : 1;
}

await main();
