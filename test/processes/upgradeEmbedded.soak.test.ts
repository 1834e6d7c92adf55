/**
 * The folder of an earlier release's `openLog`, whose program was killed while a job ran, goes on with the current
 * release in several processes. From 0.12.0 on, the processes of both releases also share it during a deploy.
 */

import { readFileSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { newestFormat } from '../../actors/protocol/formats/logFormats.ts';
import type { Log } from '../../client/node.ts';
import { accessFileIn } from '../../server/embedded/access.ts';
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
import { embeddedReleases, libraryOf, unpackEmbedded } from '../support/releases.ts';
import { newestFormatOf } from '../support/upgrade.ts';
import { folderMib, leaveGarbage, shrinks } from '../support/upgradeGarbage.ts';
import { finishPausedQueue, leavePausedQueue } from '../support/upgradePausedQueue.ts';
import { usesOfFormat9 } from '../support/usesOfFormat9.ts';
import { untilTrue } from '../support/waiting.ts';

const test = embeddedSuite('an upgrade of openLog');

for (const release of embeddedReleases)
  test(`from ${release} keeps each job, and keeps the log format until the command enables the newest`, async (world) => {
    const { dir, parent, open, command } = world;
    const format = async (): Promise<number> => Number(/format (\d+)/i.exec((await command(['status'])).out)?.[1]);
    const oldPackage = unpackEmbedded(release, parent);
    const old: typeof import('../../server/index.ts') = await import(oldPackage.href);
    await (await startProgram(oldPackage, dir, 'leave')).kill();

    const first = await open({ shared: true });
    await hasEndedLease(first);
    const jobs = await all(first.queue<string>('mails').jobs());
    assert.equal(Object.fromEntries(jobs.map(({ value, status }) => [value, status.state])), {
      ...leftJobs,
      running: 'waiting',
      scheduled: 'waiting',
    });
    assert.not.ok((await first.queue('mails').add('again', { unique: 'index' })).isNew);
    assert.is(await format(), newestFormatOf[release]);

    // The way back is still open.
    const counts = await first.queue('mails').counts();
    await first.close();
    const back = await old.openLog({ dir });
    assert.equal(
      await back
        .queue('mails')
        .counts()
        .finally(() => back.close()),
      counts,
    );

    // Two other processes run the jobs, and one of them takes over.
    const owner = await open({ shared: true });
    const programs = await Promise.all([1, 2].map(() => startProgram(todaysPackage, dir, 'share')));
    await owner.close();
    const log = await open({ shared: true });
    const queue = log.queue<string, string>('mails');
    assert.is(await queue.job('running').result(), 'running');

    const { code, err } = await command(['upgrade', '--yes']);
    assert.is(code, 0, err);
    assert.is(await format(), newestFormat);
    await finishesJobs(log);
    assert.is(await (await queue.add('new')).result(), 'new');
    assert.ok(usesOfFormat9(dir).has('addSlots'));
    await log.close();
    await Promise.all(programs.map((program) => program.kill()));
    if (newestFormatOf[release] !== newestFormat)
      assert.match((await failureOf(old.openLog({ dir }))).message, 'written by a newer version');
  });

/** This is less than lies between two checkpoints, so the old release writes none. */
const garbageMib = 48;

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

for (const release of embeddedReleases.filter((each) => each !== '0.11.0'))
  test(`from ${release} in a shared folder under load loses and duplicates nothing, and frees the old log`, async (world) => {
    const { dir, parent, open, command } = world;
    const access = (): { host: string; url: string; token: string } =>
      JSON.parse(readFileSync(accessFileIn(dir), 'utf8'));
    const isOwner = ({ pid }: Program): boolean => Number.parseInt(access().host, 10) === pid;
    const oldPackage = unpackEmbedded(release, parent);
    const old: typeof import('../../server/index.ts') = await import(oldPackage.href);
    const isUpgraded = newestFormatOf[release] !== newestFormat;
    const programs: Program[] = [];
    const start = async (url: URL): Promise<Program> => {
      const program = await startProgram(url, dir, 'load');
      programs.push(program);
      await served(program);
      return program;
    };

    const oldLog = await old.openLog({ dir });
    await leaveGarbage(oldLog, garbageMib);
    await leavePausedQueue(oldLog);
    await oldLog.close();
    await (await startProgram(oldPackage, dir, 'leave')).kill();
    assert.ok(usesOfFormat9(dir).has('addSlots'));

    try {
      // The folder passes from the old release to the new one, back, and forward again.
      let owner = await start(oldPackage);
      const deploy = [
        [todaysPackage, 'SIGTERM'],
        [oldPackage, 'SIGKILL'],
        [todaysPackage, 'SIGKILL'],
      ] as const;
      for (const [i, [url, signal]] of deploy.entries()) {
        const next = await start(url);
        await served(owner);
        if (i === 0 && isUpgraded) {
          const { out, err } = await command(['upgrade', '--yes']);
          assert.match(out, `already has format ${newestFormatOf[release]}`);
          assert.match(err, 'restart every program that has the folder open');
        }
        await owner.kill(signal);
        await served(next);
        assert.ok(isOwner(next));
        owner = next;
      }

      // An old process works on in the new format, for as long as it need not take over.
      const straggler = await start(oldPackage);
      assert.ok(!isUpgraded || folderMib(dir) > garbageMib, 'compacted too early');
      const { code, err } = await command(['upgrade', '--yes']);
      assert.is(code, 0, err);
      await served(owner, straggler);
      await owner.kill('SIGTERM');
      if (isUpgraded) {
        await untilTrue('the old process to fail', () => printed(straggler, 'failed').length > 0);
        assert.match(printed(straggler, 'failed').join(), 'written by a newer version');
      }
      await start(todaysPackage);
    } finally {
      await Promise.all(programs.map((program) => program.kill()));
    }

    const compacting = await open({ shared: true });
    await shrinks(dir, garbageMib);
    await compacting.close();

    const log = await open({ shared: true });
    await finishesLoad(log, programs);
    log.queue<string>('mails').work(({ value, attach }) => attach({ stream: 'sent', values: [value] }));
    await finishesJobs(log);
    const { url, token } = access();
    const oldClient = (await libraryOf(release)).connect(url, { auth: token });
    await finishPausedQueue(log, oldClient).finally(() => oldClient.close({ timeoutMs: 0 }));
  });

test.run();
