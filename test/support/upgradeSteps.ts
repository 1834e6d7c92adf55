/**
 * The jobs with steps that an old release leaves in every state before an upgrade. Its nodes and its library make all of them, and one of
 * its workers holds a running step for as long as its client is open.
 */
import * as assert from 'uvu/assert';
import { type Log, PermanentFailure, RetryLater } from '../../client/node.ts';
import { type StepJob, stepQueue } from '../../client/steps/index.ts';
import type { libraryOf } from '../../tools/harness/releases.ts';
import { all } from '../client/outcomes.ts';
import { aGate } from '../client/workers/workers.ts';
import { untilTrue } from './waiting.ts';

const todaysLibrary = { PermanentFailure, RetryLater, stepQueue };
type Library = Pick<Awaited<ReturnType<typeof libraryOf>>, keyof typeof todaysLibrary>;
type Events = { approved: string };

const hourMs = 3_600_000;
const settings = { leaseMs: 15_000, handlerMs: hourMs, concurrency: 1, onFailed: () => {} };
const patience = { timeoutMs: 90_000 };

/** The state in which each job is left. Its id says what it does between its first step and its last. */
const stateById = {
  done: 'done',
  dead: 'dead',
  cancelled: 'cancelled',
  retrying: 'retrying',
  awaiting: 'parked',
  asleep: 'parked',
  parent: 'parked',
  woken: 'waiting',
  running: 'running',
  waiting: 'waiting',
  delayed: 'delayed',
};
type Id = keyof typeof stateById | 'napping';

const outcomeById = {
  done: null,
  dead: 'second try',
  retrying: 'second try',
  awaiting: 'after',
  parent: ['early child', 'late child'],
  woken: 'before',
  napping: null,
  running: 'held',
  waiting: null,
  delayed: null,
};

export class StepBacklog {
  readonly #library: Library;
  readonly #gate = aGate();
  /** The calls of the steps' functions, in any release. */
  readonly #runs: string[] = [];
  #steps: unknown;

  constructor(oldLibrary: Library) {
    this.#library = oldLibrary;
  }

  /** Call this while all nodes run the old release, with a client of that release. */
  async create(oldLog: Log<string>): Promise<void> {
    const queue = this.#library.stepQueue<Id, unknown, Events>(oldLog, 'voyages');
    const add = (...ids: Id[]) => queue.addAll(ids, (id) => ({ id, ...(id === 'delayed' && { afterMs: hourMs }) }));
    const reach = async (state: string, ...ids: Id[]): Promise<void> => {
      for (const id of ids)
        await untilTrue(`${id} to be ${state}`, async () => (await queue.job(id).status()).state === state);
    };
    const worker = this.#work(this.#library, oldLog);
    await add('done', 'dead', 'retrying', 'cancelled', 'awaiting', 'asleep', 'parent', 'woken');
    for (const id of ['done', 'dead', 'retrying'] as const) await reach(id, id);
    await reach('delayed', 'cancelled', 'awaiting', 'asleep', 'parent', 'woken');
    assert.ok(await queue.job('cancelled').cancel());
    const children = oldLog.queue<string>('ports');
    const childWorker = children.work(({ value }) => {
      if (value === 'late') throw new this.#library.RetryLater({ afterMs: hourMs });
      return `${value} child`;
    });
    await untilTrue('one child to end', async () => {
      const { done, retrying } = await children.counts();
      return done === 1 && retrying === 1;
    });
    await childWorker.stop();
    await worker.stop();

    // The running step takes this worker's only slot, so the nap ends while no worker can go on with it.
    this.#work(this.#library, oldLog);
    await add('napping');
    await untilTrue('the nap to begin', async () => (await queue.steps('napping')).length > 1);
    await add('running');
    await untilTrue('the running step', () => this.#runs.includes('running hold'));
    await queue.send('woken', 'approved', 'before');
    await add('waiting', 'delayed');
    this.#steps = await this.#look(this.#library, oldLog);
  }

  /** Asserts that the current library sees the steps as the old one has left them. */
  async isUnchanged(log: Log<string>): Promise<void> {
    assert.equal(await this.#look(todaysLibrary, log), this.#steps);
  }

  /**
   * Call this once all nodes are upgraded. Asserts that each job ends as it should, and that no stored step runs again.
   *
   * @param hasLostWorker The old client has been closed, so its running step must run again.
   */
  async finish(log: Log<string>, { hasLostWorker = false } = {}): Promise<void> {
    const queue = stepQueue<Id, unknown, Events>(log, 'voyages');
    await this.isUnchanged(log);
    for (const [id, state] of Object.entries({ ...stateById, ...(hasLostWorker && { running: 'waiting' }) }))
      await untilTrue(`${id} to be ${state}`, async () => (await queue.job(id).status()).state === state);

    this.#gate.open();
    this.#work(todaysLibrary, log);
    const children = log.queue<string>('ports');
    children.work(({ value }) => `${value} child`);
    assert.is(await children.retry({ state: 'retrying' }), 1);
    for (const state of ['delayed', 'retrying', 'dead'] as const) assert.is(await queue.retry({ state }), 1, state);
    await queue.send('awaiting', 'approved', 'after');
    for (const [id, outcome] of Object.entries(outcomeById))
      assert.equal(await queue.job(id).result(patience), outcome, id);
    assert.is((await queue.job('asleep').status()).state, 'parked');
    assert.ok(await queue.job('asleep').cancel());
    assert.is((await children.job('orphan').status()).state, 'cancelled');

    const ended = Object.keys(outcomeById);
    const stored = [
      ...[...ended, 'asleep', 'cancelled'].map((id) => `${id} first`),
      ...ended.map((id) => `${id} last`),
    ];
    const attached = (await all(log.stream<string>('logbook').read())).map(({ value }) => value);
    assert.equal(attached.sort(), stored.sort());
    const tries = ['dead try', 'dead try', 'retrying try', 'retrying try', 'running hold'];
    assert.equal(this.#runs.sort(), [...stored, ...tries, ...(hasLostWorker ? ['running hold'] : [])].sort());
  }

  #work(library: Library, log: Log<string>) {
    const handle = async (job: StepJob<Id, Events>): Promise<unknown> => {
      const note = (name: string) =>
        job.step(name, ({ attach }) => {
          this.#runs.push(`${job.id} ${name}`);
          attach({ stream: 'logbook', values: [`${job.id} ${name}`] });
        });
      await note('first');
      const outcome = await this.#wait(library, log, job);
      await note('last');
      return outcome ?? null;
    };
    return library.stepQueue<Id, unknown, Events>(log, 'voyages').work(handle, settings);
  }

  async #wait(library: Library, log: Log<string>, job: StepJob<Id, Events>): Promise<unknown> {
    const { value, step, sleep, waitFor, call, callAll } = job;
    const failOnce = (error: Error) =>
      step('try', () => {
        const isFirst = !this.#runs.includes(`${value} try`);
        this.#runs.push(`${value} try`);
        if (isFirst) throw error;
        return 'second try';
      });
    switch (value) {
      case 'dead':
        return failOnce(new library.PermanentFailure('no ship'));
      case 'retrying':
        return failOnce(new library.RetryLater({ afterMs: hourMs }));
      case 'cancelled':
        return call('port', log.queue('ports'), 'orphan', { id: 'orphan' });
      case 'awaiting':
      case 'woken':
        return (await waitFor('review', 'approved', { afterMs: hourMs }))?.data;
      case 'asleep':
        return sleep('pause', { afterMs: hourMs });
      case 'napping':
        return sleep('pause', { afterMs: 5_000 });
      case 'parent':
        return callAll('ports', log.queue('ports'), ['early', 'late']);
      case 'running':
        return step('hold', async () => {
          this.#runs.push('running hold');
          await this.#gate.opened;
          return 'held';
        });
      default:
        return null;
    }
  }

  /** The current library also lists a failing step, so only stored steps and waits are compared. */
  #look(library: Library, log: Log<string>): Promise<unknown> {
    const stepsOf = async (id: string) => {
      const steps = await library.stepQueue(log, 'voyages').steps(id);
      return steps.filter(({ name }) => name !== 'try').map(({ name, state, until }) => ({ id, name, state, until }));
    };
    return Promise.all(Object.keys(stateById).map(stepsOf));
  }
}
