/** An operator's calls: `list`, `describe`, `retry`, `cancel`, `match` and `delete`. They need no XState, so the command can use them too. */

import { errorCode } from '../../protocol/unknown.ts';
import { LogError } from '../common/errors.ts';
import { callOptions, checkOptions } from '../common/options.ts';
import { deleteStream, isMissing, lacksRight } from '../streams/calls.ts';
import { listings } from '../streams/listings.ts';
import type { CallOptions } from '../types.ts';
import { groupOf } from '../workers/group.ts';
import { type Bounds, beforeWriting, notStarted } from './calls.ts';
import { instanceStreamOf, taskStreamOf } from './dispatch.ts';
import type { History } from './history.ts';
import { type Actor, causeOf, type Instance, isOver, isTask, keyOf, type TaskEffect } from './instance.ts';
import type { Decision, Instances } from './instances.ts';
import { cancelType, matchType, retryType, type Waiting } from './messages.ts';
import { isAdopted } from './migration/adopted.ts';
import { reportedStateOf } from './migration/evidence.ts';
import { choicesOf, isMismatch } from './mismatch.ts';
import { Race } from './race.ts';
import type {
  InstanceDescription,
  InstanceStatus,
  InstanceSummary,
  ListInstancesOptions,
  PendingTask,
} from './types.ts';

export const instanceStatuses: readonly InstanceStatus[] = ['active', 'done', 'failed', 'cancelled'];
const parallelReads = 32;

function statusOf(instance: Instance): InstanceStatus {
  if (instance.failure) return 'failed';
  if (instance.isCancelled) return 'cancelled';
  return isOver(instance) ? 'done' : 'active';
}

export class Operator {
  readonly #instances: Instances;
  readonly #check: ((instance: Instance) => void) | undefined;

  /** @param check Throws if the deployed machine cannot continue the instance. */
  constructor(instances: Instances, check?: (instance: Instance) => void) {
    this.#instances = instances;
    this.#check = check;
  }

  async *list({ status, ...options }: ListInstancesOptions = {}): AsyncIterable<InstanceSummary> {
    if (status !== undefined && !instanceStatuses.includes(status))
      throw new TypeError(`the status must be one of ${instanceStatuses.join(', ')}, not ${JSON.stringify(status)}`);
    checkOptions('list', options, ['status', ...callOptions]);
    const instances = this.#instances;
    const prefix = `${instances.name}/`;
    for (let after = ''; ;) {
      const page = await listings.listStreams(instances.source, { ...instances.boundsOf(options)(), prefix, after });
      // Only a finished instance has a time to live.
      const streams = page.flatMap((entry) =>
        'stream' in entry && !(entry.ttl_seconds !== undefined && (status === 'active' || status === 'failed'))
          ? [entry.stream]
          : [],
      );
      for (let i = 0; i < streams.length; i += parallelReads) {
        const deadline = instances.boundsOf(options);
        // A page that polls the list must not keep finished instances from expiring.
        const bounds = () => ({ ...deadline(), touches: false });
        const found = await Promise.all(
          streams
            .slice(i, i + parallelReads)
            .map(async (stream) => this.#look(stream, await instances.read(stream, bounds), bounds)),
        );
        for (const each of found)
          if (each && each.summary.status === (status ?? each.summary.status)) yield each.summary;
      }
      const last = page.at(-1);
      if (!last || !('stream' in last)) return;
      after = last.stream;
    }
  }

  /** If the events after the last record cannot be folded here, this shows that record. */
  async #look(
    stream: string,
    history: History,
    bounds: Bounds,
  ): Promise<{ summary: InstanceSummary; instance: Instance | null } | undefined> {
    let instance = history.recorded;
    let problem: Partial<Waiting> | undefined;
    try {
      instance = history.latest;
      if (!instance) return undefined;
      if (this.#check && /active|failed/.test(statusOf(instance))) this.#check(history.current as Instance);
    } catch (error) {
      if (!isMismatch(error)) throw error;
      problem = { problem: error.message, ...(this.#check && { choices: choicesOf(error) }) };
    }
    // Without a machine, only the workers can say whether the instance waits.
    const [reportedProblem] = this.#check ? [] : history.waiting.values();
    const id = stream.slice(this.#instances.name.length + 1);
    const head = { id, version: `${(instance ?? history.start)?.version}` };
    const tail = reportedProblem ?? problem;
    if (instance) {
      const error = instance.failure && { error: instance.failure.reason };
      return {
        instance,
        summary: { ...head, status: statusOf(instance), state: instance.actors[0]?.state ?? {}, ...error, ...tail },
      };
    }
    const reported = await reportedStateOf(this.#instances.source, stream, bounds);
    const isDone = reported?.status === 'done' && reported.tasks.length === 0;
    const status = reported?.status === 'error' ? 'failed' : isDone ? 'done' : 'active';
    const error = reported?.error === undefined ? {} : { error: reported.error };
    return {
      instance,
      summary: { ...head, status, state: (reported?.state ?? {}) as Actor['state'], ...error, ...(!isDone && tail) },
    };
  }

  async describe(id: string, options?: CallOptions): Promise<InstanceDescription> {
    const instances = this.#instances;
    const stream = instances.streamOf(id);
    const bounds = instances.boundsOf(options);
    const found = await this.#look(stream, await instances.read(stream, bounds), bounds);
    if (!found) throw notStarted(stream);
    const { instance, summary } = found;
    if (!instance) return { ...summary, timers: [], tasks: [], children: [] };

    const dueTimes = await this.#timersOf(stream, bounds);
    const effects = instance.actors.flatMap((actor) =>
      actor.effects.map((effect) => ({ effect, ...(actor.parent !== undefined && { child: actor.name }) })),
    );
    const timers = effects.flatMap(({ effect, ...owner }) =>
      isTask(effect)
        ? []
        : [{ event: effect.type, at: dueTimes.get(causeOf(instance, effect)) ?? new Date(effect.dueAt), ...owner }],
    );
    const tasks: PendingTask[] = [];
    for (const { effect, ...owner } of effects)
      if (isTask(effect)) tasks.push({ ...(await this.#describeTask(stream, instance, effect, bounds)), ...owner });
    const children = instance.actors
      .slice(1)
      .filter(({ isDetached }) => !isDetached)
      .map(({ name, state, status }) => ({ name, state, status }));
    return { ...summary, timers: timers.sort((a, b) => +a.at - +b.at), tasks, children };
  }

  async #describeTask(stream: string, instance: Instance, task: TaskEffect, bounds: Bounds): Promise<PendingTask> {
    const key = keyOf(instance, task);
    const { retries = 0, crashes = 0, timeouts = 0, error } = task.setbacks ?? {};
    const [nextRunAt] =
      (retries > 0 || isAdopted(instance)) && task.since !== undefined
        ? (await this.#timersOf(taskStreamOf(stream, key), bounds)).values()
        : [];
    return {
      name: typeof task.src === 'string' ? task.src : task.name,
      key,
      status: task.since === undefined ? 'waiting' : nextRunAt ? 'delayed' : 'due',
      tries: retries + crashes + timeouts,
      ...(error !== undefined && { error }),
      ...(nextRunAt && { nextRunAt }),
    };
  }

  async #timersOf(stream: string, bounds: Bounds): Promise<Map<string, Date>> {
    const timers = await listings
      .listTimers(this.#instances.source, stream, bounds())
      .catch((error) => (isMissing(error) ? [] : Promise.reject(error)));
    return new Map(timers.map(({ name, at }) => [name, at]));
  }

  retry(id: string, options?: CallOptions): Promise<boolean> {
    return this.#repair(id, retryType, ['failed'], options);
  }
  cancel(id: string, options?: CallOptions): Promise<boolean> {
    return this.#repair(id, cancelType, ['active', 'failed'], options);
  }

  /** If this process cannot take the choice, a worker does. */
  async match(id: string, choice: string, options?: CallOptions): Promise<boolean> {
    const instances = this.#instances;
    const stream = instances.streamOf(id);
    const bounds = instances.boundsOf(options);
    const messages = [{ type: matchType, choice }];
    const race = new Race({ instances, stream, bounds, mayAsk: true });
    for (;;) {
      const known = await beforeWriting(instances.read(stream, bounds));
      const history = await beforeWriting(race.takeTurn(known) ?? Promise.resolve(known));
      const found = await beforeWriting(this.#look(stream, history, bounds));
      if (!found) throw notStarted(stream);
      const { choices, problem } = found.summary;
      if (!choices) return false;
      if (!choices.includes(choice))
        throw new LogError(
          'PARAMETER_INVALID',
          `${JSON.stringify(choice)} is not a choice for ${stream}, which waits because ${problem}`,
          {
            outcome: 'not_done',
            stream,
            hint:
              choices.length > 0
                ? `The choices are: ${choices.map((each) => JSON.stringify(each)).join(', ')}`
                : 'Only other code can help.',
          },
        );
      const { offset } = history;
      const choose = (now: History): Decision | undefined =>
        now.offset === offset ? instances.decide(now, messages) : undefined;
      try {
        if (await instances.update(stream, history, bounds, choose, { race })) return true;
      } catch (error) {
        if (!isMismatch(error)) throw error;
        if (await instances.appendUnrecorded(stream, history, messages, bounds())) return true;
        race.noteLoss();
      }
    }
  }

  /** Each step can be repeated, so another call finishes one that was interrupted. */
  async delete(id: string, options?: CallOptions): Promise<boolean> {
    const { source } = this.#instances;
    const stream = this.#instances.streamOf(id);
    const bounds = this.#instances.boundsOf(options);
    const remove = (name: string): Promise<unknown> =>
      deleteStream(source, name, bounds()).catch((error) => isMissing(error) || Promise.reject(error));
    const existed = await this.cancel(id, bounds()).then(
      () => true,
      (error) => (isMissing(error) ? false : Promise.reject(error)),
    );
    // A task whose stream is gone cannot store its outcome, which would create the instance's stream again.
    const prefix = taskStreamOf(stream, '');
    for (let after = ''; ;) {
      const page = await listings.listStreams(source, { ...bounds(), prefix, after });
      const names = page.flatMap((entry) => ('stream' in entry ? entry.stream : []));
      await Promise.all(names.filter((name) => instanceStreamOf(name) === stream).map(remove));
      if (names.length === 0) break;
      after = names.at(-1) as string;
    }
    // Likewise, a worker can report no further state once the instance's stream is gone.
    await remove(stream);
    await remove(`snapshots/${stream}`);
    return existed;
  }

  async #repair(
    id: string,
    type: string,
    statuses: readonly InstanceStatus[],
    options: CallOptions | undefined,
  ): Promise<boolean> {
    const instances = this.#instances;
    const stream = instances.streamOf(id);
    const bounds = instances.boundsOf(options);
    const history = await beforeWriting(instances.read(stream, bounds));
    const found = await beforeWriting(this.#look(stream, history, bounds));
    if (!found) throw notStarted(stream);
    if (!statuses.includes(found.summary.status)) return false;
    const letters = found.summary.status === 'failed' ? await beforeWriting(this.#lettersOf(stream, bounds)) : [];
    const choose = (now: History): Decision | undefined => {
      const latest = now.latestOrRecorded;
      if (latest && !statuses.includes(statusOf(latest))) return undefined;
      const decision = instances.decide(now, [{ type }]);
      if (!decision.instance) throw notStarted(stream);
      return type === cancelType && !decision.instance.isCancelled ? undefined : decision;
    };
    const pushIn = () => instances.pushInAndDecide(stream, bounds, choose);
    const race = new Race({ instances, stream, bounds, mayAsk: true });
    const written = await instances.update(stream, history, bounds, choose, { race, pushIn });
    // A worker would discard the letters too, but none may be running. So it does not matter if this fails.
    for (const letter of written ? letters : []) await this.#group.discard({ ...bounds(), letter }).catch(() => {});
    return written !== undefined;
  }

  get #group(): ReturnType<typeof groupOf> {
    return groupOf(() => this.#instances.source, this.#instances.name);
  }
  async #lettersOf(stream: string, bounds: Bounds): Promise<string[]> {
    const letters: string[] = [];
    try {
      for await (const { letter } of this.#group.deadLetters({ ...bounds(), stream })) letters.push(letter);
    } catch (error) {
      if (!lacksRight(error) && errorCode(error) !== 'GROUP_NOT_FOUND') throw error;
    }
    return letters;
  }
}
