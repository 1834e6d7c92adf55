/**
 * Compares who may use the deployed cluster with what a deploy asks for.
 *
 * - A restriction stays until it is lifted by name, so a deploy that leaves one out stops before it changes anything.
 * - A deploy succeeds only when every node runs with the wanted tokens. A node reads them when its VM starts.
 */
import { hash } from 'node:crypto';
import { failureText } from './advice.ts';
import { lookUp, type Machine } from './discover.ts';
import { folders, names } from './layout.ts';
import { isChosen, type Options, type Restriction, restrictions } from './options.ts';
import { gcloudOf, resourceOf } from './planProject.ts';
import { ensureKey, sshCommand } from './reach.ts';
import { tokenIn } from './secrets.ts';
import { asObject, shellLine } from './step.ts';
import { update } from './update.ts';
import { jsonOf, Stop, type World } from './world.ts';

/** The API token in Secret Manager, as a VM would fetch it, or null if there is none. */
async function storedToken(world: World, project: string): Promise<string | null> {
  const { argv } = gcloudOf(project).run('secrets', 'versions', 'access', 'latest', `--secret=${names.apiToken}`);
  return (await lookUp(world, argv))?.replace(/\n+$/, '') ?? null;
}

async function deployedRestrictions(
  world: World,
  project: string,
  machines: readonly Machine[],
): Promise<Readonly<Record<Restriction, boolean>>> {
  const describe = (kind: string, name: string, ...scope: readonly string[]): Promise<string | null> =>
    lookUp(world, resourceOf(project, kind, name, ...scope).ask('describe'));
  const isSet = (variable: string): boolean => machines.some(({ userData }) => userData?.includes(`${variable}=`));
  const backend = await describe('compute backend-services', names.backend, '--global');
  return {
    // The secret lasts as long as the data, so it shows that there was a token even when all VMs are gone.
    'api-token': machines.length > 0 ? isSet('API_TOKEN_FILE') : (await describe('secrets', names.apiToken)) !== null,
    tokens: isSet('TOKENS_FILE'),
    'allow-cidr': Boolean(asObject(jsonOf(backend ?? '')).securityPolicy),
    domain: (await describe('compute ssl-certificates', names.certificate, '--global')) !== null,
  };
}

/** Stops a deploy that would drop a restriction by omission. */
export async function requireRestrictions(
  world: World,
  { project, access }: Options,
  machines: readonly Machine[],
): Promise<void> {
  const deployed = await deployedRestrictions(world, project, machines);
  const omitted = restrictions.filter(
    (name) => deployed[name] && !isChosen(access, name) && !access.lifted.includes(name),
  );
  if (omitted.length === 0) return;
  throw new Stop(
    [
      'this cluster was deployed with options that this command leaves out, so nothing was changed:',
      ...omitted.map((name) => `  --${name}: repeat it, or lift it with --no-${name}`),
    ].join('\n'),
  );
}

/** Stops a deploy whose token file differs from the stored token. Storing it could bring back a token that was replaced. */
export async function requireStoredToken(world: World, { project, access: { tokenFile } }: Options): Promise<void> {
  if (tokenFile === null) return;
  const stored = await storedToken(world, project);
  if (stored === null || stored.trim() === tokenIn(world, tokenFile)) return;
  const add = gcloudOf(project).run('secrets', 'versions', 'add', names.apiToken, `--data-file=${tokenFile}`);
  throw new Stop(
    [
      `the token in ${tokenFile} is not the one that this cluster has, so nothing was changed.`,
      "To keep the cluster's token, pass --api-token instead. To replace it, run this and then deploy again:",
      `  ${shellLine(add)}`,
    ].join('\n'),
  );
}

/** Prints a line as `sha256sum` does for each token file that the node was started with (gcp/fetch-secrets.sh). */
const listDigests = `sudo find ${folders.secrets} -type f '(' -name api-token -o -name tokens ')' -exec sha256sum '{}' +`;

/** The names of the VMs whose token files do not have these contents. Null stands for no file. */
async function staleAmong(
  world: World,
  project: string,
  machines: readonly Machine[],
  files: Readonly<Record<string, string | null>>,
): Promise<readonly string[]> {
  const wanted = Object.entries(files).flatMap(([name, content]) =>
    content ? [`${hash('sha256', content)}  ${folders.secrets}/${name}`] : [],
  );
  const stale: string[] = [];
  for (const { place } of machines) {
    await ensureKey(world, project, place);
    const argv = sshCommand(project, place, listDigests);
    const { code, stdout, stderr } = await world.run(argv);
    if (code !== 0) throw new Stop(failureText(argv, stderr));
    const found = new Set(stdout.match(/^[\da-f]{64} {2}\S+/gm));
    if (found.symmetricDifference(new Set(wanted)).size > 0) stale.push(place.name);
  }
  return stale;
}

/**
 * Restarts the nodes one at a time if any has other tokens than the wanted ones. It asks the VMs, because their metadata is
 * already up to date after an interrupted deploy. `machines` are the VMs as they were before this deploy. Returns whether
 * the nodes have restarted.
 */
export async function applyTokens(
  world: World,
  options: Options,
  machines: readonly Machine[],
  tokens: string | null,
): Promise<boolean> {
  const { project, access } = options;
  const running = machines.filter(({ status }) => status !== 'TERMINATED');
  if (running.length === 0 || !(access.token || access.lifted.includes('api-token'))) return false;
  try {
    const files = { 'api-token': access.token ? await storedToken(world, project) : null, tokens };
    if ((await staleAmong(world, project, running, files)).length === 0) return false;
    world.say('the tokens have changed, so the nodes restart one at a time …');
    await update(world, { ...options, keepSystem: true });
    const stale = await staleAmong(world, project, running, files);
    if (stale.length > 0) throw new Stop(`${stale.join(', ')}: restarted, but not with the wanted tokens`);
    return true;
  } catch (error) {
    if (!(error instanceof Stop)) throw error;
    const advice = `Deploy again, or restart the nodes whatever their health: npm run cloud -- update --force --image ${options.image}`;
    throw new Stop(`${error.message}\n\nRevoked or replaced tokens MAY STILL WORK.\n${advice}`, { cause: error });
  }
}
