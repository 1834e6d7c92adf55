/** Tests read guarantees: read-your-writes with a Lamport token, linearizable reads, and causal order (PROTOCOL §6, §8). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ReadPoint, RequestError } from '../../actors/facade.ts';
import { defaultTiming } from '../../protocol/election/timing.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { type RecordedWrite, Scenario } from '../support/scenario.ts';
import { calm, codeOf, doneOf, restart, three } from '../support/scenes.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { seeds, slow } from '../support/seeds.ts';
import type { SimulatedCluster } from '../support/simulatedCluster.ts';

const Clients = suite('clients that read');

Clients('read their own writes at every node with a token, or get an error after the timeout (§8)', () => {
  const scenario = Scenario.up({ timing: calm });
  const { cluster } = scenario;
  for (let i = 0; i < 20; i++) {
    const wrote = doneOf(scenario.written(((i * 2) % 3) + 1));
    for (const at of three) {
      const point = scenario.read(at, { lamportTime: wrote.firstLamport });
      assert.ok(point.kind === 'ready' && point.lastId >= wrote.firstId, `node ${at} does not show ${wrote.firstId}`);
      assert.ok(point.lastLamport >= wrote.firstLamport);
    }
  }
  cluster.network.isolate(1);
  const wrote = doneOf(scenario.written(2));
  const since = scenario.now;
  const late = scenario.read(1, { lamportTime: wrote.firstLamport, timeoutMs: 700 });
  assert.is(codeOf(late), 'LOG_NOT_CAUGHT_UP');
  assert.ok(scenario.now - since > 699 && scenario.now - since < 800, `after ${scenario.now - since} ms`);
  const early = scenario.written(1, { lamportTime: wrote.firstLamport, timeoutMs: 700 });
  assert.is(codeOf(early), 'LOG_NOT_CAUGHT_UP');
  assert.is(early.kind === 'trouble' && early.outcome, 'not_done');
  // Without a token, the node serves what it has.
  assert.is(scenario.read(1).kind, 'ready');
  const waiting = { answer: null as ReadPoint | RequestError | null };
  cluster.readPoint(1, { lamportTime: wrote.firstLamport }, (answer) => Object.assign(waiting, { answer }));
  scenario.run(200);
  cluster.network.heal();
  cluster.runUntil(() => waiting.answer !== null);
  assert.is(codeOf(waiting.answer), 'ready');
});

Clients('cannot move the clock with a token: a future one waits, an absurd one is refused (§8, §9)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  const before = cluster.node(1).facade.status().lamportTime;
  for (const at of three) {
    assert.is(codeOf(scenario.read(at, { lamportTime: Number.MAX_SAFE_INTEGER })), 'LAMPORT_TIME_ABSURD');
    assert.is(codeOf(scenario.written(at, { lamportTime: 2 ** 52 })), 'LAMPORT_TIME_ABSURD');
    assert.is(codeOf(scenario.read(at, { lamportTime: 2 ** 31, timeoutMs: 100 })), 'LOG_NOT_CAUGHT_UP');
    assert.is(codeOf(scenario.written(at, { lamportTime: 2 ** 31, timeoutMs: 100 })), 'LOG_NOT_CAUGHT_UP');
  }
  const wrote = doneOf(scenario.written(1));
  assert.ok(wrote.firstLamport < before + 10_000, `Lamport time ${before} became ${wrote.firstLamport}`);
});

/**
 * Clients that continuously make linearizable reads at all nodes. Each response is compared with the writes that had been
 * acknowledged to any client before the read started.
 */
class Readers {
  readonly scenario: Scenario;
  answered = 0;
  refused = 0;
  readonly stale: string[] = [];
  #isOver = false;

  constructor(scenario: Scenario, random: SeededRandom, everyMs: number) {
    this.scenario = scenario;
    const next = (): void => {
      if (this.#isOver) return;
      this.#read(random.pick(scenario.cluster.voters), random.pick([100, 400, 2000]));
      scenario.cluster.clock.setTimeout(next, everyMs * 2 * random.next());
    };
    next();
  }
  #read(at: NodeId, timeoutMs: number): void {
    const { scenario } = this;
    const { cluster } = scenario;
    if (!cluster.isUp(at) || !cluster.node(at).facade.status().serving) return;
    const acknowledged = scenario.told.reduce(
      (highest, { answer }) => (answer?.kind === 'done' ? Math.max(highest, answer.firstId) : highest),
      0,
    );
    const askedAt = scenario.now;
    cluster.readPoint(at, { linearizable: true, timeoutMs }, (answer) => {
      if (answer.kind === 'trouble') this.refused++;
      else this.answered++;
      if (answer.kind === 'ready' && answer.lastId < acknowledged)
        this.stale.push(`node ${at}, asked at ${askedAt.toFixed(1)}: ${answer.lastId} after ${acknowledged}`);
    });
  }
  stop(): void {
    this.#isOver = true;
  }
}

slow(Clients)('never get a stale linearizable read, despite pauses, partitions, crashes and delays (§6)', () => {
  let answered = 0;
  let refused = 0;
  const played = seeds(8);
  for (const seed of played) {
    const random = new SeededRandom(`reads ${seed}`);
    const scenario = Scenario.up({ seed, timing: { ...defaultTiming, stableMs: 300 }, jitterMs: 1 });
    const { cluster } = scenario;
    scenario.writeAlways(7, { timeoutMs: 1000 });
    const readers = new Readers(scenario, random.fork('readers'), 3);
    for (let i = 0; i < 14; i++) {
      scenario.run(random.between(30, 300));
      const leader = cluster.leader ?? 3;
      const what = random.int(7);
      if (what === 0) cluster.pause(leader);
      else if (what === 1) cluster.network.isolate(leader);
      else if (what === 2) {
        // Delay the followers' responses, so that they may arrive after another leader has been elected.
        for (const id of three) if (id !== leader) cluster.network.strand(id, leader, random.between(100, 900));
      } else if (what === 3 && cluster.isUp(leader)) cluster.crash(leader);
      else if (what === 4) cluster.network.cut(leader, random.pick(three), { oneWay: true });
      else {
        cluster.network.heal();
        for (const id of three) {
          cluster.resume(id);
          if (!cluster.isUp(id)) cluster.start(id);
        }
      }
    }
    readers.stop();
    assert.equal(readers.stale, [], scenario.withLogLines(`seed ${seed}`));
    answered += readers.answered;
    refused += readers.refused;
    scenario.stopWriting();
    restart(scenario);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
  assert.ok(answered > 180 * played.length, `${answered} reads were answered, ${refused} refused`);
  assert.ok(refused > 2 * played.length, `${refused} reads were refused: nothing was broken enough`);
});

Clients('get no linearizable answer from a leader that was paused or cut off while others wrote (§6, R16)', () => {
  for (const how of ['paused', 'cut off', 'unheard'] as const)
    for (const seed of seeds(3)) {
      const scenario = Scenario.up({ seed, timing: calm });
      const { cluster } = scenario;
      scenario.written(1);
      if (how === 'paused') cluster.pause(3);
      else if (how === 'cut off') cluster.network.isolate(3);
      else for (const id of [1, 2]) cluster.network.cut(3, id, { oneWay: true });
      const answers: (ReadPoint | RequestError)[] = [];
      const ask = (): void =>
        cluster.readPoint(3, { linearizable: true, timeoutMs: 3000 }, (answer) => void answers.push(answer));
      ask();
      assert.is(cluster.settleLeader(2), 2, scenario.withLogLines(how));
      const newest = doneOf(scenario.written(1)).firstId;
      ask();
      scenario.run(100);
      if (how === 'paused') {
        cluster.resume(3);
        ask();
      }
      scenario.run(4000);
      for (const answer of answers)
        assert.ok(
          answer.kind === 'trouble' || answer.lastId >= newest,
          scenario.withLogLines(`${how}: ${JSON.stringify(answer)}`),
        );
      assert.is(answers.length, how === 'paused' ? 3 : 2);
    }
});

Clients('get a complete linearizable read after a failover, as soon as the barrier is committed (R6, §6)', () => {
  for (const seed of seeds(4)) {
    const scenario = Scenario.up({ seed, timing: calm });
    const { cluster } = scenario;
    for (let i = 0; i < 10; i++) scenario.write(1);
    scenario.run(50);
    cluster.kill(3);
    const newest = scenario.done().length;
    for (const at of [1, 2]) {
      const point = scenario.read(at, { linearizable: true, timeoutMs: 3000 });
      assert.ok(
        point.kind === 'ready' && point.lastId >= newest,
        scenario.withLogLines(`node ${at}: ${codeOf(point)}`),
      );
    }
    cluster.kill(2);
    assert.is(codeOf(scenario.read(1, { linearizable: true, timeoutMs: 800 })), 'NO_LEADER');
  }
});

/** Returns the `seen` field of each message, as stored in the log. */
function seenOf(
  cluster: SimulatedCluster,
  id: NodeId,
): readonly { id: number; seen: number; origin: NodeId; n: number }[] {
  const found: { id: number; seen: number; origin: NodeId; n: number }[] = [];
  const { root } = cluster.node(id);
  let batches: readonly Batch[] = [];
  root.system.get('pipeline').send({
    type: 'messages.read',
    afterId: 0,
    maxBytes: 1e9,
    reply: (read: readonly Batch[]) => {
      batches = read;
    },
  });
  cluster.run(100);
  for (const batch of batches)
    for (const { write, firstId } of batch.writes())
      for (const i of write.contents.keys())
        found.push({ id: firstId + i, seen: write.seen, origin: write.tag.origin, n: write.tag.n });
  return found;
}

Clients('find that `seen` covers everything the writer had read, but never the message itself (§8)', () => {
  for (const seed of seeds(4)) {
    const random = new SeededRandom(`seen ${seed}`);
    const scenario = Scenario.up({ seed, timing: { ...defaultTiming, stableMs: 300 } });
    const { cluster } = scenario;
    const known: { readonly told: RecordedWrite; readonly read: number }[] = [];
    for (let i = 0; i < 150; i++) {
      const at = random.pick(three);
      if (cluster.isUp(at) && cluster.node(at).facade.status().serving) {
        const point = cluster.node(at).facade.status().lastId;
        known.push({ told: scenario.write(at, {}, 1 + random.int(3)), read: point });
        // A client passes the token of the latest acknowledged write along with a write at a random node.
        const { firstLamport, firstId } = latest(scenario);
        const other = random.pick(three);
        if (firstId && cluster.isUp(other) && cluster.node(other).facade.status().serving)
          known.push({ told: scenario.write(other, { lamportTime: firstLamport }), read: firstId });
      }
      scenario.run(random.between(0, 15));
      if (i === 60) cluster.crash(3);
      if (i === 90) cluster.start(3);
    }
    scenario.run(12_000);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
    const log = seenOf(cluster, 1);
    const byId = new Map(log.map((message) => [message.id, message]));
    assert.ok(log.length > 200);
    for (const { id, seen } of log) assert.ok(seen < id, `message ${id} has seen ${seen}`);
    for (const { told, read } of known) {
      if (told.answer?.kind !== 'done') continue;
      const message = byId.get(told.answer.firstId);
      assert.ok(
        message && message.seen >= read,
        `message ${message?.id} has seen ${message?.seen}, its writer ${read}`,
      );
      assert.is(message?.seen, told.answer.seen, 'the answer says what the log says');
    }
  }
});
function latest(scenario: Scenario): { readonly firstId: number; readonly firstLamport: number } {
  const done = scenario.done();
  return done.length === 0 ? { firstId: 0, firstLamport: 0 } : doneOf((done[done.length - 1] as RecordedWrite).answer);
}

Clients('can read in a minority partition, but cannot write there (§6, R10)', () => {
  const scenario = Scenario.up({ timing: calm });
  const { cluster } = scenario;
  for (let i = 0; i < 10; i++) scenario.written(1);
  scenario.run(100);
  cluster.network.isolate(1);
  scenario.run(1000);
  assert.is(cluster.messages(1).length, 10);
  assert.is(scenario.read(1).kind, 'ready');
  assert.is(codeOf(scenario.read(1, { linearizable: true, timeoutMs: 500 })), 'NO_LEADER');
  const refused = scenario.written(1, { timeoutMs: 500 });
  assert.is(codeOf(refused), 'NO_LEADER');
  assert.is(refused.kind === 'trouble' && refused.outcome, 'not_done');
  cluster.kill(2);
  scenario.run(2000);
  for (const id of [1, 3]) {
    assert.is(cluster.messages(id).length, 10, `node ${id}`);
    assert.is(codeOf(scenario.written(id, { timeoutMs: 300 })), 'NO_LEADER');
  }
});

Clients('still see committed messages at a node that restarts alone (PROTOCOL §2: records store the commit)', () => {
  for (const left of three)
    for (const how of ['kill', 'power'] as const) {
      const scenario = Scenario.up({ timing: calm });
      const { cluster } = scenario;
      for (let i = 0; i < 30; i++) scenario.written(1 + (i % 3));
      scenario.run(500); // While the cluster is idle, each node writes a marker with the latest commit index.
      for (const id of three) {
        if (how === 'kill') cluster.kill(id);
        else cluster.crash(id);
      }
      cluster.start(left);
      scenario.run(3000);
      assert.is(cluster.messages(left).length, 30, scenario.withLogLines(`node ${left}, ${how}`));
      assert.is(scenario.read(left).kind, 'ready');
    }
});

Clients.run();
