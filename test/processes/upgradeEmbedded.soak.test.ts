/**
 * The folder of an earlier release's `openLog`, whose program was killed while a job ran, goes on with the current
 * release in several processes. The processes of the last release and the current one also share it during a deploy.
 */

import { readFileSync } from 'node:fs';
import * as assert from 'uvu/assert';
import type { Log } from '../../client/node.ts';
import { floorFormat } from '../../protocol/formats/logFormats.ts';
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
import { finishPausedQueue, leavePausedQueue } from '../support/upgradePausedQueue.ts';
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

test(`from ${lastRelease} in a shared folder under load loses and duplicates nothing`, async (world) => {
  const { dir, parent, open } = world;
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
  await leavePausedQueue(oldLog);
  await oldLog.close();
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
      const next = await start(url);
      await served(owner);
      await owner.kill(signal);
      await served(next);
      assert.ok(isOwner(next));
      owner = next;
    }
  } finally {
    await Promise.all(programs.map((program) => program.kill()));
  }

  const log = await open({ shared: true });
  await finishesLoad(log, programs);
  log.queue<string>('mails').work(({ value, attach }) => attach({ stream: 'sent', values: [value] }));
  await finishesJobs(log);
  const { url, token } = access();
  const oldClient = (await libraryOf(lastRelease)).connect(url, { auth: token });
  await finishPausedQueue(log, oldClient).finally(() => oldClient.close({ timeoutMs: 0 }));
});

test.run();
