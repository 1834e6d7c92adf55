/** A machine that runs the application's worker. */

import { LogError } from '../../../client/common/errors.ts';
import type { Consumer } from '../../../client/types.ts';
import type { GeneratedWorkflows } from './generatedWorkflows.ts';
import { group, type Jobs, type JobValue } from './jobs.ts';
import type { Ledgers } from './ledgers.ts';
import type { Limits } from './limits.ts';
import { type AppProcess, ampleMs, type Machine } from './machine.ts';
import type { Plan } from './plan.ts';
import type { Queues } from './queues/queues.ts';
import type { Replicas } from './replicas.ts';
import type { Shop } from './shortcuts/shop.ts';
import { type Deployment, SupervisedMachine } from './supervisedMachine.ts';
import type { Workflows } from './workflows.ts';

export interface Application extends Deployment {
  readonly plan: Plan;
  readonly jobs: Jobs;
  readonly replicas: Replicas;
  readonly workflows: Workflows;
  readonly limits: Limits;
  readonly ledgers: Ledgers;
  readonly queues: Queues;
  readonly shop: Shop;
  readonly generated: GeneratedWorkflows;
  /** Whether the application still makes new work. */
  readonly isBusy: boolean;
}

/** A stream of 600 short messages. A page of them is larger than some gateways allow. */
export const catalogue = { stream: 'catalogue', values: Array.from({ length: 600 }, (_, i) => `article ${i}`) };

export class WorkerMachine extends SupervisedMachine {
  readonly #application: Application;

  constructor(machine: Machine, application: Application) {
    super(machine, application);
    this.#application = application;
  }

  protected override main(process: AppProcess): void {
    const { plan, jobs, replicas, workflows, generated, limits, ledgers, queues, shop } = this.#application;
    const { journal } = this.machine.world;
    const goesOn = (): boolean => this.#application.isBusy && !process.isClosing;
    const watch = ({ done }: Consumer): unknown =>
      done.catch((error) => process.isClosing || journal.report('L14', `${process.name} has ended: ${error.stack}`));
    journal.tell(`${process.name} starts with version ${this.version}${process.isOld ? ' and the old library' : ''}`);
    // The second version also handles more streams at once.
    const settings = { ...plan.settings, concurrency: plan.settings.concurrency * this.version };
    watch(process.log.consume<JobValue>(group, settings, (job) => jobs.handle(process, job, () => this.kill(process))));
    if (plan.hasWorkflows) watch(workflows.work(process, this.version, plan.settings.leaseMs));
    if (plan.hasGeneratedWorkflows) watch(generated.work(process, this.version, plan.settings.leaseMs));
    if (plan.hasLimits) watch(limits.work(process));
    if (plan.faults.includes('readingHandlers')) watch(ledgers.work(process, plan.settings.leaseMs));
    if (plan.hasQueue) watch(queues.work(process, () => this.kill(process)));
    if (plan.hasShop) shop.work(process, goesOn).forEach(watch);
    if (plan.hasReplicas) void replicas.use(process, goesOn);
    void this.#makeSmallCalls(process, goesOn);
  }

  /** These share the worker's connections. */
  async #makeSmallCalls(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { log, host, random, name } = process;
    const count = async (messages: AsyncIterable<unknown>): Promise<number> => {
      let count = 0;
      for await (const _ of messages) count++;
      return count;
    };
    while (goesOn()) {
      const timeoutMs = random.pick([400, 3500, ampleMs, ampleMs]);
      const call = random.pick(['append', 'append', 'append', 'plain', 'list', 'read'] as const);
      if (call === 'append')
        await process.call('append()', timeoutMs, (options) => log.stream('pings').append([name], options));
      else if (call === 'plain')
        await process.call('a plain append()', timeoutMs, (options) => log.append(name, options));
      else if (call === 'list') await process.call('listGroups()', timeoutMs, (options) => log.listGroups(options));
      else {
        const read = await process.call('read()', timeoutMs, (options) =>
          count(log.stream(catalogue.stream).read(options)),
        );
        if (!(read instanceof LogError) && read !== catalogue.values.length)
          this.machine.world.journal.report('L1', `${name} has read ${read} messages of the catalogue`);
      }
      await host.sleep(random.between(0, 1000));
    }
  }
}
