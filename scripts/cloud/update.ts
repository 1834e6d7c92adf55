/**
 * The `update` command: rolls out a new image, changed settings and, if there is one, a newer operating system, one node at a
 * time (rolling.ts).
 *
 * - A node is drained before it restarts. Otherwise the load balancer would keep sending it requests for half a minute, and it
 *   does not retry a failed write.
 * - Traffic is turned back on whatever happens to the node. The health checks keep requests away from a dead node anyway.
 */
import { balancerHealth, isLost, lostMachines, type Machine, someMachines } from './discover.ts';
import { imageByDigest, imageForDryRun, imageLines, needsBuilder } from './image.ts';
import type { Options } from './options.ts';
import { type Seen, stepLines } from './outputs.ts';
import { requestsTo } from './planBalancer.ts';
import { preflight } from './preflight.ts';
import { ensureKey, queryNode } from './reach.ts';
import { outdatedAmong, renew, renewalLines } from './renewal.ts';
import { isBalanced, nextOf, obstacles, unfinished, unserved } from './rolling.ts';
import { shellLine } from './step.ts';
import { Stop, type World } from './world.ts';

const pollMs = 10_000;
const waitMs = 15 * 60_000;
/** Long enough for the drain to propagate through Google's network, and for requests in flight to finish. */
const drainMs = 60_000;

/** Queries all nodes in parallel, because ssh takes a few seconds. */
export async function queryAllNodes(
  world: World,
  project: string,
  machines: readonly Machine[],
): Promise<readonly Seen[]> {
  const running = machines.filter(({ status }) => status === 'RUNNING');
  if (running[0]) await ensureKey(world, project, running[0].place);
  const balancer = balancerHealth(world, project);
  return Promise.all(
    machines.map(async (machine) => ({
      machine,
      words: running.includes(machine) ? await queryNode(world, project, machine.place) : `the VM is ${machine.status}`,
      balancer: (await balancer).get(machine.place.name) ?? 'unknown',
    })),
  );
}

export async function update(world: World, options: Options): Promise<number> {
  const { project, dryRun, force } = options;
  await preflight(world, options);
  if (!dryRun) await needsBuilder(world, options);
  const there = await someMachines(world, project);
  if (!force) requireCurrentSettings(there);
  let machines = [...there, ...(await lostMachines(world, project, there))].sort((a, b) => a.place.id - b.place.id);
  const outdated = options.keepSystem ? new Set<string>() : await outdatedAmong(world, project, there);
  if (dryRun) {
    for (const line of dryRunLines(world, options, machines, outdated)) world.say(line);
    return 0;
  }
  const image = await imageByDigest(world, options);
  let seen = await queryAllNodes(world, project, machines);
  if (!force) requireHealthyNodes(seen);
  world.say(`image ${image}`);
  const done = new Set<number>();
  for (let next = nextOf(seen, done); next !== undefined; next = nextOf(seen, done)) {
    const index = machines.findIndex(({ place }) => place.id === next);
    const machine = machines[index] as Machine;
    world.say(
      `${machine.place.name} …${outdated.has(machine.place.name) ? ' recreating its VM with a newer OS image' : ''}`,
    );
    const after = machines.with(index, { ...machine, status: 'RUNNING' });
    await takeTurn(world, options, seen, after, machine, () =>
      renew(world, project, machine, image, outdated.has(machine.place.name)),
    );
    machines = after;
    done.add(next);
    seen = await queryAllNodes(world, project, machines);
    if (!force) requireHealthyNodes(seen);
  }
  for (const line of [`all ${done.size} nodes run it.`, ...stepLines(seen)]) world.say(line);
  return 0;
}

/** A node without a token starts only if its settings open it by name, which those of 0.13.0 do not. */
function requireCurrentSettings(machines: readonly Machine[]): void {
  const isOld = (text: string): boolean =>
    text.includes("API_TOKEN_NAME=''") && !text.includes('API_TOKEN_FOR=nothing');
  if (!machines.some(({ userData }) => isOld(userData ?? ''))) return;
  throw new Stop(
    'these VMs have no token and the settings of an older release, so a new image would not start.\nFirst run npm run cloud -- deploy, with all options of this cluster; then run this again.',
  );
}

/** Stops the update if another node is unhealthy, because a restart could cost the majority. `except` is the node in turn. */
function requireHealthyNodes(seen: readonly Seen[], except?: number): void {
  const troubles = obstacles(seen, except);
  if (troubles.length === 0) return;
  throw new Stop(
    ['some nodes are unhealthy, and a restart would take down another:', ...troubles.map((line) => `  ${line}`)]
      .concat(stepLines(seen))
      .concat('Fix that first (npm run cloud -- status) and run this again, or pass --force.')
      .join('\n'),
  );
}

/** Restarts one node and waits until it is done. `machines` describes the VMs as they will be after `begin`. */
async function takeTurn(
  world: World,
  { project, force }: Options,
  before: readonly Seen[],
  machines: readonly Machine[],
  machine: Machine,
  begin: () => Promise<void>,
): Promise<void> {
  const { id, name } = machine.place;
  const words = before.find(({ machine: { place } }) => place.id === id)?.words;
  const boot = typeof words === 'object' ? words.boot : null;
  const hasSay = isBalanced(before);
  const hasOthers = machines.length > 1;
  const begun = world.now();
  const until = (missing: (seen: readonly Seen[]) => string | undefined): Promise<string | undefined> =>
    waitUntil(world, async () => missing(await queryAllNodes(world, project, machines)));

  let why: string | undefined;
  try {
    if (hasSay && hasOthers && !isLost(machine)) {
      await setTrafficShare(world, project, machine, 0);
      await world.sleep(drainMs);
      // Check again, because a minute has passed.
      if (!force) requireHealthyNodes(await queryAllNodes(world, project, machines), id);
    }
    await begin();
    why = await until((seen) => unfinished(seen, id, boot));
  } finally {
    if (hasSay && hasOthers) await setTrafficShare(world, project, machine, 1);
  }
  if (hasSay) why ??= await until((seen) => unserved(seen, id));
  if (why === undefined) {
    world.say(`  healthy and caught up after ${Math.round((world.now() - begun) / 1000)} s`);
    return;
  }
  const said = `${name} is not done after ${waitMs / 60_000} minutes: ${why}`;
  if (!force)
    throw new Stop(
      `${said}\nThe other nodes are unchanged. Check its logs: npm run cloud -- logs ${name}; then run the same command again.`,
    );
  world.say(`  ${said}; continuing because of --force`);
}

/** Drains a node (0) or restores its traffic (1). If that fails the update continues, at the cost of a few failed requests. */
async function setTrafficShare(world: World, project: string, { place }: Machine, part: 0 | 1): Promise<void> {
  const command = requestsTo(project, place, part);
  const { code, stderr } = await world.run(command.argv);
  if (code === 0) return;
  world.say(`  could not update the load balancer: ${stderr.trim().split('\n').at(-1)}\n    ${shellLine(command)}`);
}

/** Polls until nothing is missing. On timeout, returns what is still missing. */
async function waitUntil(world: World, missing: () => Promise<string | undefined>): Promise<string | undefined> {
  const begun = world.now();
  for (let last = ''; ;) {
    await world.sleep(pollMs);
    const why = await missing();
    if (why === undefined) return undefined;
    const [line = ''] = why.split('\n');
    if (line !== last) world.say(`  ${line}`);
    last = line;
    if (world.now() - begun > waitMs) return why;
  }
}

function dryRunLines(
  world: World,
  options: Options,
  machines: readonly Machine[],
  outdated: ReadonlySet<string>,
): readonly string[] {
  const { project, registry, image } = options;
  const about = 'a real run updates the followers first and the leader last, each after the previous one has caught up';
  return [
    ...(image === null ? imageLines(registry) : []),
    ...machines.flatMap((machine) => {
      const { name } = machine.place;
      const lines = renewalLines(world, project, machine, imageForDryRun(options), outdated.has(name));
      const requestLine = (part: 0 | 1): string => shellLine(requestsTo(project, machine.place, part));
      return [`# ${name}; ${about}`, ...(machines.length > 1 ? [requestLine(0), ...lines, requestLine(1)] : lines)];
    }),
  ];
}
