/**
 * The part of `restore` that brings back job queues, from log format 8.
 *
 * The leader adds writes of its own to the streams of a queue, so those would never equal the backup. A restore therefore *suspends* its
 * queues before the first stream, and *releases* them after it has verified the last. The leader then works out the state of each job.
 *
 * This includes a queue that only a connected worker has declared. The command exits with 0 once all queues are ready. Until then, it
 * keeps a stream named `restore-…`, which lets it continue after an interruption.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { deadLettersOf } from '../../actors/database/schema/groupRows.ts';
import {
  hasCompanionSettings,
  legacyDeadGroupName,
  placeOf,
  prefixOf,
  queueNamePattern,
} from '../../actors/database/schema/jobNames.ts';
import type { QueueJson } from '../../client/wire.ts';
import type { ListedGroup } from '../../http/api/groupStatus.ts';
import { ExitError } from '../shared/exitError.ts';
import { listQueues } from '../shared/queueCalls.ts';
import { lacksStreams, type Restoration, type StreamCalls, withUpgradeHint } from '../shared/streamCalls.ts';
import type { RestoreJob } from './jobs.ts';

type Named = Pick<ListedGroup, 'group' | 'streams'>;

const queuesInWrite = 100;
const maxPollMs = 500;

/** The library's workers create this second group for a queue. While it is paused, the queue stays suspended. */
const isHelperOf = (queue: string, { group, streams }: Named): boolean =>
  group === legacyDeadGroupName(queue) && streams === deadLettersOf(queue);

function isQueue({ group, streams, queue }: ListedGroup, all: readonly ListedGroup[]): boolean {
  if (!queueNamePattern.test(group) || streams !== `${prefixOf(group)}*`) return false;
  const isLibrarys = (other: ListedGroup): boolean =>
    isHelperOf(group, other) && hasCompanionSettings({ tries: other.tries, maxBackoffMs: other.max_backoff_ms });
  return queue !== undefined || all.some(isLibrarys);
}

export class QueuesRestore {
  /** The queues that the backup declares, with their settings unless it is from log format 7. */
  readonly saved: ReadonlyMap<string, ListedGroup['queue']>;
  /** The names that would be queues if the cluster had declared them. */
  readonly #candidates = new Set<string>();
  readonly #calls: StreamCalls;
  readonly #job: RestoreJob;
  #names: readonly string[] = [];
  #isAnyReady = false;

  constructor(groups: readonly ListedGroup[], calls: StreamCalls, job: RestoreJob) {
    this.saved = new Map(groups.filter((each) => isQueue(each, groups)).map(({ group, queue }) => [group, queue]));
    this.#calls = calls;
    this.#job = job;
  }

  /** The number of queues to suspend, which is 0 before log format 8. */
  get count(): number {
    return this.#names.length;
  }
  /** Whether `check` has found one of them in service. */
  get isAnyReady(): boolean {
    return this.#isAnyReady;
  }
  isHelper(group: Named): boolean {
    return this.#names.some((queue) => isHelperOf(queue, group));
  }
  owns(group: Named): boolean {
    return this.#names.includes(group.group) || this.isHelper(group);
  }

  /** Call this for each stream of the file. */
  learn(stream: string): void {
    const queue = placeOf(stream)?.queue;
    if (queue !== undefined) this.#candidates.add(queue);
  }

  /** Finds the queues that the restore writes to, including those that only connected workers have declared. It changes nothing. */
  async check(): Promise<void> {
    if (this.saved.size + this.#candidates.size === 0) return;
    const needsFormat8 = [...this.saved.values()].some((settings) => settings !== undefined);
    const listing = this.#list().catch((error: unknown): undefined => {
      if (needsFormat8 || !lacksStreams(error)) throw error;
    });
    const existing = await withUpgradeHint(listing, 'the queues of this backup');
    if (existing === undefined) return;
    const written = existing.filter(({ queue }) => this.saved.has(queue) || this.#candidates.has(queue));
    this.#names = [...new Set([...this.saved.keys(), ...written.map(({ queue }) => queue)])];
    this.#isAnyReady = written.some(({ ready }) => ready);
  }

  suspend(): Promise<void> {
    return this.#send(
      this.#names.map((queue) => ({ queue, keep_finished: this.saved.get(queue)?.keep_finished, restoring: true })),
    );
  }

  async release(): Promise<void> {
    await this.#send((await this.#notReady()).map((queue) => ({ queue, restoring: false })));
  }

  /** The leader reads every record, so this has no deadline. */
  async untilReady(): Promise<void> {
    const { progress, signal } = this.#job;
    for (let pollMs = 10; ; pollMs = Math.min(2 * pollMs, maxPollMs)) {
      const names = await this.#notReady();
      if (names.length === 0) return;
      progress.tell(() => `waiting for the nodes to count the jobs of ${names.join(', ')}`);
      await sleep(pollMs, undefined, { signal });
    }
  }

  async #notReady(): Promise<string[]> {
    if (this.count === 0) return [];
    const readiness = new Map((await this.#list()).map(({ queue, ready }) => [queue, ready]));
    const missing = this.#names.find((name) => !readiness.has(name));
    if (missing !== undefined)
      throw new ExitError('failed', `The queue ${missing} is missing from the cluster. Restore into a new cluster.`);
    return this.#names.filter((name) => !readiness.get(name));
  }

  #list(): Promise<QueueJson[]> {
    return listQueues(this.#calls, this.#job.signal);
  }

  async #send(queues: NonNullable<Restoration['queues']>): Promise<void> {
    for (let from = 0; from < queues.length; from += queuesInWrite)
      await this.#calls.restore({ queues: queues.slice(from, from + queuesInWrite) });
  }
}
