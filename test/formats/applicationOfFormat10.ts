/**
 * What each part of `test/formats/10` adds to the earlier applications: jobs with steps that are parked for every reason, and a running
 * job that can regain its unique key.
 */
import { isDeepStrictEqual } from 'node:util';
import * as assert from 'uvu/assert';
import { type connect, PermanentFailure, RetryLater } from '../../client/node.ts';
import { type StepFailed, type StepJob, stepQueue } from '../../client/steps/index.ts';
import { all, failureOf } from '../client/outcomes.ts';
import type { RealNode } from '../support/realCluster.ts';
import { postJson } from '../support/shopLoad.ts';
import { untilTrue } from '../support/waiting.ts';
import { ok } from '../support/wholeReads.ts';
import { dueAfterMs } from './recording.ts';

type Log = ReturnType<typeof connect>;
type Events = { approved: string; tipped: string };
type Job = StepJob<string, Events>;
/** Whether the code runs before the data is saved, or after it has been opened. */
export type Time = 'before' | 'after';

/** The default worker would put the name of the machine into the saved data. A lease that no worker has received must end soon. */
export const settings = { worker: 'w1', leaseMs: 15_000, onFailed: () => {} };
export const patience = { timeoutMs: 30_000 };

export const tripsOf = (log: Log, name: string) => stepQueue<string, unknown[], Events>(log, `${name}-trips`);
/** The children of the trips. */
const legsOf = (log: Log, name: string) => stepQueue<string, string, Events>(log, `${name}-legs`);

/** The state in which each trip is saved. Its id is also its value, and says what it does between its first step and its last. */
export const savedTrips = {
  done: 'done',
  asleep: 'parked',
  awaiting: 'parked',
  undone: 'parked',
  retrying: 'retrying',
  caller: 'parked',
  parent: 'parked',
  cancelled: 'cancelled',
} as const;
type Trip = keyof typeof savedTrips;

/** The handlers of the trips and their legs. Each step's result says when it has run, and `runs` lists those that have run here. */
export class Travel {
  readonly runs: string[] = [];
  readonly #log: Log;
  readonly #name: string;
  readonly #time: Time;

  constructor(log: Log, name: string, time: Time) {
    this.#log = log;
    this.#name = name;
    this.#time = time;
  }

  workOnTrips() {
    return tripsOf(this.#log, this.#name).work(
      async (job) => [await this.#step(job, 'book'), await this.#wait(job), await this.#step(job, 'confirm')],
      settings,
    );
  }

  workOnLegs() {
    return legsOf(this.#log, this.#name).work(async (job) => {
      const reserved = await this.#step(job, 'reserve');
      if (job.value !== 'quick') await job.waitFor('review', 'approved');
      return `${job.value}: ${reserved}`;
    }, settings);
  }

  #step({ value, step }: Job, name: string, error?: Error): Promise<string> {
    const run = (): string => {
      this.runs.push(`${value} ${name}`);
      if (error) throw error;
      return `${name} ${this.#time}`;
    };
    return step(name, run, { tries: 5 });
  }

  async #wait(job: Job): Promise<unknown> {
    const { sleep, waitFor, call, callAll } = job;
    const legs = legsOf(this.#log, this.#name);
    switch (job.value as Trip) {
      case 'done':
        return null;
      case 'asleep':
        return sleep('pause', { afterMs: dueAfterMs });
      case 'awaiting': {
        const approval = await waitFor('review', 'approved', { afterMs: 100 * dueAfterMs });
        return [approval?.data, (await waitFor('tip', 'tipped')).data];
      }
      case 'undone': {
        const failure = await this.#step(job, 'hotel', new PermanentFailure('no rooms')).catch(
          ({ reason }: StepFailed) => reason.message,
        );
        const refund = await this.#step(job, 'refund');
        await sleep('pause', { afterMs: dueAfterMs });
        return [failure, refund];
      }
      case 'retrying':
        return this.#step(job, 'charge', this.#time === 'before' ? new RetryLater({ afterMs: dueAfterMs }) : undefined);
      case 'caller':
        return call('leg', legs, 'only', { id: 'only' });
      case 'parent':
        return callAll('legs', legs, ['quick', 'slow']);
      case 'cancelled':
        return Promise.all([call('leg', legs, 'orphan'), call('spare', legs, 'detached', { detached: true })]);
    }
  }
}

const statesOf = async (queue: ReturnType<Log['queue']>): Promise<Record<string, string>> =>
  Object.fromEntries((await all(queue.jobs())).map(({ value, status }) => [value, status.state]));

/** Waits until the queue has exactly these jobs, by their values. */
export async function reachesStates(log: Log, queue: string, expected: Record<string, string>): Promise<void> {
  const look = (): Promise<Record<string, string>> => statesOf(log.queue(queue));
  await untilTrue(`the states in ${queue}`, async () => isDeepStrictEqual(await look(), expected)).catch(async () =>
    assert.equal(await look(), expected, queue),
  );
}

/** A plain message ends a compacted batch. So the trips, their steps and the steps of the legs can be damaged separately. */
async function saveTrips(log: Log, name: string): Promise<void> {
  const travel = new Travel(log, name, 'before');
  const trips = tripsOf(log, name);
  await trips.addAll(Object.keys(savedTrips), (id) => ({ id }));
  await log.append(`${name}: the trips are added`);

  const tripsWorker = travel.workOnTrips();
  await reachesStates(log, `${name}-trips`, { ...savedTrips, cancelled: 'parked' });
  await tripsWorker.stop();
  // No wait takes this event yet, and the last one is refused.
  await trips.send('awaiting', 'tipped', 'tipped before', { eventId: 'tip' });
  assert.is((await failureOf(trips.send('done', 'tipped', 'too late'))).code, 'JOB_FINISHED');
  await log.append(`${name}: the trips are parked`);

  const legsWorker = travel.workOnLegs();
  const legs = { only: 'parked', quick: 'done', slow: 'parked', orphan: 'parked', detached: 'parked' };
  await reachesStates(log, `${name}-legs`, legs);
  await legsWorker.stop();
  await log.append(`${name}: the legs are parked`);

  assert.ok(await trips.job('cancelled').cancel());
  await reachesStates(log, `${name}-legs`, { ...legs, orphan: 'cancelled' });
  // The event has woken its job, which parks again.
  const lastWorker = travel.workOnTrips();
  await reachesStates(log, `${name}-trips`, savedTrips);
  await lastWorker.stop();
}

/** Sends the event that the unfinished legs wait for. */
async function approveLegs(log: Log, name: string): Promise<void> {
  const legs = legsOf(log, name);
  for (const { id, status } of await all(legs.jobs()))
    if (status.state !== 'done' && status.state !== 'cancelled') await legs.send(id, 'approved', 'approved after');
}

/** Call this when the delays have passed. Asserts that each parked job runs to its end, and repeats no stored step. */
export async function finishesFormat10(log: Log, name: string): Promise<void> {
  const travel = new Travel(log, name, 'after');
  const trips = tripsOf(log, name);
  const workers = [travel.workOnTrips(), travel.workOnLegs()];
  await trips.send('awaiting', 'tipped', 'tipped again', { eventId: 'tip' });
  await trips.send('awaiting', 'approved', 'approved after');
  await approveLegs(log, name);

  const outcomesOfWaits = {
    asleep: null,
    awaiting: ['approved after', 'tipped before'],
    undone: ['no rooms', 'refund before'],
    retrying: 'charge after',
    caller: 'only: reserve before',
    parent: ['quick: reserve before', 'slow: reserve before'],
  };
  for (const [id, outcome] of Object.entries(outcomesOfWaits))
    assert.equal(await trips.job(id).result(patience), ['book before', outcome, 'confirm after'], `${id} in ${name}`);
  assert.equal(await trips.job('done').result(), ['book before', null, 'confirm before']);
  const legs = { only: 'done', quick: 'done', slow: 'done', orphan: 'cancelled', detached: 'done' };
  await reachesStates(log, `${name}-legs`, legs);
  await Promise.all(workers.map((worker) => worker.stop()));

  const lastSteps = Object.keys(outcomesOfWaits).map((id) => `${id} confirm`);
  assert.equal(travel.runs.sort(), [...lastSteps, 'retrying charge'].sort(), `the steps that have run in ${name}`);
  assert.is((await trips.job('cancelled').status()).state, 'cancelled');
}

// ------------------------------------------------------------------------------------------------- the unique key

/** Leaves a lease that has freed its job's unique key, and returns its receipt. */
async function saveFormerKey(node: RealNode, log: Log, name: string): Promise<string> {
  const queue = `${name}-indexes`;
  const worker = log.queue(queue).work(() => {}, { ...settings, leaseMs: 600_000 });
  await (await log.queue(queue).add('done')).result();
  await worker.stop();
  await log.queue(queue).add('unstarted', { unique: 'index' });
  return (await ok(postJson(node, `/v1/queues/${queue}/claim`, { worker: settings.worker }))).json.receipt as string;
}

export async function regainsKey(node: RealNode, log: Log, name: string, receipt: string): Promise<void> {
  const queue = `${name}-indexes`;
  assert.is((await postJson(node, `/v1/queues/${queue}/release`, { receipt, unstarted: true })).status, 204);
  assert.not.ok((await log.queue(queue).add('again', { unique: 'index' })).isNew, `the key in ${name} is free`);
}

/** Returns the receipt for `regainsKey`. */
export async function saveFormat10(node: RealNode, log: Log, name: string): Promise<string> {
  await saveTrips(log, name);
  return saveFormerKey(node, log, name);
}
