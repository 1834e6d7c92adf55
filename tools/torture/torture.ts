/**
 * `npm run torture`: runs real nodes under real faults, records everything that clients observe, and checks the history.
 *
 * - All nodes must recover after each fault, and a healthy cluster must acknowledge a write within 45 seconds.
 * - Users of named streams race conditional appends, append to several streams at once, act as producers, and follow streams and
 *   prefixes. At the end, every stream is read from every node. A run fails if any kind of stream call never succeeded.
 * - Workers are killed, and paused past their lease. Each job must get one result in its stream's order, or a dead letter if it
 *   always fails.
 * - Each episode of faults also trims the log. The nodes must then serve the trimmed messages from their archive.
 * - Tellers transfer money between replicas. The sum must never change, and no balance may be negative.
 *
 * See `--help`. It writes a JSON file and a chart to `results/`. If anything was violated, it exits with code 1 and also keeps
 * the nodes' data and logs there. The seed reproduces the fault schedule and the clients' choices, but not the machine's timing.
 */
import { type Arguments, optionsOrExit, parse } from '../../server/program/arguments.ts';
import type { Fault } from './fault.ts';
import { allFaults, faultsWithCables, faultsWithPackets, isOfCables, isOfPackets } from './faults.ts';
import { usualUsers } from './options.ts';

const usage = `npm run torture -- [--minutes 1] [--nodes 3] [--clients 16] [--library 0] [--streams 4] [--workers 3] [--tellers 3] [--releases] [--no-trim] [--faults kill,cut,…] [--seed S] [--out results] [--keep]

  --minutes M    duration (default: 1)
  --nodes n      number of nodes on this machine: 1, 3, 5 or 7 (default: 3)
  --clients n    number of clients that keep writing, reading and tailing (default: 16)
  --library n    number of additional clients that use the client library (default: 0)
  --streams n    number of users of named streams (default: ${usualUsers.streams})
  --workers n    number of worker processes in a consumer group, which are killed and paused throughout (default: ${usualUsers.workers})
  --tellers n    number of clients that transfer money between replicated accounts (default: ${usualUsers.tellers})
  --releases     each time a node starts, it runs either this release or an earlier one, at random. This rules out streams,
                 workers, tellers and trims
  --no-trim      runs the nodes without an archive, and never trims the log
  --faults a,b   injects only these faults. A prefix selects all that start with it, and 'packets' those for the kernel
                 network (default: all that need no kernel network and are available on this machine)
  --list         lists all faults, and what the unavailable ones need
  --seed S       repeats the faults and calls of an earlier run, but not the machine's timing
  --out DIR      where to write the results (JSON) and the chart (SVG) (default: results)
  --keep         also keeps the nodes' data and logs there, which otherwise happens only after a violation
Exit code: 0 all guarantees held, 1 one was violated, 2 the arguments were invalid.
`;

const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

const accepted = {
  flags: ['releases', 'no-trim', 'keep', 'list'],
  values: ['minutes', 'nodes', 'clients', 'library', 'streams', 'workers', 'tellers', 'faults', 'seed', 'out'],
};

const optionsOf = (given: Arguments) => ({
  minutes: given.number('minutes', 'a number above 0', (n) => n > 0) ?? 1,
  nodes: given.number('nodes', '1, 3, 5 or 7', (count) => [1, 3, 5, 7].includes(count)) ?? 3,
  clients: given.integer('clients', { min: 1 }) ?? 16,
  library: given.integer('library') ?? 0,
  streams: streamUsers(given, 'streams'),
  workers: streamUsers(given, 'workers'),
  tellers: streamUsers(given, 'tellers'),
  releases: given.has('releases'),
  trims: !given.has('no-trim') && !given.has('releases'),
  faults: chosen(given),
  faultNames: given.text('faults'),
  seed: given.text('seed') ?? `${Date.now() % 1_000_000}`,
  out: given.text('out') ?? 'results',
  keep: given.has('keep'),
});

function streamUsers(given: Arguments, option: keyof typeof usualUsers): number {
  if (!given.has('releases')) return given.integer(option) ?? usualUsers[option];
  return given.number(option, '0 with --releases, because earlier releases have no streams', (n) => n === 0) ?? 0;
}

/**
 * Selects faults by name. A word that is not a full name selects all faults that start with it. The default is every fault that
 * works with cables. `packets` on its own selects every fault that works with the kernel network.
 */
function chosen(given: Arguments): readonly Fault[] {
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
  return found;
}

async function main(): Promise<void> {
  const parsed = parse(process.argv.slice(2), accepted, (given) => (given.has('list') ? 'list' : optionsOf(given)));
  const given = optionsOrExit('npm run torture', parsed, usage);
  if (given === 'list') {
    for (const { name, needs } of allFaults) say(needs === undefined ? name : `${name}  (not here: ${needs})`);
    return;
  }
  const { minutes, nodes, clients, library, streams, workers, tellers } = given;
  const { reported } = await import('./report.ts'); // Its chart library takes a second to load, which `--help` need not wait for.
  const result = await reported({
    seed: given.seed,
    nodes,
    clients,
    library,
    streams,
    workers,
    tellers,
    releases: given.releases,
    trims: given.trims,
    faults: given.faults,
    length: { minutes },
    say,
    out: given.out,
    keep: given.keep,
    command: `npm run torture -- --minutes ${minutes} --nodes ${nodes} --clients ${clients} --library ${library} --streams ${streams} --workers ${workers} --tellers ${tellers} --seed ${given.seed}${
      given.faultNames === undefined ? '' : ` --faults '${given.faultNames}'`
    }${given.releases ? ' --releases' : given.trims ? '' : ' --no-trim'}`,
  });
  process.exitCode = result.violations.length === 0 ? 0 : 1;
}

await main();
