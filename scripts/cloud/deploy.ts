/** The `deploy` command: runs the checks, creates the resources, and waits until the load balancer finds all nodes healthy. */
import { applyTokens, requireRestrictions, requireStoredToken } from './access.ts';
import { balancerHealth, deployedZones, isArchived, machinesOf, publicAddress } from './discover.ts';
import { imageByDigest, imageForDryRun, imageLines, needsBuilder } from './image.ts';
import { archiveUrlOf } from './layout.ts';
import type { Options } from './options.ts';
import { outputLines } from './outputs.ts';
import { type Plan, planOf } from './plan.ts';
import { httpsRemovals } from './planFront.ts';
import { preflight } from './preflight.ts';
import { dryRunLines, Runner } from './run.ts';
import { namedTokensIn, secretsOf, tokenIn } from './secrets.ts';
import { Stop, type World } from './world.ts';

const healthPollMs = 10_000;
/** A new load balancer takes a few minutes to check all nodes. */
const healthWaitMs = 12 * 60_000;
/** It takes a few more minutes until its address works across Google's network. */
const addressWaitMs = 5 * 60_000;

export function writeFiles(world: World, plan: Plan): void {
  for (const [path, content] of plan.files) world.write(path, content);
}

export async function deploy(world: World, asked: Options): Promise<number> {
  const { project, access, registry } = asked;
  if (access.tokenFile !== null) tokenIn(world, access.tokenFile);
  const tokens = access.tokensFile === null ? null : namedTokensIn(world, access.tokensFile);
  const unwanted = access.lifted.includes('domain') ? httpsRemovals(project) : [];
  if (asked.dryRun) return dryRun(world, asked);
  await preflight(world, asked);
  await needsBuilder(world, asked);
  const options = { ...asked, zones: await zonesFor(world, asked), archive: await archiveFor(world, asked) };
  const before = await machinesOf(world, project);
  await requireRestrictions(world, options, before);
  await requireStoredToken(world, options);
  const runner = new Runner(world, secretsOf(world, options));

  await runner.make(planOf(options, '').ground);
  const image = await imageByDigest(world, options);
  world.say(`  image    ${image}`);
  const plan = planOf(options, image, tokens);
  writeFiles(world, plan);
  const notes = await runner.make(plan.steps.filter(({ opens }) => !opens));
  if (unwanted.length > 0) await runner.remove(unwanted);
  const hasRestarted = await applyTokens(world, { ...options, image }, before, tokens);
  if (access.lifted.includes('allow-cidr')) await runner.make(plan.steps.filter(({ opens }) => opens));

  const alive = !options.wait || (await waitForHealth(world, project, plan.places.length));
  const machines = await machinesOf(world, project);
  const address = await publicAddress(world, project);
  if (options.wait && alive && address !== null) await waitForAddress(world, address);
  for (const line of outputLines({ ...options, ...access, address, machines })) world.say(line);
  if (access.cidrs.length === 0 && !access.token)
    world.say('\nOPEN: anyone who finds this address can read and write.');
  if (!hasRestarted) for (const note of notes) world.say(`\nchanged settings: ${note}`);
  if (asked.archive === false)
    world.say(
      '\nIf the log had an archive, run `distributed-log archive off` after the update. Until then, nothing is trimmed.',
    );
  if (alive) return 0;
  world.say('\nNot all nodes are alive yet. See: npm run cloud -- status; npm run cloud -- logs');
  return 1;

  function dryRun(at: World, what: Options): number {
    const planned = planOf(what, imageForDryRun(what), tokens);
    writeFiles(at, planned);
    const build = what.image === null ? ['# image, built and pushed', ...imageLines(registry)] : [];
    const lines = [...dryRunLines(planned.ground, 'make'), ...build, ...dryRunLines(planned.steps, 'make')];
    for (const line of [...lines, ...dryRunLines(unwanted, 'remove')]) at.say(line);
    at.say(
      `# nothing was run. Each of these ${planned.ground.length + planned.steps.length} resources is checked first, and created only if it is missing;`,
    );
    at.say('# the image is then referenced by its digest. The files named above were written.');
    if (what.archive === null) at.say('# If the log is archived already, a real run keeps it so, as with --archive.');
    return 0;
  }
}

/** The zones to deploy to. An existing cluster cannot move, because its data disks are tied to their zones. */
async function zonesFor(world: World, { project, zones }: Options): Promise<readonly string[] | null> {
  const deployed = await deployedZones(world, project);
  if (deployed === null || zones === null || deployed.join() === zones.join()) return zones ?? deployed;
  throw new Stop(
    [
      `the data of this cluster is in ${deployed.join(', ')}, not in ${zones.join(', ')}: its nodes must run there, and their number is fixed.`,
      'Omit --zones and --regions. To start over elsewhere: npm run cloud -- destroy --delete-data',
    ].join('\n'),
  );
}

/** Whether to archive. A forgotten --archive must not end it: the backup would go stale, and the disks would fill. */
async function archiveFor(world: World, { project, archive, set }: Options): Promise<boolean> {
  if (archive !== null) return archive;
  if (!(await isArchived(world, project))) return false;
  const url = archiveUrlOf(project);
  if ('ARCHIVE_URL' in set)
    throw new Stop(`this log is archived in ${url}. Omit --set ARCHIVE_URL, or add --no-archive to leave that bucket.`);
  world.say(`  note     the log is still archived in ${url}; --no-archive stops that`);
  return true;
}

async function waitForHealth(world: World, project: string, wanted: number): Promise<boolean> {
  const begun = world.now();
  world.say('waiting until the load balancer finds all nodes alive (a few minutes) …');
  for (let last = ''; ;) {
    const states = await balancerHealth(world, project);
    const alive = [...states.values()].filter((state) => state === 'HEALTHY').length;
    const said = `  ${alive} of ${wanted} alive`;
    if (said !== last) world.say(said);
    last = said;
    if (alive >= wanted) return true;
    if (world.now() - begun > healthWaitMs) return false;
    await world.sleep(healthPollMs);
  }
}

/** Google responds with 404 or 502 until the address works. A redirect to HTTPS, or a 403 due to --allow-cidr, shows that it does. */
async function waitForAddress(world: World, address: string): Promise<void> {
  const begun = world.now();
  world.say(`waiting until http://${address} answers …`);
  for (;;) {
    const status = await world.visit(`http://${address}/health/live`);
    if (status === 200 || status === 308 || status === 403) return;
    if (world.now() - begun > addressWaitMs) {
      const said = status === 0 ? 'no response' : `the last status was ${status}`;
      world.say(`  not reachable from this machine yet: ${said}. A new load balancer may need a few more minutes.`);
      return;
    }
    await world.sleep(healthPollMs);
  }
}
