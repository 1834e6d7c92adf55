/**
 * The steps for the cluster's public address: the global load balancer, its access policy, and HTTPS. Pure.
 *
 * No traffic gets in before the access policy is in place: the forwarding rules for ports 80 and 443 are created last and removed
 * first.
 */
import { names, type Place, ports } from './layout.ts';
import { frontSteps } from './planFront.ts';
import { policyStep } from './planPolicy.ts';
import { resourceOf } from './planProject.ts';
import { asArray, asObject, type Command, isAsWanted, type Json, lastOf, lastPart, type Step } from './step.ts';

export interface Balancer {
  readonly project: string;
  readonly places: readonly Place[];
  readonly cidrs: readonly string[];
  readonly domain: string | null;
  readonly files: { readonly policy: string; readonly redirect: string };
}

/** The timeout for a whole request or stream. Google may end longer ones at any time, and streaming clients resume anyway. */
const timeoutSeconds = 3600;

const groupTitle = ({ group, zone }: Place): string => `instance group ${group} in ${zone}`;
const groupOf = (project: string, { group, zone }: Place) =>
  resourceOf(project, 'compute instance-groups', group, `--zone=${zone}`);
const backendOf = (project: string) => resourceOf(project, 'compute backend-services', names.backend, '--global');
const groupFlags = ({ group, zone }: Place): readonly string[] => [
  `--instance-group=${group}`,
  `--instance-group-zone=${zone}`,
];

/** A VM leaves its group when it is deleted. */
export function memberStep(project: string, place: Place): Step {
  const { ask, run } = groupOf(project, place);
  const { group, name } = place;
  return {
    title: `${name} in ${group}`,
    look: {
      argv: ask('unmanaged list-instances'),
      isThere: (found) => asArray(found).some(({ instance }) => lastPart(instance) === name),
    },
    make: [run('unmanaged add-instances', `--instances=${name}`)],
    goesWith: groupTitle(place),
  };
}

function groupSteps({ project, places }: Balancer): readonly Step[] {
  return places.flatMap((place): readonly Step[] => {
    const { ask, run } = groupOf(project, place);
    const title = groupTitle(place);
    return [
      {
        title,
        look: { argv: ask('describe') },
        make: [run('unmanaged create')],
        remove: [run('unmanaged delete')],
      },
      memberStep(project, place),
      {
        title: `port of ${place.group}`,
        look: {
          argv: ask('unmanaged get-named-ports'),
          isThere: (found) => isAsWanted(asArray(found), [{ name: 'http', port: ports.node }]),
        },
        make: [run('set-named-ports', `--named-ports=http:${ports.node}`)],
        goesWith: title,
      },
    ];
  });
}

/** Turns traffic to a node on (1) or off (0). Google refuses 0 if it is the only node. */
export const requestsTo = (project: string, place: Place, share: 0 | 1): Command =>
  backendOf(project).run('update-backend', ...groupFlags(place), `--capacity-scaler=${share}`);

function backendSteps({ project, places, cidrs }: Balancer): readonly Step[] {
  const { ask, run, step } = backendOf(project);
  const title = `backend service ${names.backend}`;
  const look = ask('describe');
  const policy = cidrs.length > 0 ? names.policy : null;
  const timeout = `--timeout=${timeoutSeconds}s`;
  return [
    step(
      title,
      [
        '--load-balancing-scheme=EXTERNAL_MANAGED',
        '--protocol=HTTP',
        '--port-name=http',
        `--health-checks=${names.healthCheck}`,
        '--global-health-checks',
        timeout,
        '--connection-draining-timeout=30s',
        // Request logs would contain the messages sent with `POST /?message=`.
        '--no-enable-logging',
      ],
      {
        what: 'timeout in seconds',
        wanted: timeoutSeconds,
        of: (found) => asObject(found).timeoutSec,
        fix: run('update', timeout),
      },
      { what: 'kind', wanted: 'EXTERNAL_MANAGED', of: (found) => asObject(found).loadBalancingScheme },
    ),
    {
      title: policy === null ? 'allow any address' : 'allow only listed addresses',
      look: { argv: look, isThere: (found) => (lastOf('securityPolicy')(found) ?? null) === policy },
      make: [run('update', `--security-policy=${policy ?? ''}`)],
      opens: policy === null,
      goesWith: title,
    },
    ...places.map((place): Step => {
      const { group } = place;
      const backendIn = (found: unknown): Json | undefined =>
        asArray(asObject(found).backends).find((one) => lastPart(one.group) === group);
      return {
        title: `${group} behind the load balancer`,
        look: {
          argv: look,
          isThere: (found) => backendIn(found) !== undefined,
          expects: [
            {
              what: 'share of requests',
              wanted: 1,
              of: (found) => backendIn(found)?.capacityScaler ?? 1,
              // An interrupted update may have left the node drained.
              fix: requestsTo(project, place, 1),
            },
          ],
        },
        make: [run('add-backend', ...groupFlags(place), '--balancing-mode=RATE', '--max-rate-per-instance=1000')],
        goesWith: title,
      };
    }),
  ];
}

export function balancerSteps(balancer: Balancer): readonly Step[] {
  const { project, cidrs } = balancer;
  const address = resourceOf(project, 'compute addresses', names.address, '--global');
  const { ask, run } = resourceOf(project, 'compute health-checks', names.healthCheck, '--global');
  const check = [
    '--use-serving-port',
    '--request-path=/health/live',
    '--check-interval=10s',
    '--timeout=5s',
    '--healthy-threshold=2',
    '--unhealthy-threshold=3',
  ];
  return [
    address.step(`address ${names.address} on the internet`, ['--ip-version=IPV4']),
    {
      title: `health check ${names.healthCheck}`,
      look: {
        argv: ask('describe'),
        expects: [
          {
            what: 'check timing',
            wanted: { checkIntervalSec: 10, timeoutSec: 5, healthyThreshold: 2, unhealthyThreshold: 3 },
            of: (found) => found,
            fix: run('update http', ...check),
          },
          {
            what: 'check path',
            wanted: '/health/live',
            of: (found) => asObject(asObject(found).httpHealthCheck).requestPath,
            fix: run('update http', ...check),
          },
        ],
      },
      make: [run('create http', ...check)],
      remove: [run('delete')],
    },
    ...groupSteps(balancer),
    ...(cidrs.length > 0 ? [policyStep(project, cidrs, balancer.files.policy)] : []),
    ...backendSteps(balancer),
    ...frontSteps({ project, domain: balancer.domain, redirect: balancer.files.redirect }),
  ];
}
