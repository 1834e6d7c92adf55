/**
 * The folder of an earlier release's `openLog`, whose program was killed while a job ran, goes on with the current
 * release in several processes. The processes of the last release and the current one also share it during a deploy.
 */

import { readFileSync } from 'node:fs';
import * as assert from 'uvu/assert';
import type { Log } from '../../client/node.ts';
import * as xstate from '../../client/xstate.ts';
import { floorFormat, newestFormat } from '../../protocol/formats/logFormats.ts';
import { accessFileIn } from '../../server/embedded/access.ts';
import { lastRelease, libraryOf, refusedRelease, unpackEmbedded } from '../../tools/harness/releases.ts';
import { all, failureOf } from '../client/outcomes.ts';
import {
  finishesJobs,
  hasEndedLease,
  leftJobs,
  type Program,
  startProgram,
  todaysPackage,
} from '../formats/embeddedJobs.ts';
import { embeddedSuite } from '../server/embedded/world.ts';
import { folderMib, leaveGarbage, shrinks } from '../support/upgradeGarbage.ts';
import { checkoutMachine } from '../support/upgradeMachines.ts';
import { finishPausedQueue, leavePausedQueue } from '../support/upgradePausedQueue.ts';
import { StepBacklog } from '../support/upgradeSteps.ts';
import { untilTrue } from '../support/waiting.ts';

const test = embeddedSuite('an upgrade of openLog');

/** This is less than lies between two checkpoints, so the old release writes none. */
const garbageMib = 48;

test(`from ${refusedRelease} keeps each job, raises the log format, and frees the old log`, async (world) => {
  const { dir, parent, open, command } = world;
  const oldPackage = unpackEmbedded(refusedRelease, parent);
  const old: typeof import('../../server/index.ts') = await import(oldPackage.href);
  const oldLog = await old.openLog({ dir });
  await leaveGarbage(oldLog, garbageMib);
  await oldLog.close();
  await (await startProgram(oldPackage, dir, 'leave')).kill();
  assert.ok(folderMib(dir) > garbageMib);

  const owner = await open({ shared: true });
  await hasEndedLease(owner);
  const jobs = await all(owner.queue<string>('mails').jobs());
  assert.equal(Object.fromEntries(jobs.map(({ value, status }) => [value, status.state])), {
    ...leftJobs,
    running: 'waiting',
    scheduled: 'waiting',
  });
  assert.not.ok((await owner.queue('mails').add('again', { unique: 'index' })).isNew);
  assert.match((await command(['status'])).out, new RegExp(`format ${floorFormat}`, 'i'));
  await shrinks(dir, garbageMib);

  // Two other processes run the jobs, and one of them takes over.
  const programs = await Promise.all([1, 2].map(() => startProgram(todaysPackage, dir, 'share')));
  await owner.close();
  const log = await open({ shared: true });
  const queue = log.queue<string, string>('mails');
  assert.is(await queue.job('running').result(), 'running');
  await finishesJobs(log);
  assert.is(await (await queue.add('new')).result(), 'new');
  await log.close();
  await Promise.all(programs.map((program) => program.kill()));
  assert.match((await failureOf(old.openLog({ dir }))).message, 'written by a newer version');
});

const printed = ({ lines }: Program, word: string): string[] =>
  lines.filter((line) => line.startsWith(`${word} `)).map((line) => line.slice(word.length + 1));

/** Waits until each of these programs has added and run some more jobs. */
async function served(...programs: readonly Program[]): Promise<void> {
  for (const program of programs)
    for (const word of ['added', 'ran']) {
      const goal = printed(program, word).length + 25;
      await untilTrue(`${goal} times "${word}" from pid ${program.pid}`, () => {
        assert.equal(printed(program, 'failed'), []);
        return printed(program, word).length >= goal;
      });
    }
}

/** Finishes the jobs that the programs have left. Asserts that each has succeeded once, and that each sequence has kept its order. */
async function finishesLoad(log: Log, programs: readonly Program[]): Promise<void> {
  const orders = log.queue<string>('orders');
  orders.work(({ value, attach }) => attach({ stream: 'shipped', values: [value] }));
  const isDone = async (): Promise<boolean> =>
    Object.entries(await orders.counts()).every(([state, count]) => state === 'done' || count === 0);
  await untilTrue('the orders to finish', isDone);
  const shipped = (await all(log.stream<string>('shipped').read())).map(({ value }) => value);
  const places = new Map(shipped.map((value, i) => [value, i]));
  assert.is(places.size, shipped.length, 'a job has succeeded twice');
  assert.is((await orders.counts()).done, shipped.length);
  for (const value of programs.flatMap((program) => printed(program, 'added')))
    assert.ok(places.has(value), `${value} is lost`);
  for (const [value, place] of places)
    assert.ok((places.get(value.replace('second', 'first')) as number) <= place, `${value} has overtaken`);
}

/** The keys of the tasks that have run, by instance and task. */
type TaskKeys = Map<string, Set<string>>;

/** If `isStuck`, the task `charge` never ends. */
function workOnCheckouts(library: typeof xstate, log: Log, keys: TaskKeys, isStuck: boolean) {
  const machine = checkoutMachine(async (task, id, args) => {
    keys.getOrInsert(`${id} ${task}`, new Set()).add(library.taskOf(args).key);
    return isStuck && task === 'charge' ? new Promise(() => {}) : task;
  });
  const checkouts = library.workflows(log, 'checkouts', machine, { version: 'v1' });
  checkouts.work();
  return checkouts;
}

/** Leaves one instance that waits for an event, and one in the middle of a task. */
async function leaveCheckouts(library: typeof xstate, log: Log): Promise<TaskKeys> {
  const keys: TaskKeys = new Map();
  const checkouts = workOnCheckouts(library, log, keys, true);
  for (const id of ['idle', 'busy']) await checkouts.start(id, id);
  await checkouts.send('busy', { type: 'pay' });
  await untilTrue('the task to begin', () => keys.has('busy charge'));
  return keys;
}

async function finishesCheckouts(log: Log, keys: TaskKeys): Promise<void> {
  const checkouts = workOnCheckouts(xstate, log, keys, false);
  await checkouts.send('idle', { type: 'pay' });
  for (const id of ['idle', 'busy'])
    assert.equal(await checkouts.result(id, { timeoutMs: 90_000 }), ['reserve', 'wait', 'charge']);
  for (const [task, { size }] of keys) assert.is(size, 1, `${task} must keep its key`);
}

test(`from ${lastRelease} in a shared folder under load loses and duplicates nothing`, async (world) => {
  const { dir, parent, open, command } = world;
  const access = (): { host: string; url: string; token: string } =>
    JSON.parse(readFileSync(accessFileIn(dir), 'utf8'));
  const isOwner = ({ pid }: Program): boolean => Number.parseInt(access().host, 10) === pid;
  const oldPackage = unpackEmbedded(lastRelease, parent);
  const old: typeof import('../../server/index.ts') = await import(oldPackage.href);
  const programs: Program[] = [];
  const start = async (url: URL): Promise<Program> => {
    const program = await startProgram(url, dir, 'load');
    programs.push(program);
    await served(program);
    return program;
  };

  const oldLog = await old.openLog({ dir });
  const oldLibrary = await libraryOf(lastRelease);
  const steps = new StepBacklog(oldLibrary);
  await leavePausedQueue(oldLog);
  await steps.create(oldLog);
  const taskKeys = await leaveCheckouts(oldLibrary, oldLog);
  await oldLog.close({ timeoutMs: 0 });
  await (await startProgram(oldPackage, dir, 'leave')).kill();

  try {
    // The folder passes from the old release to the new one, back, and forward again.
    let owner = await start(oldPackage);
    const deploy = [
      [todaysPackage, 'SIGTERM'],
      [oldPackage, 'SIGKILL'],
      [todaysPackage, 'SIGKILL'],
    ] as const;
    for (const [url, signal] of deploy) {
      // The current library cannot add jobs through an old owner, so only the way back has both releases at once.
      if (url === todaysPackage) await owner.kill(signal);
      const next = await start(url);
      if (url === oldPackage) {
        await served(owner);
        await owner.kill(signal);
      }
      await served(next);
      assert.ok(isOwner(next));
      owner = next;
    }

    // The format changes under load, and the next owner recovers from a crash in it.
    const next = await start(todaysPackage);
    assert.match((await command(['status'])).out, new RegExp(`format ${floorFormat}`, 'i'));
    const { code, out, err } = await command(['upgrade', '--yes', '--json']);
    assert.is(code, 0, err);
    assert.equal(JSON.parse(out), { format: newestFormat });
    await served(owner, next);
    await owner.kill();
    await served(next);
  } finally {
    await Promise.all(programs.map((program) => program.kill()));
  }

  assert.match((await failureOf(old.openLog({ dir }))).message, 'written by a newer version');
  const log = await open({ shared: true });
  await finishesLoad(log, programs);
  await steps.finish(log, { hasLostWorker: true });
  await finishesCheckouts(log, taskKeys);
  log.queue<string>('mails').work(({ value, attach }) => attach({ stream: 'sent', values: [value] }));
  await finishesJobs(log);
  const { url, token } = access();
  const oldClient = oldLibrary.connect(url, { auth: token });
  await finishPausedQueue(log, oldClient).finally(() => oldClient.close({ timeoutMs: 0 }));
});

test.run();
