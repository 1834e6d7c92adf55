/** A cluster in this process, with a client and a user of the command. */
import { rmSync } from 'node:fs';
import {
  type Consumer,
  connect,
  type JobHandler,
  type Log,
  type QueueOptions,
  type QueueWorkerOptions,
} from '../../../../client/node.ts';
import { LocalNode } from '../../../command/localNode.ts';
import { User } from '../../../command/user.ts';
import { untilTrue } from '../../../support/waiting.ts';

export type WorkOptions = QueueWorkerOptions & Pick<QueueOptions<unknown, unknown>, 'keepFinished'>;

export class Site {
  readonly user: User;
  readonly log: Log<string>;
  protected readonly workers: Pick<Consumer, 'stop'>[] = [];

  protected constructor(node: LocalNode) {
    this.user = new User(node);
    this.log = connect(this.user.urls, { notice: () => {} });
  }
  static async open(): Promise<Site> {
    return new Site(await LocalNode.start());
  }

  work(name: string, handle: JobHandler<unknown, unknown>, { keepFinished, ...options }: WorkOptions = {}): void {
    this.workers.push(this.log.queue(name, { keepFinished }).work(handle, { backoffMs: 0, ...options }));
  }
  /** Completes one job with its own value. The library would round long numbers, so this worker passes the JSON on as text. */
  async echo(name: string): Promise<void> {
    const claimed = `${await this.user.node.call('POST', `/v1/queues/${name}/claim`, {})}`;
    const [, value] = /"value":({.*?})/.exec(claimed) ?? [];
    const { receipt } = JSON.parse(claimed);
    await this.user.node.call('POST', `/v1/queues/${name}/complete`, `{"receipt":"${receipt}","result":${value}}`);
  }
  async stopWorkers(): Promise<void> {
    await Promise.all(this.workers.splice(0).map((worker) => worker.stop()));
  }

  /** Waits until no job is due or running, and all but `retrying` have finished. */
  untilIdle(name: string, retrying = 0): Promise<unknown> {
    return untilTrue(`the queue ${name} to be idle`, async () => {
      const counts = await this.log.queue(name).counts();
      return counts.waiting + counts.running === 0 && counts.retrying === retrying;
    });
  }

  async close(): Promise<void> {
    await this.log.close({ timeoutMs: 0 });
    await this.user.node.stop();
    rmSync(this.user.folder, { recursive: true });
  }
}
