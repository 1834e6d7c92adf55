/**
 * Asks Google what is deployed. Data disks and instance groups show where the nodes belong, and VMs show what is running.
 *
 * If a disk is lost, its node's instance group still exists. An empty group runs nothing and costs nothing.
 */
import { failureText, isDisabled, isMissing } from './advice.ts';
import { names, type Place, placesOf } from './layout.ts';
import { bucketAmong, bucketsQuery } from './planArchive.ts';
import { hasArchiveLabel, type Machines } from './planMachines.ts';
import { gcloudOf } from './planProject.ts';
import { asArray, asObject, type Json, lastPart } from './step.ts';
import { jsonOf, Stop, type World } from './world.ts';

export interface Machine {
  readonly place: Place;
  readonly status: string;
  readonly internal: string;
  /** The external IP address. Normally null, because the plan assigns none. */
  readonly external: string | null;
  readonly image: string | null;
  readonly machineType: string;
  /** The VM's cloud-init settings (cloudInit.ts). */
  readonly userData: string | null;
  /** The settings of the replacement disk, if the node's data disk is lost. */
  readonly newDisk?: Pick<Machines, 'diskGb' | 'diskType' | 'archive'>;
}

const byLabel = `--filter=labels.app=${names.app}`;
async function list(world: World, project: string, ...words: readonly string[]): Promise<readonly Json[]> {
  const argv = gcloudOf(project).ask('compute', ...words);
  const { code, stdout, stderr } = await world.run(argv);
  if (code === 0) return asArray(jsonOf(stdout));
  if (isDisabled(stderr)) return [];
  throw new Stop(failureText(argv, stderr));
}

/** The output of a query for one resource, or null if it does not exist. No other failure is taken for its absence. */
export async function lookUp(world: World, argv: readonly string[]): Promise<string | null> {
  const { code, stdout, stderr } = await world.run(argv);
  if (code === 0) return stdout;
  if (isMissing(stderr) || isDisabled(stderr)) return null;
  throw new Stop(failureText(argv, stderr));
}

const numberOf = (found: Json): number => Number(/^log-(?:node|group)-(\d+)/.exec(String(found.name))?.[1] ?? 0);
const zoneOf = (found: Json): string => String(lastPart(found.zone));

/** The cluster's zones in node order, or null if there is no cluster or it is incomplete. */
export async function deployedZones(world: World, project: string): Promise<readonly string[] | null> {
  return zonesOf(await dataDisks(world, project), await groups(world, project));
}
const dataDisks = async (world: World, project: string): Promise<readonly Json[]> =>
  (await list(world, project, 'disks', 'list', byLabel)).filter(({ name }) => /^log-node-\d+-data$/.test(String(name)));
const groups = async (world: World, project: string): Promise<readonly Json[]> =>
  (await list(world, project, 'instance-groups', 'unmanaged', 'list')).filter(({ name }) =>
    /^log-group-\d+$/.test(String(name)),
  );

function zonesOf(disks: readonly Json[], others: readonly Json[]): readonly string[] | null {
  const all = new Map([...others, ...disks].map((one) => [numberOf(one), zoneOf(one)]));
  const sorted = [...all].sort(([a], [b]) => a - b);
  return sorted.length > 0 && sorted.every(([number], i) => number === i + 1) ? sorted.map(([, zone]) => zone) : null;
}

/** Whether the deployed log is archived. The disks say so, because they last as long as the log, unlike the VMs and the bucket. */
export const isArchived = async (world: World, project: string): Promise<boolean> =>
  (await dataDisks(world, project)).some(hasArchiveLabel);

/** Whether the archive's bucket exists, or null if this account may not list buckets. */
export async function hasBucket(world: World, project: string): Promise<boolean | null> {
  const argv = bucketsQuery(project);
  const { code, stdout, stderr } = await world.run(argv);
  if (code === 0) return bucketAmong(jsonOf(stdout), project) !== undefined;
  if (isDisabled(stderr)) return false;
  if (stderr.includes('does not have storage.buckets.list')) return null;
  throw new Stop(failureText(argv, stderr));
}

export async function machinesOf(world: World, project: string): Promise<readonly Machine[]> {
  const found = await list(world, project, 'instances', 'list', byLabel);
  const places = new Map<string, Place>();
  for (const one of found) {
    // A node's place depends only on its number and its zone, so the other nodes' zones do not matter here.
    const all = placesOf(Array.from({ length: numberOf(one) }, () => zoneOf(one)));
    const place = all.at(-1);
    if (place) places.set(String(one.name), place);
  }
  return found
    .flatMap((one): Machine[] => {
      const place = places.get(String(one.name));
      if (place === undefined) return [];
      const [card] = asArray(one.networkInterfaces);
      const [access] = asArray(card?.accessConfigs);
      const metadata = (name: string): string | null => {
        const value = asArray(asObject(one.metadata).items).find(({ key }) => key === name)?.value;
        return typeof value === 'string' ? value : null;
      };
      return [
        {
          place,
          status: String(one.status),
          internal: String(card?.networkIP ?? ''),
          external: typeof access?.natIP === 'string' ? access.natIP : null,
          image: metadata('distributed-log-image'),
          machineType: String(lastPart(one.machineType)),
          userData: metadata('user-data'),
        },
      ];
    })
    .sort((a, b) => a.place.id - b.place.id);
}

/** The nodes without a VM. Either an interrupted update removed the VM, or it was lost, possibly with its disk. */
export async function lostMachines(
  world: World,
  project: string,
  there: readonly Machine[],
): Promise<readonly Machine[]> {
  const [other] = there;
  const disks = await dataDisks(world, project);
  const lost = placesOf(zonesOf(disks, await groups(world, project)) ?? []).filter(
    ({ name }) => !there.some(({ place }) => place.name === name),
  );
  const newDisk = {
    diskGb: Math.max(20, ...disks.map(({ sizeGb }) => Number(sizeGb) || 0)),
    diskType: String(lastPart(disks[0]?.type) ?? 'pd-balanced'),
    archive: disks.some(hasArchiveLabel),
  };
  return lost.map((place) => ({
    ...(!disks.some(({ name }) => name === place.disk) && { newDisk }),
    place,
    status: 'LOST',
    internal: place.ip,
    external: null,
    image: null,
    machineType: other?.machineType ?? '',
    userData: null,
  }));
}
export const isLost = ({ status }: Machine): boolean => status === 'LOST';

export async function someMachines(world: World, project: string): Promise<readonly Machine[]> {
  const machines = await machinesOf(world, project);
  if (machines.length > 0) return machines;
  throw new Stop(`nothing is deployed in ${project}. To deploy: npm run cloud -- deploy`);
}

/** Finds a machine by name, id or zone prefix. */
export function machineNamed(machines: readonly Machine[], who: string): Machine {
  const fitting = machines.filter(
    ({ place: { name, id, zone } }) => name === who || `${id}` === who || zone.startsWith(who),
  );
  const [one] = fitting;
  if (one !== undefined && fitting.length === 1) return one;
  const known = machines.map(({ place: { name, id, zone } }) => `${name} (${id}, ${zone})`).join(', ');
  throw new Stop(`${who}: ${fitting.length === 0 ? 'no such node' : 'several nodes'}; the nodes are ${known}`);
}

/** The load balancer's address, or null if it has none yet. */
export async function publicAddress(world: World, project: string): Promise<string | null> {
  const { code, stdout } = await world.run(
    gcloudOf(project).ask('compute', 'addresses', 'describe', names.address, '--global'),
  );
  const address = code === 0 ? asObject(jsonOf(stdout)).address : null;
  return typeof address === 'string' ? address : null;
}

/** The state of each VM (`HEALTHY`, `UNHEALTHY` …) as the load balancer sees it. */
export async function balancerHealth(world: World, project: string): Promise<ReadonlyMap<string, string>> {
  const argv = gcloudOf(project).ask('compute', 'backend-services', 'get-health', names.backend, '--global');
  const { stdout } = await world.run(argv);
  const states = asArray(jsonOf(stdout)).flatMap((backend) => asArray(asObject(backend.status).healthStatus));
  return new Map(states.map(({ instance, healthState }) => [String(lastPart(instance)), String(healthState)]));
}
