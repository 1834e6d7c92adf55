import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { agreeOnTime } from '../../../protocol/election/agreedTime.ts';
import { paceOf, reportedWriteMs } from '../../../protocol/election/diskPace.ts';
import { cooldownMsAfter, fit, fitnessOf, type Signs, symptomIn } from '../../../protocol/election/fitness.ts';
import { Lapses } from '../../../protocol/election/lapses.ts';
import { RecentWrites } from '../../../protocol/election/recent.ts';

const Fitness = suite('fitness and the agreed time');

const hour = 3_600_000;
const stableMs = 2000;

/** The earliest and the latest time, from the clocks of some of the voters. */
function agreed(voters: number, origins: readonly number[], remembered: number | null = null): number[] {
  const clocks = origins.map((origin, i) => ({ id: i + 1, origin, roundTripMs: 0 }));
  const decides = (is: (id: number) => boolean): boolean => clocks.filter(({ id }) => is(id)).length > voters / 2;
  const { earliest, latest } = agreeOnTime(clocks, decides, remembered);
  return [earliest, latest];
}

Fitness('a minority of wrong clocks does not move the time, and a majority does (R101)', () => {
  assert.equal(agreed(3, [hour, 0, 0]), [0, 0]);
  assert.equal(agreed(5, [-hour, -hour, 0, 0, 0]), [0, 0]);
  assert.equal(agreed(7, [hour, hour, hour, 0, 0, 0, 0]), [0, 0]);
  assert.equal(agreed(3, [-hour, 7, hour]), [7, 7]);
  assert.equal(agreed(3, [0, hour, hour], 0), [hour, hour]);
});

Fitness('the last agreed time breaks a tie, and otherwise both clocks bound the time (R101)', () => {
  assert.equal(agreed(3, [hour, 300], 0), [300, 300]);
  assert.equal(agreed(3, [hour, -hour], 0), [0, 0]);
  assert.equal(agreed(3, [hour], 0), [0, 0]);
  assert.equal(agreed(3, [hour, 0]), [0, hour]);
  assert.equal(agreed(3, [hour, 2 * hour], 0), [hour, 2 * hour]);
});

Fitness('the last agreed time breaks no tie if a peer goes by another time, or by none (R101)', () => {
  const against = (believed: number | null): number[] => {
    const own = { id: 1, origin: 0, roundTripMs: 0 };
    const { earliest, latest } = agreeOnTime(
      [own, { ...own, id: 2, origin: hour, believed }],
      (is) => is(1) && is(2),
      0,
    );
    return [earliest, latest];
  };
  assert.equal(against(300), [0, 0]);
  assert.equal(against(hour), [0, hour]);
  assert.equal(against(null), [0, hour]);
});

const idle = { medianMs: null, lastMs: 0, waitingMs: 0 };
const causeIn = (signs: Partial<Signs>) =>
  symptomIn({ ...idle, clock: null, readingMs: 0, othersWriteMs: [], paceMs: 0, ...signs }, null)?.cause ?? 'none';

Fitness("a disk is slow if it takes over 100 ms, and over five times as long as the others' (R100)", () => {
  assert.is(causeIn({ medianMs: 101, othersWriteMs: [1, 2] }), 'slowDisk');
  assert.is(causeIn({ medianMs: 99, othersWriteMs: [1, 2] }), 'none');
  assert.is(causeIn({ medianMs: 700, othersWriteMs: [1, 150] }), 'none');
  assert.is(causeIn({ medianMs: 700, othersWriteMs: [1, 1, 1, 700] }), 'slowDisk');
  assert.is(causeIn({ medianMs: 700 }), 'none');
});

Fitness('a disk hangs after 2 s, unless it has finished writes at the slow pace of a majority (R100, R110)', () => {
  assert.is(causeIn({ waitingMs: 2001 }), 'hungDisk');
  assert.is(causeIn({ readingMs: 2001 }), 'hungDisk');
  assert.is(causeIn({ waitingMs: 2001, lastMs: 1500, paceMs: 1500 }), 'none');
  assert.is(causeIn({ waitingMs: 7501, lastMs: 1500, paceMs: 1500 }), 'hungDisk');
  assert.is(causeIn({ waitingMs: 2001, lastMs: 1500 }), 'hungDisk');
  assert.is(causeIn({ waitingMs: 2001, lastMs: 1, paceMs: 2000 }), 'hungDisk');
});

Fitness('the pace is that of the quickest majority, and a slow write counts before it has finished (R110)', () => {
  const paceAmong = (...times: number[]): number => {
    const disks = times.map((writeMs, i) => ({ id: i + 1, writeMs }));
    return paceOf(disks, (is) => [1, 2, 3].filter(is).length >= 2);
  };
  assert.equal([paceAmong(1, 900, 2), paceAmong(1, 900, 700), paceAmong(1, 900), paceAmong(900)], [0, 700, 900, 0]);
  assert.is(paceAmong(45_000, 45_000), 5000);
  const reported = [150, 900, 45_000].map((waitingMs) => reportedWriteMs({ medianMs: 1, lastMs: 1, waitingMs }));
  assert.equal([reportedWriteMs(idle), ...reported], [null, 1, 900, 2000]);
});

Fitness('a few slow writes in a row make no median, and the samples expire (R100)', () => {
  const writes = new RecentWrites();
  for (let at = 0; at < 1500; at += 200) writes.add(200, at);
  assert.is(writes.medianMs(1500), null);
  writes.add(200, 2500);
  assert.is(writes.medianMs(2500), 200);
  assert.is(writes.medianMs(20_000), 200);
  assert.is(writes.medianMs(33_000), null);
});

Fitness('writes that take longer than that expiry still make a median (R110)', () => {
  const writes = new RecentWrites();
  for (let count = 1; count <= 5; count++) {
    writes.add(40_000, count * 40_000);
    assert.is(writes.medianMs(count * 40_000), count < 5 ? null : 40_000);
  }
});

Fitness('one failure costs no rest, and each further one doubles it, up to an hour (R100)', () => {
  const rests = [1, 2, 3, 9, 2000].map((count) => cooldownMsAfter(count, stableMs));
  assert.equal(rests, [0, 30_000, 60_000, hour, hour]);
  const after = (agoMs: number) => fitnessOf(null, { count: 3, cause: 'unsteady', agoMs }, stableMs);
  assert.equal([after(29_000).state, after(31_000).state, after(60_000)], ['sick', 'recovering', fit]);
});

Fitness('a restarted node learns of its failures from its peers, and all forget them in the end (R100)', () => {
  const [peer, restarted] = [new Lapses(stableMs), new Lapses(stableMs)];
  for (const at of [0, 500, 20_000]) peer.noteFailure(3, at);
  restarted.merge(peer.all(21_000), 0);
  assert.equal(restarted.of(3, 0), { count: 2, cause: 'unsteady', agoMs: 1000 });
  // Each ping is on its way for 200 ms.
  for (let ms = 0; ms < 700_000; ms += 100) {
    peer.merge(restarted.all(ms), 21_200 + ms);
    restarted.merge(peer.all(21_000 + ms), ms + 200);
  }
  assert.equal([peer.all(721_000), restarted.all(700_000)], [[], []]);
});

Fitness.run();
