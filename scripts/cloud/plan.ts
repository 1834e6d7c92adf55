/**
 * Builds the deployment plan from the options: the steps in order, and the files that their commands read. Pure.
 *
 *   project > bucket > secrets > disks > network > VMs > load balancer
 *
 * - A step depends only on earlier steps. `destroy` walks the same list backwards, so it mirrors `deploy`.
 * - The same options always give exactly the same plan.
 */
import { cloudInitOf } from './cloudInit.ts';
import { type Place, placesOf, zonesByDefault } from './layout.ts';
import { leaderOf, type Options } from './options.ts';
import { bucketAccessStep, bucketStep } from './planArchive.ts';
import { balancerSteps } from './planBalancer.ts';
import { redirectFile } from './planFront.ts';
import { diskSteps, type Machines, machineSteps, networkSteps } from './planMachines.ts';
import { policyFile } from './planPolicy.ts';
import { clusterSecretSteps, identitySteps, prerequisiteSteps, tokenSteps } from './planProject.ts';
import type { Step } from './step.ts';

export interface Plan {
  readonly places: readonly Place[];
  /** The steps that run before the image is pushed: the APIs, the image repository, and the bucket, whose name may be taken. */
  readonly ground: readonly Step[];
  readonly steps: readonly Step[];
  /** File contents by path, relative to the project root. They contain no secrets. */
  readonly files: ReadonlyMap<string, string>;
}

/** The file that a VM's settings are written to. */
export const userDataFile = (project: string, { name }: Place): string => `results/cloud/${project}/${name}.yaml`;

/** `image` includes its digest, unless that has not been looked up. `tokens` is the contents of the named tokens file. */
export function planOf(options: Options, image: string, tokens: string | null = null): Plan {
  const { project, access, registry, archive } = options;
  const zones = options.zones ?? zonesByDefault;
  const places = placesOf(zones);
  const folder = `results/cloud/${project}`;
  const leader = leaderOf(options.leader, zones) ?? null;
  // Only the leader uploads, and traffic within a region is free.
  const { region } = (places.find(({ id }) => id === leader) ?? places.at(-1)) as Place;
  const userData: Machines['userData'] = (place) => ({
    path: userDataFile(project, place),
    content: cloudInitOf({ ...options, places, place, leader, token: access.token, tokens }),
  });
  const machines: Machines = { ...options, places, image, userData };
  const files = { policy: `${folder}/known-addresses.yaml`, redirect: `${folder}/redirect.yaml` };
  return {
    places,
    ground: [...prerequisiteSteps(project, registry), ...(archive ? [bucketStep(project, region)] : [])],
    steps: [
      ...identitySteps(project, registry),
      ...(archive ? [bucketAccessStep(project)] : []),
      ...clusterSecretSteps(project),
      ...(access.token ? tokenSteps(project, access.tokenFile) : []),
      ...diskSteps(machines),
      ...networkSteps(machines),
      ...machineSteps(machines),
      ...balancerSteps({ project, places, cidrs: access.cidrs, domain: access.domain, files }),
    ],
    files: new Map([
      ...places.map((place): [string, string] => {
        const { path, content } = userData(place);
        return [path, content];
      }),
      ...(access.cidrs.length > 0 ? [[files.policy, policyFile(access.cidrs)] as const] : []),
      ...(access.domain === null ? [] : [[files.redirect, redirectFile] as const]),
    ]),
  };
}

/** Access options that cover every resource that any deploy may have created. */
const everything = {
  token: true,
  tokenFile: null,
  tokensFile: null,
  cidrs: ['0.0.0.0/0'],
  domain: 'log.example.org',
  lifted: [],
} as const;

/** The steps to undo, in reverse order of creation. Resources that are kept are left out, as is the archive if it is `false`. */
export function removals(options: Options): readonly Step[] {
  const { ground, steps } = planOf({ ...options, access: everything, archive: options.archive ?? true }, '');
  const goes = { data: options.deleteData, archive: options.deleteArchive, always: false };
  return [...ground, ...steps].toReversed().filter(({ keep, remove }) => remove && (keep === undefined || goes[keep]));
}
