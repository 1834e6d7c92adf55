/** Steps for disks, network and VMs. Pure. */
import { balancerRanges, iapRange } from './cloudInit.ts';
import { accountOf, names, type Place, ports, system, tag, tags } from './layout.ts';
import { gcloudOf, resourceOf } from './planProject.ts';
import { asArray, asObject, type Expectation, lastOf, type Step } from './step.ts';

const of = (name: string) => (found: unknown) => asObject(found)[name];

const whenRestarted = 'takes effect when the node restarts: npm run cloud -- update';

export interface Machines {
  readonly project: string;
  readonly places: readonly Place[];
  readonly machineType: string;
  readonly diskGb: number;
  readonly diskType: string;
  readonly archive: boolean | null;
  /** The image name with its digest. */
  readonly image: string;
  /** Path and content of each VM's cloud-init. */
  readonly userData: (place: Place) => { readonly path: string; readonly content: string };
}

/** Whether a data disk has the label which says that its log is archived. */
export const hasArchiveLabel = (disk: unknown): boolean => asObject(asObject(disk).labels).archive === 'on';

/**
 * Data disks outlive the VMs, and are removed after them. Their zones record where the nodes belong, and a label records whether
 * the log is archived.
 */
export function diskSteps({
  project,
  places,
  diskGb,
  diskType,
  archive,
}: Pick<Machines, 'project' | 'places' | 'diskGb' | 'diskType' | 'archive'>): readonly Step[] {
  return places.map(({ disk, zone, id }) => {
    const { run, step } = resourceOf(project, 'compute disks', disk, `--zone=${zone}`);
    const size = `--size=${diskGb}GB`;
    const labels = `--labels=app=${names.app},node-id=${id}${archive ? ',archive=on' : ''}`;
    const isLargeEnough: Expectation = {
      what: 'size in GB, at least',
      wanted: true,
      of: (found) => Number(asObject(found).sizeGb) >= diskGb,
      fix: run('resize', size),
      // The file system grows when it is mounted (gcp/mount-data.sh).
      note: whenRestarted,
    };
    const isLabelled: Expectation = {
      what: 'archive label',
      wanted: archive === true,
      of: hasArchiveLabel,
      fix: archive ? run('add-labels', '--labels=archive=on') : run('remove-labels', '--labels=archive'),
    };
    const title = `data disk ${disk} in ${zone}`;
    return { ...step(title, [`--type=${diskType}`, size, labels], isLargeEnough, isLabelled), keep: 'data' };
  });
}

export function networkSteps({ project, places }: Machines): readonly Step[] {
  const { ask, run } = gcloudOf(project);
  const network = `--network=${names.network}`;
  const firewall = (name: string, title: string, allowed: string, from: readonly string[], fromTags = false): Step => {
    const rule = resourceOf(project, 'compute firewall-rules', name);
    const traffic = [`--rules=${ruleText(allowed)}`, `--source-${fromTags ? 'tags' : 'ranges'}=${from.join(',')}`];
    const flags = [network, '--direction=INGRESS', '--action=ALLOW', ...traffic, `--target-tags=${tag}`];
    return rule.step(`firewall: ${title}`, flags, {
      what: 'allowed traffic',
      wanted: { ports: ruleText(allowed).split(','), from },
      of: (found) => {
        const { allowed: rules, sourceRanges, sourceTags } = asObject(found);
        return { ports: rulesOf(rules), from: fromTags ? sourceTags : sourceRanges };
      },
      fix: rule.run('update', ...traffic),
    });
  };
  return [
    resourceOf(project, 'compute networks', names.network).step(`network ${names.network}`, [
      '--subnet-mode=custom',
      '--bgp-routing-mode=regional',
      '--mtu=1460',
    ]),
    ...places.map(
      ({ subnet, subnetRange, region }): Step => ({
        title: `subnet ${subnet} in ${region}`,
        look: {
          argv: ask('compute', 'networks', 'subnets', 'describe', subnet, `--region=${region}`),
          expects: [{ what: 'range', wanted: subnetRange, of: of('ipCidrRange') }],
        },
        make: [
          run(
            ...['compute', 'networks', 'subnets', 'create', subnet, network],
            `--region=${region}`,
            `--range=${subnetRange}`,
            // Lets the VMs reach Google's APIs and registry without a public address.
            '--enable-private-ip-google-access',
          ),
        ],
        remove: [run('compute', 'networks', 'subnets', 'delete', subnet, `--region=${region}`)],
      }),
    ),
    ...places.map(({ address, subnet, ip, region }) =>
      resourceOf(project, 'compute addresses', address, `--region=${region}`).step(
        `internal address ${ip} in ${region}`,
        [`--subnet=${subnet}`, `--addresses=${ip}`],
        { what: 'address', wanted: ip, of: of('address') },
      ),
    ),
    firewall(names.allowChecks, 'load balancer and its health checks', `tcp:${ports.node}`, balancerRanges),
    firewall(names.allowPeers, 'traffic between the nodes', `tcp:${ports.peers}`, [tag], true),
    firewall(names.allowIap, 'ssh and tunnels through IAP', `tcp:22,${ports.node}`, [iapRange]),
  ];
}

/** `tcp:22,8080` -> `tcp:22,tcp:8080` */
const ruleText = (allowed: string): string => {
  const [protocol = '', list = ''] = allowed.split(':');
  return list
    .split(',')
    .map((port) => `${protocol}:${port}`)
    .join(',');
};

/** Converts Google's rules back to the form of `ruleText`, however it has grouped the ports. */
const rulesOf = (rules: unknown): readonly string[] =>
  asArray(rules).flatMap(({ IPProtocol, ports: list }) =>
    Array.isArray(list) ? list.map((port) => `${IPProtocol}:${port}`) : [`${IPProtocol}`],
  );

const metadataOf = (name: string) => (found: unknown) =>
  asArray(asObject(asObject(found).metadata).items).find(({ key }) => key === name)?.value;

export function machineSteps(machines: Omit<Machines, 'diskGb' | 'diskType' | 'archive'>): readonly Step[] {
  const { project, places, machineType, image, userData } = machines;
  return places.map((place): Step => {
    const { name, zone, subnet, ip, disk, id } = place;
    const { ask, run } = resourceOf(project, 'compute instances', name, `--zone=${zone}`);
    const { path, content } = userData(place);
    const setting = (what: string, key: string, wanted: string, flag: string): Expectation => ({
      what,
      wanted,
      of: metadataOf(key),
      fix: run('add-metadata', flag),
      note: whenRestarted,
    });
    return {
      title: `VM ${name} in ${zone}`,
      look: {
        argv: ask('describe'),
        expects: [
          { what: 'machine type', wanted: machineType, of: lastOf('machineType') },
          {
            what: 'internal address',
            wanted: ip,
            of: (found) => asArray(asObject(found).networkInterfaces)[0]?.networkIP,
          },
          setting('settings', 'user-data', content, `--metadata-from-file=user-data=${path}`),
          setting('image', 'distributed-log-image', image, `--metadata=distributed-log-image=${image}`),
          { what: 'state', wanted: 'RUNNING', of: of('status'), fix: run('start') },
        ],
      },
      make: [
        {
          ...run(
            'create',
            `--machine-type=${machineType}`,
            `--image-family=${system.family}`,
            `--image-project=${system.project}`,
            '--boot-disk-size=10GB',
            '--boot-disk-type=pd-standard',
            `--disk=name=${disk},device-name=data,mode=rw,boot=no,auto-delete=no`,
            `--network-interface=subnet=${subnet},private-network-ip=${ip},no-address`,
            `--tags=${tags.join(',')}`,
            `--service-account=${accountOf(project)}`,
            '--scopes=cloud-platform',
            `--metadata=distributed-log-image=${image},google-logging-enabled=true,google-monitoring-enabled=true,enable-oslogin=TRUE,block-project-ssh-keys=TRUE`,
            `--metadata-from-file=user-data=${path}`,
            '--shielded-secure-boot',
            '--shielded-vtpm',
            '--shielded-integrity-monitoring',
            `--labels=app=${names.app},node-id=${id}`,
          ),
          // Resources that were just created take a moment to become visible everywhere.
          retryOn: /service ?account.*(?:does not exist|was not found)|resourceNotReady|is not ready/i,
        },
      ],
      remove: [run('delete')],
    };
  });
}
