/**
 * The folder of an earlier release's `openLog`, whose program was killed while a job ran, goes on with the current
 * release in several processes.
 */

import * as assert from 'uvu/assert';
import { newestFormat } from '../../actors/protocol/formats/logFormats.ts';
import { all, failureOf } from '../client/outcomes.ts';
import { finishesJobs, hasEndedLease, leftJobs, startProgram, todaysPackage } from '../formats/embeddedJobs.ts';
import { embeddedSuite } from '../server/embedded/world.ts';
import { embeddedReleases, unpackEmbedded } from '../support/releases.ts';
import { newestFormatOf } from '../support/upgrade.ts';
import { usesOfFormat9 } from '../support/usesOfFormat9.ts';

const test = embeddedSuite('an upgrade of openLog');

for (const release of embeddedReleases)
  test(`from ${release} keeps each job, and keeps the log format until the command enables the newest`, async (world) => {
    const { dir, parent, open, command } = world;
    const format = async (): Promise<number> => Number(/format (\d+)/i.exec((await command(['status'])).out)?.[1]);
    const oldPackage = unpackEmbedded(release, parent);
    const old: typeof import('../../server/index.ts') = await import(oldPackage.href);
    const killOld = await startProgram(oldPackage, dir, 'leave');
    await killOld();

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
    const kills = await Promise.all([1, 2].map(() => startProgram(todaysPackage, dir, 'share')));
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
    await Promise.all(kills.map((kill) => kill()));
    if (newestFormatOf[release] !== newestFormat)
      assert.match((await failureOf(old.openLog({ dir }))).message, 'written by a newer version');
  });

test.run();
