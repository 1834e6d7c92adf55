/**
 * The steps for the cluster's public address: the global load balancer, its access policy, and HTTPS. Pure.
 *
 * No traffic gets in before the access policy is in place: the forwarding rules for ports 80 and 443 are created last and removed
 * first.
 */
import { names, type Place, ports } from './layout.ts';
import { frontSteps } from './planFront.ts';
import { policyStep } from './planPolicy.ts';
import { gcloudOf } from './planProject.ts';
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

/** A VM leaves its group when it is deleted. */
export function memberStep(project: string, place: Place): Step {
  const { ask, run } = gcloudOf(project);
  const { group, zone, name } = place;
  const at = `--zone=${zone}`;
  return {
    title: `${name} in ${group}`,
    look: {
      argv: ask('compute', 'instance-groups', 'unmanaged', 'list-instances', group, at),
      isThere: (found) => asArray(found).some(({ instance }) => lastPart(instance) === name),
    },
    make: [run('compute', 'instance-groups', 'unmanaged', 'add-instances', group, at, `--instances=${name}`)],
    goesWith: groupTitle(place),
  };
}

function groupSteps({ project, places }: Balancer): readonly Step[] {
  const { ask, run } = gcloudOf(project);
  const port = `http:${ports.node}`;
  return places.flatMap((place): readonly Step[] => {
    const { group, zone } = place;
    const at = `--zone=${zone}`;
    const title = groupTitle(place);
    return [
      {
        title,
        look: { argv: ask('compute', 'instance-groups', 'describe', group, at) },
        make: [run('compute', 'instance-groups', 'unmanaged', 'create', group, at)],
        remove: [run('compute', 'instance-groups', 'unmanaged', 'delete', group, at)],
      },
      memberStep(project, place),
      {
        title: `port of ${group}`,
        look: {
          argv: ask('compute', 'instance-groups', 'unmanaged', 'get-named-ports', group, at),
          isThere: (found) => isAsWanted(asArray(found), [{ name: 'http', port: ports.node }]),
        },
        make: [run('compute', 'instance-groups', 'set-named-ports', group, at, `--named-ports=${port}`)],
        goesWith: title,
      },
    ];
  });
}

/** Turns traffic to a node on (1) or off (0). Google refuses 0 if it is the only node. */
export const requestsTo = (project: string, { group, zone }: Place, share: 0 | 1): Command =>
  gcloudOf(project).run(
    ...['compute', 'backend-services', 'update-backend', names.backend, '--global'],
    ...[`--instance-group=${group}`, `--instance-group-zone=${zone}`, `--capacity-scaler=${share}`],
  );

function backendSteps(balancer: Balancer): readonly Step[] {
  const { project, places, cidrs } = balancer;
  const { ask, run } = gcloudOf(project);
  const title = `backend service ${names.backend}`;
  const look = ask('compute', 'backend-services', 'describe', names.backend, '--global');
  const policy = cidrs.length > 0 ? names.policy : null;
  return [
    {
      title,
      look: {
        argv: look,
        expects: [
          {
            what: 'timeout in seconds',
            wanted: timeoutSeconds,
            of: (found) => asObject(found).timeoutSec,
            fix: run(
              'compute',
              'backend-services',
              'update',
              names.backend,
              '--global',
              `--timeout=${timeoutSeconds}s`,
            ),
          },
          { what: 'kind', wanted: 'EXTERNAL_MANAGED', of: (found) => asObject(found).loadBalancingScheme },
        ],
      },
      make: [
        run(
          'compute',
          'backend-services',
          'create',
          names.backend,
          '--global',
          '--load-balancing-scheme=EXTERNAL_MANAGED',
          '--protocol=HTTP',
          '--port-name=http',
          `--health-checks=${names.healthCheck}`,
          '--global-health-checks',
          `--timeout=${timeoutSeconds}s`,
          '--connection-draining-timeout=30s',
          // Request logs would contain the messages sent with `POST /?message=`.
          '--no-enable-logging',
        ),
      ],
      remove: [run('compute', 'backend-services', 'delete', names.backend, '--global')],
    },
    {
      title: policy === null ? 'allow any address' : 'allow only listed addresses',
      look: { argv: look, isThere: (found) => (lastOf('securityPolicy')(found) ?? null) === policy },
      make: [
        run('compute', 'backend-services', 'update', names.backend, '--global', `--security-policy=${policy ?? ''}`),
      ],
      goesWith: title,
    },
    ...places.map((place): Step => {
      const { group, zone } = place;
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
        make: [
          run(
            'compute',
            'backend-services',
            'add-backend',
            names.backend,
            '--global',
            `--instance-group=${group}`,
            `--instance-group-zone=${zone}`,
            '--balancing-mode=RATE',
            '--max-rate-per-instance=1000',
          ),
        ],
        goesWith: title,
      };
    }),
  ];
}

export function balancerSteps(balancer: Balancer): readonly Step[] {
  const { project, cidrs } = balancer;
  const { ask, run } = gcloudOf(project);
  const check = [
    '--use-serving-port',
    '--request-path=/health/live',
    '--check-interval=10s',
    '--timeout=5s',
    '--healthy-threshold=2',
    '--unhealthy-threshold=3',
  ];
  return [
    {
      title: `address ${names.address} on the internet`,
      look: { argv: ask('compute', 'addresses', 'describe', names.address, '--global') },
      make: [run('compute', 'addresses', 'create', names.address, '--global', '--ip-version=IPV4')],
      remove: [run('compute', 'addresses', 'delete', names.address, '--global')],
    },
    {
      title: `health check ${names.healthCheck}`,
      look: {
        argv: ask('compute', 'health-checks', 'describe', names.healthCheck, '--global'),
        expects: [
          {
            what: 'check timing',
            wanted: { checkIntervalSec: 10, timeoutSec: 5, healthyThreshold: 2, unhealthyThreshold: 3 },
            of: (found) => found,
            fix: run('compute', 'health-checks', 'update', 'http', names.healthCheck, '--global', ...check),
          },
          {
            what: 'check path',
            wanted: '/health/live',
            of: (found) => asObject(asObject(found).httpHealthCheck).requestPath,
            fix: run('compute', 'health-checks', 'update', 'http', names.healthCheck, '--global', ...check),
          },
        ],
      },
      make: [run('compute', 'health-checks', 'create', 'http', names.healthCheck, '--global', ...check)],
      remove: [run('compute', 'health-checks', 'delete', names.healthCheck, '--global')],
    },
    ...groupSteps(balancer),
    ...(cidrs.length > 0 ? [policyStep(project, cidrs, balancer.files.policy)] : []),
    ...backendSteps(balancer),
    ...frontSteps({ project, domain: balancer.domain, redirect: balancer.files.redirect }),
  ];
}
