/**
 * Simulates nodes on VMs behind a load balancer, in virtual time and in as much detail as an update can observe.
 *
 * Google's load balancer marks a node unhealthy after three checks and healthy after two, ten seconds apart. It keeps sending
 * requests to a node for a while after draining starts, and does not retry failed writes.
 */

import type { ClusterView, MemberView } from '../../api/cluster.ts';
import { placesOf, zonesByDefault } from '../../scripts/cloud/layout.ts';
import type { Outcome } from '../../scripts/cloud/world.ts';
import { digest, FakeCloudWorld, failure, fine, missing } from './cloudWorld.ts';

export interface FakeNodeReport {
  readonly boot?: string;
  readonly health?: string;
  readonly troubles?: readonly { readonly code: string }[];
  readonly leader?: number;
  readonly last?: number;
  readonly commit?: number;
  readonly rtts?: Readonly<Record<number, number>>;
  readonly cluster?: ClusterView;
}
/** A node's report, in the format of gcp/ask-node.sh. */
export const wordsOf = (
  id: number,
  {
    boot = 'b1',
    health = 'healthy',
    leader = 8001,
    last = 10,
    commit = 10,
    rtts = {},
    cluster,
    troubles,
  }: FakeNodeReport,
): string =>
  [
    `boot ${boot}`,
    `image ${digest}`,
    JSON.stringify({ status: health, node_id: id, leader_id: leader, troubles }),
    `cluster ${cluster ? JSON.stringify(cluster) : ''}`,
    '# HELP dlog_last_index Index of the last entry of the log.',
    '# TYPE dlog_last_index gauge',
    `dlog_last_index ${last}`,
    `dlog_commit_index ${commit}`,
    `dlog_last_message_id ${commit}`,
    `dlog_role{role="leading"} ${Number(id === leader)}`,
    `dlog_role{role="follower"} ${Number(id !== leader)}`,
    ...Object.entries(rtts).map(([peer, ms]) => `dlog_peer_rtt_seconds{peer="${peer}"} ${ms / 1000}`),
  ].join('\n');

interface Vm {
  readonly id: number;
  readonly zone: string;
  boot: number;
  system: string;
  settings: string;
  /** Whether the VM exists, and whether it is in its instance group (`isMember`). */
  isMade: boolean;
  isMember: boolean;
  hasDisk: boolean;
  /** Whether the node is a voter with its current disk. */
  votes: boolean;
  /** The node is down from `downAt` until `upAt`. */
  downAt: number;
  upAt: number;
  share: number;
  shareAt: number;
}

const restartMs = 45_000;
const noticedAfterMs = { dead: 30_000, alive: 20_000 };
const obeyedAfterMs = 45_000;

export class FakeCloudCluster {
  readonly vms: ReadonlyMap<string, Vm>;
  /** The disruptions that clients would have noticed. */
  readonly harm: string[] = [];
  readonly newest = 'cos-129-2';
  /** The agreed log format. */
  format = 3;
  readonly world: FakeCloudWorld;

  /** `refusal` can override Google's response to a command. */
  constructor(
    zones: readonly string[] = zonesByDefault,
    refusal: (line: string) => Outcome | undefined = () => undefined,
  ) {
    const long = -3_600_000;
    this.vms = new Map(
      placesOf(zones).map(({ id, name, zone }) => [
        name,
        {
          ...{
            id,
            zone,
            boot: 1,
            system: this.newest,
            settings: `#cloud-config of ${id}`,
            isMade: true,
            isMember: true,
            hasDisk: true,
            votes: true,
          },
          ...{ downAt: long, upAt: long, share: 1, shareAt: long },
        },
      ]),
    );
    this.world = new FakeCloudWorld((argv) => refusal(argv.join(' ')) ?? this.#answer(argv));
  }

  #isUp({ isMade, downAt, upAt }: Vm): boolean {
    const now = this.world.now();
    return isMade && !(now >= downAt && now < upAt);
  }
  #health(vm: Vm): string {
    const now = this.world.now();
    if (this.#isUp(vm)) return now - vm.upAt >= noticedAfterMs.alive ? 'HEALTHY' : 'UNHEALTHY';
    return now - vm.downAt >= noticedAfterMs.dead ? 'UNHEALTHY' : 'HEALTHY';
  }
  #end(name: string, vm: Vm): void {
    const now = this.world.now();
    if (this.vms.size > 1 && (vm.share > 0 || now - vm.shareAt < obeyedAfterMs)) this.harm.push(`${name} got requests`);
    for (const [other, its] of this.vms)
      if (other !== name && !(this.#isUp(its) && its.isMember && its.share > 0 && this.#health(its) === 'HEALTHY'))
        this.harm.push(`${name} ended while ${other} was away`);
    vm.downAt = now;
    vm.upAt = now + restartMs;
  }

  #answer(argv: readonly string[]): Outcome | undefined {
    const line = argv.join(' ');
    const value = (flag: string): string => new RegExp(`--${flag}=(\\S+)`).exec(line)?.[1] ?? '';
    const all = [...this.vms];
    const made = all.filter(([, vm]) => vm.isMade);
    if (line.includes('instances list'))
      return fine(
        made.map(([name, vm]) => ({ ...this.#described(vm), name, zone: `x/${vm.zone}`, status: 'RUNNING' })),
      );
    if (line.includes('disks list')) {
      const disks = all.filter(([, { hasDisk }]) => hasDisk);
      return fine(disks.map(([name, { zone }]) => ({ name: `${name}-data`, zone, sizeGb: '50', type: 'x/pd-ssd' })));
    }
    if (line.includes('unmanaged list '))
      return fine(all.map(([, { id, zone }]) => ({ name: `log-group-${id - 8000}`, zone: `x/${zone}` })));
    if (line.includes('describe-from-family')) return fine({ name: this.newest });
    if (line.includes('get-health')) {
      const members = made.filter(([, { isMember }]) => isMember);
      const healthStatus = members.map(([name, vm]) => ({ instance: `x/${name}`, healthState: this.#health(vm) }));
      return fine([{ status: { healthStatus } }]);
    }
    if (line.includes('update-backend'))
      return this.#shareOut(value('instance-group'), Number(value('capacity-scaler')));
    const named = all.find(([name]) =>
      [name, `${name}-data`, `--instances=${name}`].some((word) => argv.includes(word)),
    );
    return named && this.#answerOf(...named, line, value);
  }

  #described({ settings }: Vm): object {
    const items = [{ key: 'user-data', value: settings }];
    return { machineType: 'x/e2-micro', networkInterfaces: [{}], metadata: { items } };
  }
  #shareOut(group: string, share: number): Outcome {
    const vm = this.vms.get(group.replace('log-group', 'log-node'));
    if (vm === undefined) return missing;
    if (this.vms.size === 1 && share === 0) return failure('HTTPError 400: capacityScaler must not be 0');
    Object.assign(vm, { share, shareAt: this.world.now() });
    return fine();
  }

  #answerOf(name: string, vm: Vm, line: string, value: (flag: string) => string): Outcome {
    if (line.includes(`disks describe ${name}-data`)) return vm.hasDisk ? fine({ sizeGb: '50' }) : missing;
    if (line.includes('disks describe')) return fine({ sourceImage: `x/images/${vm.system}` });
    if (line.includes('disks create')) Object.assign(vm, { hasDisk: true, votes: false });
    if (line.includes('instances describe')) return vm.isMade ? fine(this.#described(vm)) : missing;
    if (line.includes('instances delete')) {
      this.#end(name, vm);
      Object.assign(vm, { isMade: false, isMember: false });
    } else if (line.includes('instances create')) {
      if (!vm.hasDisk) return failure(`The resource '${name}-data' was not found`);
      const settings = this.world.read(value('metadata-from-file').replace('user-data=', ''));
      const upAt = this.world.now() + restartMs;
      Object.assign(vm, { isMade: true, boot: vm.boot + 1, system: this.newest, settings, upAt });
    } else if (line.includes('list-instances')) return fine(vm.isMember ? [{ instance: `x/${name}` }] : []);
    else if (line.includes('add-instances')) vm.isMember = true;
    else if (line.includes('reboot')) {
      this.#end(name, vm);
      vm.boot++;
      return { code: 255, stdout: '', stderr: 'Connection closed' };
    } else if (line.includes('ask-node.sh'))
      return this.#isUp(vm) ? fine(this.#words(vm)) : failure('no route to host');
    return fine({});
  }
  /** The first node that is up is the leader. */
  #words({ id, boot, votes }: Vm): string {
    const leader = [...this.vms.values()].find((vm) => this.#isUp(vm))?.id ?? 0;
    const health = votes ? 'healthy' : 'unhealthy';
    return wordsOf(id, { boot: `b${boot}`, leader, health, cluster: this.#cluster(leader) });
  }
  #cluster(leader: number): ClusterView {
    const member = (id: number, role: 'votes' | 'copies', disk: string, isUp: boolean): MemberView => ({
      ...{ id, role, disk, release: '0.4.0', format: 3, address: null, missing: 0 },
      ...{ is_leader: isUp && id === leader, is_up: isUp, log_bytes: null, free_bytes: null },
    });
    const nodes = [...this.vms.values()].flatMap((vm) => [
      member(vm.id, 'votes', 'first', vm.votes && this.#isUp(vm)),
      ...(vm.votes ? [] : [member(vm.id, 'copies', 'second', this.#isUp(vm))]),
    ]);
    return {
      revision: 1,
      format: { agreed: this.format, known: 3 },
      first_id: 1,
      keep: { bytes: 0, seconds: 0 },
      is_changing: false,
      rescue: null,
      nodes,
    };
  }
}
