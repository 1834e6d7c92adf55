/**
 * The work that an old release leaves in every state before an upgrade. Its nodes and its library make all of it, and one of its workers
 * holds the running jobs until all nodes are upgraded.
 */
import * as assert from 'uvu/assert';
import { type Consumer, connect, type JobOptions, type Log, type Queue, type RunningJob } from '../../client/node.ts';
import type { libraryOf } from '../../tools/harness/releases.ts';
import { all } from '../client/outcomes.ts';
import { aGate } from '../client/workers/workers.ts';
import { finishPausedQueue, leavePausedQueue } from './upgradePausedQueue.ts';
import { StepBacklog } from './upgradeSteps.ts';
import { untilTrue } from './waiting.ts';

const hourMs = 3_600_000;
/** The running jobs outlast every restart, and a lease that no worker has received ends before a wait of the test does. */
const settings = { leaseMs: 15_000, handlerMs: hourMs };

/** Each name begins with what happens to its job. A `revived` job has died and then succeeded, and a `replayed` one still waits for that. */
const stateByFate = {
  done: 'done',
  revived: 'done',
  dead: 'dead',
  replayed: 'waiting',
  retrying: 'retrying',
  running: 'running',
  waiting: 'waiting',
  delayed: 'delayed',
  cancelled: 'cancelled',
} as const;
type Fate = keyof typeof stateByFate;
const fateOf = (name: string): Fate => name.split('-')[0] as Fate;

type Library = Awaited<ReturnType<typeof libraryOf>>;

const tenantOptions = { tenant: 'acme', priority: 2, headers: { trace: 'ab12' } };
const isRun = (name: string): boolean => name.endsWith('-schedule');

const uniqueJobs = ['waiting-unique', 'delayed-unique'];

/**
 * Each fate has a plain job, a job of a tenant, one in a sequence and, where that is possible, the run of a schedule. Two more jobs hold
 * a unique key.
 */
export class Backlog {
  readonly #library: Library;
  readonly #oldLog: Log<string>;
  readonly #log: Log<string>;
  readonly #oldQueue: Queue<string, string>;
  readonly #queue: Queue<string, string>;
  readonly #steps: StepBacklog;
  readonly #names: string[] = [];
  readonly #running: string[] = [];
  readonly #gate = aGate();
  readonly #failed = new Set<string>();
  /** A job's id is its name, unless it has a unique key. */
  readonly #ids = new Map<string, string>();
  #before: readonly unknown[] = [];

  constructor(oldLibrary: Library, urls: string[]) {
    this.#library = oldLibrary;
    this.#oldLog = oldLibrary.connect(urls, { notice: () => {} });
    this.#log = connect(urls);
    this.#oldQueue = this.#oldLog.queue('backlog');
    this.#queue = this.#log.queue('backlog');
    this.#steps = new StepBacklog(oldLibrary);
  }

  /** Call this while all nodes run the old release. */
  async create(): Promise<void> {
    const kinds = 4;
    const worker = this.#work(this.#oldQueue, kinds);
    await Promise.all((['done', 'revived', 'dead', 'replayed', 'retrying'] as const).map((fate) => this.#add(fate)));
    await this.#reach('dead', this.#named('revived', 'dead', 'replayed'));
    await this.#reach('retrying', this.#named('retrying'));
    await this.#settles(kinds, 3 * kinds);
    await this.#replay('revived');
    await this.#settles(kinds, 2 * kinds);
    await worker.stop();
    await this.#add('running');
    this.#work(this.#oldQueue, kinds);
    await untilTrue('the running jobs', () => this.#running.length === kinds);
    await this.#replay('replayed');
    await Promise.all((['waiting', 'delayed', 'cancelled'] as const).map((fate) => this.#add(fate)));
    for (const id of this.#named('cancelled')) assert.ok(await this.#oldQueue.job(id).cancel());
    for (const fate of ['running', 'retrying'])
      await this.#addJob(`waiting-behind-${fate}`, { sequence: `${fate}-sequence` });
    for (const id of uniqueJobs)
      await this.#addJob(id, { unique: id, ...(fateOf(id) === 'delayed' && { afterMs: hourMs }) });
    await Promise.all([leavePausedQueue(this.#oldLog), this.#steps.create(this.#oldLog)]);

    const before = await this.#look(this.#oldQueue);
    for (const { id, state } of before) assert.is(state, stateByFate[fateOf(id)], id);
    this.#before = before;
  }

  /** Asserts that both libraries see everything as the old release left it. */
  async isUnchanged(): Promise<void> {
    for (const queue of [this.#oldQueue, this.#queue])
      for (const [i, job] of (await this.#look(queue)).entries()) assert.equal(job, this.#before[i], job.id);
    await Promise.all([this.#keepsUniqueKeys(this.#oldQueue), this.#steps.isUnchanged(this.#log)]);
  }

  async #keepsUniqueKeys(queue: Queue<string, string>): Promise<void> {
    for (const unique of uniqueJobs) assert.is((await queue.add('again', { unique })).id, this.#ids.get(unique));
  }

  /** Lets workers of both libraries run what is unfinished, and asserts that each job ends once. */
  async finish(): Promise<void> {
    const queue = this.#queue;
    const counts = { delayed: 4, waiting: 11, running: 4, retrying: 4, parked: 0, done: 8, dead: 4, cancelled: 3 };
    assert.equal(await queue.counts(), counts);
    assert.equal(
      (await all(queue.jobs())).map(({ value, status }) => `${value} ${status.state}`).sort(),
      this.#names.map((name) => `${name} ${stateByFate[fateOf(name)]}`).sort(),
    );
    assert.equal(
      (await all(queue.jobs({ tenant: 'acme' }))).map(({ id }) => id).sort(),
      this.#names.filter((name) => name.endsWith('-tenant')).sort(),
    );
    await this.isUnchanged();
    // The current library adds such jobs only at current nodes.
    await this.#keepsUniqueKeys(queue);

    this.#work(queue, 1);
    for (const state of ['delayed', 'retrying', 'dead'] as const)
      assert.is(await queue.retry({ state }), counts[state]);
    const ended = await this.#drain();
    for (const fate of ['running', 'retrying'])
      assert.ok(ended.indexOf(`${fate}-sequence`) < ended.indexOf(`waiting-behind-${fate}`), `the order in ${fate}`);
    const none = { delayed: 0, waiting: 0, running: 0, retrying: 0, parked: 0, dead: 0 };
    assert.equal(await queue.counts(), { ...none, done: this.#names.length - 3, cancelled: 3 });
    for (const each of [this.#oldQueue, queue])
      for (const { id, ...status } of await this.#look(each)) {
        const result = id.endsWith('-tenant') ? `${id} acme ab12` : id;
        assert.equal(status, fateOf(id) === 'cancelled' ? { state: 'cancelled' } : { state: 'done', result }, id);
      }
    for (const name of this.#names.filter(isRun)) assert.ok(await queue.unschedule(name), `${name} is gone`);
    for (const unique of uniqueJobs) {
      const job = await queue.add('again', { unique, afterMs: hourMs });
      assert.ok(job.isNew && (await job.cancel()), `the key ${unique} is still held`);
    }
    await Promise.all([finishPausedQueue(this.#log, this.#oldLog), this.#steps.finish(this.#log)]);
  }

  async close(): Promise<void> {
    this.#gate.open();
    await Promise.all([this.#oldLog, this.#log].map((log) => log.close({ timeoutMs: 0 })));
  }

  /** A job meets its fate in its first run, and succeeds in the next. */
  async #run(name: string): Promise<void> {
    const fate = fateOf(name);
    if (fate === 'running') {
      this.#running.push(name);
      await this.#gate.opened;
    }
    if (this.#failed.has(name) || !['dead', 'revived', 'replayed', 'retrying'].includes(fate)) return;
    this.#failed.add(name);
    const { RetryLater, PermanentFailure } = this.#library;
    throw fate === 'retrying' ? new RetryLater({ afterMs: hourMs }) : new PermanentFailure('no use');
  }

  #named(...fates: Fate[]): string[] {
    return this.#names.filter((name) => fates.includes(fateOf(name)));
  }

  async #replay(fate: Fate): Promise<void> {
    const group = this.#oldLog.group('backlog');
    const letters = (await all(group.deadLetters())).filter(({ stream }) => stream?.includes(`/${fate}-`));
    await Promise.all(letters.map(async ({ letter }) => assert.is(await group.replay({ letter }), 1)));
  }

  /** Waits until the group has this many unfinished messages and dead letters, and no replays. */
  #settles(lag: number, dead: number): Promise<void> {
    return untilTrue(`a backlog with a lag of ${lag} and ${dead} dead letters`, async () => {
      const group = await this.#oldLog.describeGroup('backlog');
      return group.lag === lag && group.dead === dead && group.leased === 0 && !group.replaying;
    });
  }

  /** Lets the running jobs end. Resolves with the names of all jobs in the order in which they have succeeded. */
  async #drain(): Promise<string[]> {
    this.#gate.open();
    const expected = this.#names.filter((name) => fateOf(name) !== 'cancelled');
    const ended = async () => (await all(this.#log.stream<string>('ended').read())).map(({ value }) => value);
    await untilTrue('the backlog to end', async () => (await ended()).length >= expected.length);
    await this.#settles(0, 0);
    const names = await ended();
    assert.equal(names.toSorted(), expected.sort());
    assert.equal(this.#running.sort(), this.#named('running').sort(), 'each running job must keep its lease');
    return names;
  }

  async #add(fate: Fate): Promise<void> {
    const isDelayed = fate === 'delayed' || fate === 'cancelled';
    const kinds = { plain: {}, tenant: tenantOptions, sequence: { sequence: `${fate}-sequence` } };
    for (const [kind, options] of Object.entries(kinds))
      await this.#addJob(`${fate}-${kind}`, isDelayed ? { ...options, afterMs: hourMs } : options);
    if (isDelayed) return;
    const name = `${fate}-schedule`;
    this.#names.push(name);
    await this.#oldQueue.schedule(name, name, { everyMs: hourMs, at: new Date() });
  }

  async #addJob(name: string, options: JobOptions): Promise<void> {
    this.#names.push(name);
    const job = await this.#oldQueue.add(name, options.unique ? options : { ...options, id: name });
    this.#ids.set(name, job.id);
  }

  #work(queue: Queue<string, string>, concurrency: number): Consumer {
    const handle = async ({ value, tenant, headers, progress, attach }: RunningJob<string>): Promise<string> => {
      if (fateOf(value) === 'running') await progress('half');
      await this.#run(value);
      attach({ stream: 'ended', values: [value] });
      return [value, tenant, headers.trace].join(' ').trim();
    };
    return queue.work(handle, { ...settings, concurrency });
  }

  async #reach(state: string, names: readonly string[]): Promise<void> {
    for (const id of names.filter((name) => !isRun(name)))
      await untilTrue(`${id} to be ${state}`, async () => (await this.#oldQueue.job(id).status()).state === state);
  }

  #look(queue: Queue<string, string>) {
    return Promise.all([...this.#ids].map(async ([name, id]) => ({ id: name, ...(await queue.job(id).status()) })));
  }
}
