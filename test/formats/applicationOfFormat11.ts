/**
 * What each part of `test/formats/11` adds to the earlier applications: jobs with output, restarts, families and `onCancelled`, and a
 * queue with quotas, debounces and settings whose origin is stored.
 */
import * as assert from 'uvu/assert';
import { type connect, PermanentFailure } from '../../client/node.ts';
import { type StepFailed, type StepJob, stepQueue } from '../../client/steps/index.ts';
import { all } from '../client/outcomes.ts';
import { untilTrue } from '../support/waiting.ts';
import { patience, reachesStates, settings, type Time } from './applicationOfFormat10.ts';
import { dueAfterMs } from './recording.ts';

type Log = ReturnType<typeof connect>;
type Events = { go: string; noted: string };
type Job = StepJob<string, Events>;

const answersOf = (log: Log, name: string) => stepQueue<string, unknown, Events>(log, `${name}-answers`);
/** The children and grandchildren of the answers. */
const searchesOf = (log: Log, name: string) => stepQueue<string, unknown, Events>(log, `${name}-searches`);

/** The id of each is also its first value, and says what it does. */
export const savedAnswers = ['relaying', 'restarting', 'resting', 'hasty', 'hastier', 'ancestor', 'cancelled'] as const;
const savedSearches = {
  relayed: 'parked',
  failing: 'parked',
  sibling: 'parked',
  failed: 'dead',
  unneeded: 'cancelled',
  middle: 'done',
  grandchild: 'parked',
};
const statesOfAnswers = (cancelled: string) => ({
  relaying: 'parked',
  restarted: 'parked',
  resting: 'retrying',
  hasty: 'parked',
  hastier: 'done',
  ancestor: 'parked',
  cancelled,
});

function workOnAnswers(log: Log, name: string, time: Time, onCancelled: (job: { id: string }) => void) {
  const searches = searchesOf(log, name);
  const handle = async ({ value, step, waitFor, call, callAll, restart }: Job): Promise<unknown> => {
    const go = async (): Promise<string> => (await waitFor('go', 'go')).data;
    const failFast = (...values: string[]) =>
      callAll('both', searches, values, (id) => ({ id }), { failFast: true }).catch(
        ({ reason }: StepFailed) => reason.name,
      );
    switch (value) {
      case 'relaying':
        await step('draft', ({ emit }) => emit(`draft ${time}`));
        return call('search', searches, 'relayed', { id: 'relayed', relay: true });
      case 'restarting':
        await step('round', () => time);
        return restart('restarted');
      case 'restarted':
        return [await go(), (await waitFor('note', 'noted')).data, await step('round', () => time)];
      case 'resting': {
        const flaky = () => Promise.reject(new Error('no answer'));
        return Promise.race([step('ask', flaky, { backoffMs: 100 * dueAfterMs }), go()]);
      }
      case 'hasty':
        return failFast('failing', 'sibling');
      case 'hastier':
        return failFast('failed', 'unneeded');
      case 'ancestor':
        return [await call('search', searches, 'middle', { id: 'middle' }), await go()];
      default:
        return go();
    }
  };
  return answersOf(log, name).work(handle, { ...settings, onCancelled });
}

function workOnSearches(log: Log, name: string, time: Time) {
  const searches = searchesOf(log, name);
  return searches.work(async ({ value, step, sleep, waitFor, call }) => {
    if (value === 'middle')
      return Promise.race([
        call('search', searches, 'grandchild', { id: 'grandchild' }),
        sleep('rush', { afterMs: 1 }),
      ]);
    await step('first', ({ emit }) => emit(`first ${time}`));
    if (value !== 'failed') await waitFor('go', 'go');
    if (value.startsWith('fail')) throw new PermanentFailure('nothing found');
    await step('second', ({ emit }) => emit(`second ${time}`));
    return value;
  }, settings);
}

async function saveAnswers(log: Log, name: string): Promise<void> {
  const answers = answersOf(log, name);
  await answers.addAll([...savedAnswers], (id) => ({ id }));
  // The restart carries this event over.
  await answers.send('restarting', 'noted', 'noted before', { eventId: 'note' });
  const workers = [workOnAnswers(log, name, 'before', () => {}), workOnSearches(log, name, 'before')];
  await reachesStates(log, `${name}-searches`, savedSearches);
  const hasChildEnded = async () => (await answers.steps('ancestor')).some((step) => step.name === 'go');
  await untilTrue('the ancestor to go on', hasChildEnded);
  await reachesStates(log, `${name}-answers`, statesOfAnswers('parked'));
  await Promise.all(workers.map((worker) => worker.stop()));
  // Its call of `onCancelled` is left for later.
  assert.ok(await answers.job('cancelled').cancel());
}

async function finishesAnswers(log: Log, name: string, isBackup: boolean): Promise<void> {
  const answers = answersOf(log, name);
  const searches = searchesOf(log, name);
  // A restore wakes each parked job once.
  if (!isBackup) {
    await reachesStates(log, `${name}-answers`, statesOfAnswers('cancelled'));
    await reachesStates(log, `${name}-searches`, savedSearches);
  }
  assert.ok(await answers.job('ancestor').cancel());
  const undone = new Set<string>();
  const workers = [workOnAnswers(log, name, 'after', ({ id }) => undone.add(id)), workOnSearches(log, name, 'after')];
  await answers.send('restarting', 'noted', 'noted again', { eventId: 'note' });
  for (const id of ['restarting', 'resting']) await answers.send(id, 'go', 'go after');
  for (const id of ['relayed', 'failing']) await searches.send(id, 'go', 'go after');

  const results = {
    relaying: 'relayed',
    restarting: ['go after', 'noted before', 'after'],
    resting: 'go after',
    hasty: 'JobDead',
    hastier: 'JobDead',
  };
  for (const [id, result] of Object.entries(results))
    assert.equal(await answers.job(id).result(patience), result, `${id} in ${name}`);
  assert.not.ok('unreadEvents' in (await answers.job('restarting').status()), 'a repeated event must be ignored');
  const ends = { ...savedSearches, relayed: 'done', failing: 'dead', sibling: 'cancelled', grandchild: 'cancelled' };
  await reachesStates(log, `${name}-searches`, ends);
  await untilTrue(`both calls of onCancelled in ${name}`, () => undone.size >= 2);
  assert.equal([...undone].sort(), ['ancestor', 'cancelled']);
  await Promise.all(workers.map((worker) => worker.stop()));

  const events = await all(answers.job('relaying').follow());
  assert.equal(
    events.map((event) => (event.type === 'output' ? `${event.step}: ${event.value}` : event.type)),
    ['draft: draft before', 'search: first before', 'search: second after', 'end'],
  );
}

// --------------------------------------------------------------------------------------------------------- quotas

/** The count equals the default, which is stored apart from leaving it out. */
const keepFinished = { seconds: 30 * 86_400, count: 100_000 };
const rate = { max: 10, perMs: 100 * dueAfterMs };
const debounce = { unique: 'index', replace: true, afterMs: 100 * dueAfterMs };

const savedPrompts = {
  spent: 'done',
  costly: 'waiting',
  paused: 'waiting',
  overdue: 'waiting',
  debounced: 'delayed',
};

async function savePrompts(log: Log, name: string): Promise<void> {
  const prompts = log.queue<string>(`${name}-prompts`, { keepFinished });
  const spent = await prompts.add('spent', { id: 'spent', tenant: 'acme', afterMs: dueAfterMs, cost: 6 });
  await prompts.tenant('acme').setLimit({ rate });
  await prompts.tenant('bolt').pause();
  // The queue now holds these limits both as its producers' minimum and as a worker's setting.
  const worker = prompts.work(() => {}, { ...settings, tries: 3 });
  await prompts.retry({ ids: [spent.id] });
  await spent.result(patience);
  await worker.stop();
  await prompts.add('costly', { id: 'costly', tenant: 'acme', cost: 5 });
  await prompts.add('paused', { id: 'paused', tenant: 'bolt' });
  const overdue = await prompts.add('overdue', { ...debounce, maxWaitMs: 1 });
  await untilTrue('the job to be overdue', async () => (await overdue.status()).state === 'waiting');
  await prompts.add('debounced', { ...debounce, maxWaitMs: 10 * dueAfterMs });
  await reachesStates(log, `${name}-prompts`, savedPrompts);
}

async function finishesPrompts(log: Log, name: string, isBackup: boolean): Promise<void> {
  const queue = `${name}-prompts`;
  const prompts = log.queue<string>(queue);
  await reachesStates(log, queue, savedPrompts);
  assert.is((await prompts.job('costly').describe()).cost, 5);
  const untilOf = async (value: string): Promise<number> => {
    const { status } = (await all(prompts.jobs())).find((job) => job.value === value) ?? {};
    return status?.state === 'delayed' ? Number(status.until) : Number.NaN;
  };
  const dueBy = await untilOf('debounced');
  await prompts.add('replacement', { ...debounce, maxWaitMs: 10 * dueAfterMs });
  // The two clocks of a job and its timer are read a moment apart.
  assert.ok(Math.abs((await untilOf('replacement')) - dueBy) < 1000, 'the first change must bound the wait');

  assert.is((await log.describeGroup(queue)).tries, 3);
  const worker = prompts.work(() => {}, settings);
  const held = { ...savedPrompts, overdue: 'done', debounced: 'cancelled', replacement: 'delayed' };
  // A backup does not hold what a rate has counted.
  await reachesStates(log, queue, { ...held, ...(isBackup && { costly: 'done' }) });
  assert.is((await log.describeGroup(queue)).tries, 10, 'a setting that the worker omits must return to its default');
  const waitsFor = async (id: string) => Reflect.get(await prompts.job(id).status(), 'waitsFor');
  assert.is(await waitsFor('paused'), 'pause');
  if (!isBackup) assert.is(await waitsFor('costly'), 'limit');
  await prompts.tenant('acme').setLimit(null);
  await prompts.tenant('bolt').resume();
  await reachesStates(log, queue, { ...held, costly: 'done', paused: 'done' });
  await worker.stop();
}

export async function saveFormat11(log: Log, name: string): Promise<void> {
  await saveAnswers(log, name);
  await savePrompts(log, name);
}

/** Asserts that each job is as it was left, and that it goes on as it would have done then. */
export async function finishesFormat11(log: Log, name: string, isBackup: boolean): Promise<void> {
  await Promise.all([finishesAnswers(log, name, isBackup), finishesPrompts(log, name, isBackup)]);
}
