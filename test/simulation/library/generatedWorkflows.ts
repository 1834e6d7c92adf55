/** Workflows of a generated machine, whose second release adds an action to every state (L16). Some are lost and restored. */

import { isDeepStrictEqual } from 'node:util';
import { LogError } from '../../../client/common/errors.ts';
import { RetryLater } from '../../../client/common/handlerErrors.ts';
import type { Consumer, Envelope } from '../../../client/types.ts';
import { taskStreamOf, taskTtlSeconds } from '../../../client/workflows/dispatch.ts';
import { foldWith } from '../../../client/workflows/fold.ts';
import { History } from '../../../client/workflows/history.ts';
import { runMark, withoutNonce } from '../../../client/workflows/instance.ts';
import { type Message, startType } from '../../../client/workflows/messages.ts';
import { snapshotOf } from '../../../client/workflows/snapshots.ts';
import { taskOf, workflows } from '../../../client/xstate.ts';
import { all } from '../../client/outcomes.ts';
import {
  drawMachine,
  eventTypes,
  inputOf,
  type MachineMaker,
  Outside,
} from '../../client/workflows/generatedMachines.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { type AppProcess, ampleMs } from './machine.ts';
import type { Journal } from './promises.ts';
import { compareWithXState } from './xstateOracle.ts';

const name = 'generated';
const instanceCount = 3;

interface Seen {
  /** The state that a send has resolved with, by the number in its event. */
  readonly states: Map<number, unknown>;
  /** When the instance was last restored. What happened between its backup and then is lost. */
  restoredAt: number;
}

export class GeneratedWorkflows {
  readonly #journal: Journal;
  readonly #machineWith: MachineMaker;
  readonly #instances = new Map<string, Seen>();
  /** When a reader has first seen the outcome of each task, by its key. */
  readonly #outcomes = new Map<string, number>();
  #events = 0;

  constructor(journal: Journal, random: SeededRandom) {
    this.#journal = journal;
    this.#machineWith = drawMachine(random);
  }

  work(process: AppProcess, release: number, leaseMs: number): Consumer {
    return this.#of(process, release).work({ leaseMs, concurrency: 4, crashes: 100 });
  }

  #of({ log, host, random, machine }: AppProcess, release: number) {
    const begin = (args: object): number => {
      const { key, retries } = taskOf(args as never);
      // A worker that is paused or cut off between its read and the task's start cannot know that another has taken over.
      const seenAt = this.#outcomes.get(withoutNonce(key));
      if (seenAt !== undefined && this.#journal.disturbances(machine.name, seenAt).length === 0)
        this.#journal.report('L16', `the task ${key} begins after its outcome was recorded`);
      return retries;
    };
    const outside = Object.assign(new Outside(), {
      note: begin,
      trace: begin,
      run: async (args: { readonly input: string }) => {
        const retries = begin(args);
        await host.sleep(random.pick([0, 20, 300, 1500]));
        if (retries === 0 && random.chance(0.1)) throw new RetryLater({ afterMs: 200 });
        if (random.chance(0.1)) throw new Error(`${args.input} has failed`);
        return `${args.input} has succeeded`;
      },
    });
    return workflows(log, name, this.#machineWith(outside, release), { version: 'v1' });
  }

  /** Starts some instances, and sends them events: through the library, or without a step, as another program would. */
  async use(process: AppProcess, release: () => number, goesOn: () => boolean): Promise<void> {
    const { host, random, log } = process;
    // A call rejects with what the machine throws.
    const call = <T>(what: string, make: (options: { timeoutMs: number }) => Promise<T>) =>
      process.call(what, ampleMs, (options) =>
        make(options).catch((error) => (error instanceof LogError ? Promise.reject(error) : undefined)),
      );
    while (goesOn()) {
      await host.sleep(random.between(0, 600));
      const flow = this.#of(process, release());
      const id = `${random.int(instanceCount)}`;
      const seen = this.#instances.get(id);
      if (!seen) {
        const isNew = await call('start()', (options) => flow.start(id, inputOf(random.int(1_000)), options));
        if (typeof isNew === 'boolean') this.#instances.set(id, { states: new Map(), restoredAt: 0 });
        continue;
      }
      const event = { type: random.pick([...eventTypes, 'refuel']), n: this.#events++ };
      const sentAt = this.#journal.now;
      if (random.chance(0.3)) await call('append()', (options) => log.stream(`${name}/${id}`).append([event], options));
      else {
        const state = await call('send()', (options) => flow.send(id, event, options));
        if (state && !(state instanceof LogError) && sentAt > seen.restoredAt)
          seen.states.set(event.n, [state.value, state.context]);
      }
    }
  }

  /** Notes the outcomes of tasks, until the client is closed. */
  async watch({ log }: AppProcess): Promise<void> {
    for await (const { value } of log.stream<Message>(`${name}/*`).follow()) {
      // A restore begins the instance again, and may have lost some outcomes.
      if (value.type === startType)
        for (const key of this.#outcomes.keys())
          if (key.startsWith(`${value.run}`.replace(runMark, ''))) this.#outcomes.delete(key);
      if (typeof value.cause === 'string') this.#outcomes.set(value.cause.replace(runMark, ''), this.#journal.now);
    }
  }

  /** Now and then, replaces an instance by an earlier copy that has new offsets, and of which the groups have seen nothing. */
  async restoreSome(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { log, host, random } = process;
    const options = { timeoutMs: 10 * ampleMs };
    while (goesOn()) {
      await host.sleep(random.between(0, 8000));
      const id = `${random.int(instanceCount)}`;
      const seen = this.#instances.get(id);
      if (!seen) continue;
      const stream = log.stream<Message>(`${name}/${id}`);
      const messages = await all(stream.read(options));
      const timers = await stream.timers(options);
      const { tasks } = await this.#of(process, 2).describe(id, options);
      const [last] = await all(stream.read({ ...options, last: 1 }));
      // A backup holds one moment, at which the group must have had nothing left to start.
      if (last?.offset !== messages.at(-1)?.offset || !last?.value.$step || tasks.length > 90) continue;

      const copy = {
        stream: `${name}/${id}`,
        values: messages.map(({ value }) => value),
        timers: Object.fromEntries(timers.map(({ name, at, value }) => [name, { at, value }])),
        expected: '-1',
        keep: true,
      };
      const queued = tasks.map(({ key }) => ({
        stream: taskStreamOf(`${name}/${id}`, key),
        values: [null],
        keep: true,
        ttlSeconds: taskTtlSeconds,
      }));
      seen.restoredAt = Infinity;
      seen.states.clear();
      for (let isRestored = false; !isRestored;) {
        await stream.delete(options);
        isRestored = await log.appendAll([copy, ...queued], options).then(
          () => true,
          (error) => (error.code === 'OFFSET_CONFLICT' ? false : Promise.reject(error)),
        );
      }
      seen.restoredAt = this.#journal.now;
      this.#journal.counts.restoredInstances++;
    }
  }

  async check(process: AppProcess, timeoutMs: number): Promise<void> {
    const journal = this.#journal;
    const flow = this.#of(process, 2);
    for (const [id, seen] of this.#instances) {
      // A machine that has run out of fuel comes to rest.
      for (const until = journal.now + timeoutMs; ; await process.host.sleep(500)) {
        const { tasks } = await flow.describe(id);
        const [last] = await all(process.log.stream<Message>(`${name}/${id}`).read({ last: 1 }));
        if (tasks.every(({ status }) => status === 'waiting') && (last?.value.$step ?? last?.value.$failed)) break;
        if (journal.now > until)
          return journal.report('L10', `the instance ${id} still has ${JSON.stringify([tasks, last])}`);
      }
      const messages = await all(process.log.stream<Message>(`${name}/${id}`).read());
      const { steps, difference } = compareWithXState(this.#machineWith, messages);
      journal.counts.comparedSteps += steps;
      if (difference) journal.report('L16', `the instance ${id} differs from XState: ${difference}`);
      this.#checkSends(id, seen, messages);
    }
  }

  /** The result that a sender received is what every reader finds, whichever release it runs. */
  #checkSends(id: string, { states }: Seen, messages: readonly Envelope<Message>[]): void {
    const machine = this.#machineWith(new Outside());
    // An event that was pushed in has no record of its own, so a reader computes its step.
    const history = new History(foldWith(() => machine));
    for (const message of messages) {
      history.add(message);
      const n = message.value.n as number;
      if (!states.has(n) || !history.latest) continue;
      // XState can leave a region out of a value. It fills that in again for the sender and for each reader.
      const { value, context } = snapshotOf(machine, history.latest);
      if (isDeepStrictEqual(states.get(n), [value, context])) states.delete(n);
    }
    for (const n of states.keys())
      this.#journal.report('L16', `the step of the event ${n} in the instance ${id} has changed, or is gone`);
  }
}
