/** The processes of the long life: three nodes and three workers, which can be restarted, upgraded and deployed. */

import { once } from 'node:events';
import { join } from 'node:path';
import { urlsOf } from '../../support/operator.ts';
import { NodeProcess, pause, type RealCluster, untilTrue } from '../../support/realCluster.ts';
import type { Version } from './application.ts';

const workerScript = join(import.meta.dirname, 'worker.ts');

/** Whatever takes longer than this is stuck, even on a busy machine. */
export const patienceMs = 240_000;

/** The folder that holds the archive. It is on none of the nodes' disks. */
export const bucketOf = ({ folder }: RealCluster): string => join(folder, 'bucket');

export interface Member {
  readonly role: 'node' | 'worker';
  readonly id: number;
}

export class Fleet {
  /** The version of the application that workers start with. */
  version: Version = 1;
  readonly cluster: RealCluster;
  readonly #workers = new Map<number, NodeProcess>();
  readonly #report: (violation: string) => void;

  constructor(cluster: RealCluster, report: (violation: string) => void) {
    this.cluster = cluster;
    this.#report = report;
  }

  /** Returns undefined while the member is down. */
  findProcess({ role, id }: Member): NodeProcess | undefined {
    const found = this.#lastProcess({ role, id });
    return found?.child.exitCode === null && found.child.signalCode === null ? found : undefined;
  }

  async start({ role, id }: Member): Promise<void> {
    if (role === 'node') {
      const node = this.cluster.node(id);
      node.start();
      const isSettled = async (): Promise<boolean> => !node.running || (await node.health())?.status === 200;
      await untilTrue(`node ${id} to catch up`, isSettled, patienceMs);
      if (!node.running) throw new Error(`node ${id} has failed to start: ${node.process?.stderr}`);
      return;
    }
    const env = { VERSION: `${this.version}`, URLS: urlsOf(this.cluster.nodes).join() };
    const worker = new NodeProcess(env, [], workerScript);
    this.#workers.set(id, worker);
    await Promise.race([once(worker.child, 'message'), worker.ended]);
    if (!worker.running) throw new Error(`worker ${id} has failed to start: ${worker.stderr}`);
  }

  /** It is a violation if the member has already exited, or if it does not exit cleanly on SIGTERM. */
  async stop(member: Member, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const stopped = this.#lastProcess(member);
    if (!stopped) return;
    const wasRunning = stopped.running;
    const end = await stopped.kill(signal);
    if (wasRunning && (signal === 'SIGKILL' || end.code === 0)) return;
    const when = wasRunning ? `on ${signal}` : 'by itself';
    this.#report(
      `${member.role} ${member.id} has exited ${when} with ${JSON.stringify(end)}: ${stopped.stderr.slice(-2_000)}`,
    );
  }

  async restart(member: Member, signal: 'SIGKILL' | 'SIGTERM', downMs = 0): Promise<void> {
    await this.stop(member, signal);
    await pause(downMs);
    await this.start(member);
  }

  async killWorkers(): Promise<void> {
    await Promise.all([...this.#workers.values()].map((worker) => worker.kill('SIGKILL')));
  }

  #lastProcess({ role, id }: Member): NodeProcess | undefined {
    return role === 'node' ? this.cluster.node(id).process : this.#workers.get(id);
  }
}

export const nodes: readonly Member[] = [1, 2, 3].map((id) => ({ role: 'node', id }));
export const workers: readonly Member[] = [1, 2, 3].map((id) => ({ role: 'worker', id }));
