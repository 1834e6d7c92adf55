import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { LogLines } from '../../../actors/ports.ts';
import { ClientWaits } from '../../../diagnosis/incidents/clientWaits.ts';
import { maxEvents } from '../../../diagnosis/incidents/eventList.ts';
import { headerOf } from '../../../diagnosis/incidents/historyFormat.ts';
import { IncidentHistory, type KeptPast } from '../../../diagnosis/incidents/incidentHistory.ts';
import { historyResponder, pastIn } from '../../../diagnosis/incidents/recalled.ts';
import { aged, type KeptSlice, shownOf } from '../../../diagnosis/incidents/slices.ts';
import { waitsOf } from '../../../diagnosis/incidents/tally.ts';
import { HistoryInFolder } from '../../../server/node/historyFile.ts';
import { aLog } from '../../support/actorWorld.ts';

const Kept = suite('incident history');

const nothing: LogLines = { write: () => {} };
const hourMs = 3_600_000;

const open: HistoryInFolder[] = [];
/** Runs a test in a temporary data directory, in which it can start a node several times. */
async function inFolder(test: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'diary-'));
  try {
    await test(folder);
  } finally {
    for (const file of open.splice(0)) await file.close();
    rmSync(folder, { recursive: true });
  }
}
function aLife(folder: string, clock: { at: number }, release = '0.6.0') {
  const log = aLog();
  const file = new HistoryInFolder({ path: folder }, 8001, log);
  open.push(file);
  const history = new IncidentHistory({ nodeId: 8001, release, file, now: () => clock.at });
  const lines = history.listening(nothing);
  return { log, file, history, says: (event: string, fields = {}) => lines.write('info', event, '', fields) };
}
const all = (history: IncidentHistory, at: number): KeptPast => history.past(0, at);

Kept('survives restarts, and records when the node was down and whether it crashed or stopped', () =>
  inFolder(async (folder) => {
    const clock = { at: 1_000_000 };
    const first = aLife(folder, clock);
    first.says('node_started', { voters: [8001] });
    first.history.waits.writes.begin(performance.now());
    clock.at += 5000;
    first.history.tick();
    await first.file.close();
    clock.at += 60_000; // It was killed.

    const second = aLife(folder, clock, '0.7.0');
    clock.at += 1000;
    assert.equal(all(second.history, clock.at).absences, [{ from: 1_005_000, to: 1_066_000, kind: 'died' }]);
    second.says('node_started', { voters: [8001] });
    clock.at += 5000;
    second.history.stopping();
    second.history.stop();
    await second.file.close();
    clock.at += 2000;

    const third = aLife(folder, clock, '0.7.0');
    third.says('node_started', { voters: [8001] });
    const { absences, slices, events, since } = all(third.history, clock.at);
    assert.equal(absences, [
      { from: 1_005_000, to: 1_066_000, kind: 'died' },
      { from: 1_071_000, to: 1_073_000, kind: 'stopped' },
    ]);
    assert.equal(
      slices.map(({ from, ms, writes }) => [from, ms, writes.waiting]),
      [[1_000_000, 5000, 1]],
    );
    assert.equal(
      events.filter(({ kind }) => kind === 'started').map(({ release }) => release),
      ['0.6.0', '0.7.0', '0.7.0'],
    );
    assert.is(since, 1_000_000);
  }),
);

Kept('skips torn lines, and sets aside a file that is not its own', () =>
  inFolder(async (folder) => {
    const clock = { at: 1_000_000 };
    const path = join(folder, 'diary');
    writeFileSync(path, `${headerOf(8001)}["e",{"at":900000,"kind":"disk_full"}]\n["x"]\n["s",1]\n["e",{"at":9500`);
    const torn = aLife(folder, clock);
    assert.equal(all(torn.history, clock.at).events, [{ at: 900_000, kind: 'disk_full' }]);
    assert.equal(torn.log.lines, []);
    await torn.file.close();

    for (const foreign of [headerOf(8002), '{"diary":2,"node":8001}\n', 'my notes', '']) {
      writeFileSync(path, foreign);
      const { log, history, file } = aLife(folder, clock);
      assert.equal(all(history, clock.at).events, []);
      assert.equal(
        log.lines.map(({ event }) => event),
        ['diary_put_aside'],
      );
      await file.close();
      assert.is(readFileSync(`${path}.aside`, 'utf8'), foreign);
      assert.ok(readFileSync(path, 'utf8').startsWith(headerOf(8001)));
    }
  }),
);

Kept('finds the delays in a file of release 0.7.1, and keeps them as they are', () =>
  inFolder(async (folder) => {
    const clock = { at: 1_000_000 };
    const slices = [900, 901].map((second) => `["s",${second}000,1000,[2,1,1500,[20,1,56,2],[]],[0,0,0,[],[]]]\n`);
    writeFileSync(join(folder, 'diary'), headerOf(8001) + slices.join(''));
    const delay = { calls: 'writes', from: 900_000, to: 902_000, max_ms: 1500, failed: 2, waited: 4 };
    for (const laterMs of [0, 4 * hourMs, hourMs]) {
      clock.at += laterMs;
      const { history, file } = aLife(folder, clock);
      assert.equal(all(history, clock.at).delays, [{ ...delay, waiting: 0, is_usual: false }]);
      await file.close();
    }
  }),
);

Kept('blocks nothing if it cannot be written, and logs that once', async () => {
  const clock = { at: 1_000_000 };
  const { history, file, log, says } = aLife('/dev/null/nowhere', clock);
  says('node_started', { voters: [8001] });
  for (let i = 0; i < 3; i++) {
    clock.at += 20_000;
    history.tick();
    await file.close();
  }
  assert.equal(
    log.lines.map(({ event }) => event),
    ['diary_failed'],
  );
  assert.is(all(history, clock.at).events.length, 2);
});

Kept('is bounded, but never forgets the current leader and voters', () =>
  inFolder(async (folder) => {
    const clock = { at: 1_000_000 };
    const { history, file, says } = aLife(folder, clock);
    says('node_started', { voters: [8001, 8002, 8003] });
    says('leader_elected', { leader: 8003, epoch: 73_539 });
    let biggest = 0;
    for (let i = 0; i < 4 * maxEvents; i++) {
      clock.at += 1000;
      says('election_started', { epoch: 80_000 + i });
      if (i % 100 > 0) continue;
      history.tick();
      if (i % 1000 === 0) {
        await file.close();
        biggest = Math.max(biggest, readFileSync(join(folder, 'diary')).length);
      }
    }
    const kept = all(history, clock.at);
    assert.ok(kept.events.length <= 1100, `${kept.events.length}`);
    assert.ok(kept.since > 1_000_000, 'it says how far it reaches');
    assert.equal(kept.events.find(({ kind }) => kind === 'follows')?.leader, 8003);
    assert.equal(kept.events.find(({ kind }) => kind === 'voters')?.voters, [8001, 8002, 8003]);
    assert.ok(biggest < 2 * 1024 * 1024, `${biggest}`);
  }),
);

Kept('does not mistake a pause of its own process for a slow disk', () =>
  inFolder(async (folder) => {
    const clock = { at: 1_000_000 };
    const { history, says } = aLife(folder, clock);
    says('node_started', { voters: [8001] });
    clock.at += 2000;
    says('disk_slow', { ms: 1990 });
    history.paused(2000);
    history.tick();
    clock.at += 5000;
    says('disk_slow', { ms: 300 });
    clock.at += 1000;
    says('disk_slow', { ms: 400 });
    history.tick();
    assert.equal(
      all(history, clock.at).events.filter(({ kind }) => kind === 'disk_slow'),
      [{ kind: 'disk_slow', ms: 400, at: 1_006_700, until: 1_008_000 }],
    );
  }),
);

// ----------------------------------------------------------------------------------------------------- client latency

Kept('records request latencies, and counts requests that are still waiting', () => {
  const waits = new ClientWaits();
  for (let i = 0; i < 98; i++) {
    waits.begin(i);
    waits.end(i, i + 2, true);
  }
  waits.begin(0);
  waits.end(0, 300, false);
  waits.begin(0);
  waits.begin(0);
  waits.end(0, 500, null); // A client error, which is not counted.
  const tally = waits.take(1500);
  const { done, failed, waiting, p50_ms, p99_ms, max_ms } = waitsOf(tally);
  assert.equal([done, failed, waiting], [98, 1, 1]);
  assert.ok(Math.abs((p50_ms ?? 0) - 2) < 0.3 && Math.abs((p99_ms ?? 0) - 300) < 40, `${p50_ms} ${p99_ms}`);
  assert.ok(Math.abs((max_ms ?? 0) - 1500) <= 25, `${max_ms}`);
  assert.is(waitsOf(waits.take(2500)).waiting, 1, 'it goes on waiting');
  waits.end(0, 15_000, true);
  const last = waitsOf(waits.take(15_100));
  assert.equal([last.done, last.waiting, last.max_ms], [1, 0, 15_000]);
  assert.equal(waitsOf(waits.take(16_000)).max_ms, null);
});

Kept('gets coarser with age without losing any request', () => {
  const tally = { done: 1, failed: 0, maxMs: 3, ended: [20, 1], waiting: [] };
  const none = { done: 0, failed: 0, maxMs: 0, ended: [], waiting: [] };
  const day = Array.from(
    { length: 24 * 3600 },
    (_, i): KeptSlice => ({ from: i * 1000, ms: 1000, writes: tally, reads: none }),
  );
  const now = 24 * hourMs;
  const kept = aged(day, now);
  assert.ok(kept.length < 21 * 60 + 6 * 180 + 605, `${kept.length}`);
  const countIn = (slices: readonly { readonly writes: { readonly done: number } }[]): number =>
    slices.reduce((sum, { writes }) => sum + writes.done, 0);
  assert.is(countIn(kept), day.length);
  assert.is(kept.at(-1)?.ms, 1000);
  assert.is(kept[0]?.ms, 60_000);
  const shown = shownOf(kept, 0, now);
  assert.ok(shown.length <= 600, `${shown.length}`);
  assert.is(countIn(shown), day.length);
});

Kept('tells a peer of a pause, even if it reads the request before it has noticed the pause', async () => {
  const history = new IncidentHistory({ nodeId: 8001, release: '0.6.0', file: null });
  history.listening(nothing).write('info', 'node_started', '');
  setTimeout(() => history.paused(4000));
  const bytes = await new Promise<Buffer>((done) => historyResponder(history).recall('[10000,0]', done));
  const { absences } = await pastIn({ peer: 8001, kind: 'answered', bytes, aheadMs: 0, withinMs: 0 });
  assert.equal(
    absences.map(({ kind, from, to }) => [kind, to - from]),
    [['paused', 4000]],
  );
});

for (const [name, offMs] of [
  ['ahead', 365 * 24 * hourMs],
  ['behind', -365 * 24 * hourMs],
] as const)
  Kept(`is right, and stored so, after a start with a clock that is a year ${name}`, () =>
    inFolder(async (folder) => {
      const begunAt = 1_800_000_000_000;
      const clock = { at: begunAt };
      const first = aLife(folder, clock);
      first.says('node_started');
      first.says('peer_connected', { peer: 8002 });
      first.history.tick();
      await first.file.close();
      clock.at += 5000;

      let isAgreed = false;
      const file = new HistoryInFolder({ path: folder }, 8001, nothing);
      open.push(file);
      const history = new IncidentHistory({
        nodeId: 8001,
        release: '0.6.0',
        file,
        now: () => clock.at + (isAgreed ? 0 : offMs),
        isTimeAgreed: () => isAgreed,
        monotonicNow: () => clock.at - begunAt,
      });
      const lines = history.listening(nothing);
      lines.write('info', 'node_started', '');
      history.waits.writes.begin(clock.at - begunAt);
      clock.at += 1000;
      history.tick();
      lines.write('info', 'peer_connected', '', { peer: 8002 });
      isAgreed = true;
      clock.at += 1000;
      history.tick();
      await file.close();

      for (const { since, events, absences, slices } of [history, aLife(folder, clock).history].map((one) =>
        one.past(begunAt, clock.at),
      )) {
        assert.is(since, begunAt);
        assert.equal(
          events.filter(({ kind }) => kind !== 'voters').map(({ kind, at }) => `${kind} ${at - begunAt}`),
          ['started 0', 'link_up 0', 'started 5000', 'link_up 6000'],
        );
        assert.equal(absences, [{ from: begunAt, to: begunAt + 5000, kind: 'died' }]);
        assert.equal(
          slices.map(({ from, ms }) => `${from - begunAt} ${ms}`),
          ['5000 1000', '6000 1000'],
        );
      }
    }),
  );

Kept('moves its records when the time is set back, and again when that is undone', () => {
  const clock = { at: 1_800_000_000_000, offMs: 0 };
  const now = (): number => clock.at + clock.offMs;
  const history = new IncidentHistory({
    nodeId: 8001,
    release: '0.6.0',
    file: null,
    now,
    monotonicNow: () => clock.at,
  });
  const lines = history.listening(nothing);
  const ages = [0, -365 * 24 * hourMs, 0].map((offMs, epoch) => {
    clock.offMs = offMs;
    clock.at += 1000;
    lines.write('info', 'election_started', '', { epoch });
    return all(history, now()).events.map(({ at }) => now() - at);
  });
  assert.equal(ages, [[0], [1000, 0], [2000, 1000, 0]]);
});

Kept.run();
