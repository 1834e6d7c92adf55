/** What the dashboard concludes from a series of views: the health line, the leader, and whether a link is to blame. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStatus } from '../../actors/status.ts';
import type { LiveView } from '../../api/live/protocol.ts';
import { announcements, pictureOf } from '../../ui/announce.ts';
import { leaderOf, type Member, membersOf } from '../../ui/cluster.ts';
import { fitnessNotes, fitnessWords } from '../../ui/fitness/words.ts';
import { formats } from '../../ui/format.ts';
import { type Evidence, healthOf } from '../../ui/health.ts';
import { LiveState } from '../../ui/state.ts';
import { words } from '../../ui/words.ts';
import { aCluster, aHello, aView, seen, type ViewParts, voters } from '../support/fakeFeed.ts';

const down = (...peers: readonly number[]) => peers.map((peer) => ({ peer, up: false }));
const leaderless = { leader: null, role: 'probing' } as const;
const allWell = { 8001: {}, 8002: {}, 8003: {} };

/** The page of node 8001, which has watched a healthy cluster for a while. */
class Page {
  readonly #state = new LiveState();
  #nowMs = 1_000_000;

  constructor() {
    this.reconnect().gets(2000, allWell);
  }
  reconnect(): this {
    this.#state.take(aHello({ views: [] }), this.#nowMs);
    return this;
  }
  waits(ms: number): this {
    this.#nowMs += ms;
    return this;
  }
  /** Delivers these views five times a second for `ms`. The other nodes send nothing. */
  gets(ms: number, parts: Readonly<Record<number, ViewParts>>): this {
    for (let past = 0; past < ms; past += 200) {
      const views: LiveView[] = Object.entries(parts).map(([node, one]) => aView(Number(node), one));
      this.#nowMs += 200;
      this.#state.take({ type: 'tick', wallMs: 0, missed: 0, views: views.map((view) => seen(view)) }, this.#nowMs);
    }
    return this;
  }
  get members(): readonly Member[] {
    const { nodes, heardAtMs, heardSinceMs } = this.#state;
    return membersOf({ self: 8001, voters, nodes: nodes.value, asOfMs: heardAtMs.value, sinceMs: heardSinceMs.value });
  }
  get leaders(): readonly (number | null | undefined)[] {
    const marked = this.members.filter(({ standing }) => standing === 'leading').map(({ node }) => node);
    return [leaderOf(this.members, 8001), ...marked];
  }
  health(evidence: Partial<Evidence> = {}): string {
    const { kind, reasons } = healthOf({
      self: 8001,
      members: this.members,
      cluster: aCluster,
      split: [],
      leaderlessMs: 2000,
      heardAtMs: this.#nowMs,
      listenedMs: this.#nowMs - this.#state.heardSinceMs.value,
      ...evidence,
    });
    const notes = fitnessNotes(
      this.members,
      this.members[0]?.view?.status.clocksApartMs,
      fitnessWords.en,
      formats('en'),
    );
    return `${kind}: ${`${reasons.map((reason) => reason(words.en, formats('en'))).join(' ')}${notes}`.trim()}`;
  }
}

const Health = suite('health line');

Health('is healthy only with a leader and no problem at any node', () => {
  const after = (parts: Record<number, ViewParts>): string => new Page().gets(200, { ...allWell, ...parts }).health();
  assert.match(after({}), /^healthy: /);
  assert.is(after({ 8001: { links: down(8002) } }), 'degraded: Node 8001 cannot reach 8002.');
  assert.is(after({ 8002: { links: down(8003) } }), 'degraded: Node 8002 cannot reach 8003.');
  assert.match(after({ 8002: { status: { diskFull: true } } }), /^degraded: The disk on node 8002 is full/);
  assert.match(after({ 8003: { links: [{ peer: 8002, lag: 9, lagMs: 4000 }] } }), /^degraded: Node 8002 is 4 s/);
  const archive = { lagSeconds: 90, error: { kind: 'unavailable', message: '' } } as const;
  assert.match(after({ 8003: { status: { archive } } }), /^degraded: Uploads to the archive are failing/);
});

Health('is not healthy with open dead letters or a stalled group', () => {
  const stall = { group: 'billing', seconds: 30, oldest_seconds: 30, cause: 'unclaimed' } as const;
  assert.match(new Page().health({ application: { stalls: [], dead: 0, failing: [] } }), /^healthy: /);
  assert.match(
    new Page().health({ application: { stalls: [], dead: 1, failing: [] } }),
    /^attention: The cluster has a leader/,
  );
  assert.match(new Page().health({ application: { stalls: [stall], dead: 1, failing: [] } }), /^degraded: /);
  for (const cause of ['paused', 'backing_off', 'leased'] as const)
    assert.match(
      new Page().health({ application: { stalls: [{ ...stall, cause }], dead: 0, failing: [] } }),
      /^attention: /,
    );
  assert.match(
    new Page().health({ application: { stalls: [], dead: 0, failing: [{ group: 'mail', streams: 46 }] } }),
    /^attention: /,
  );
});

Health('says "no majority" when the followers are gone, whether or not the leader has stepped down', () => {
  for (const status of [{ leader: 8001 }, leaderless]) {
    const page = new Page().gets(200, { 8001: { status, links: down(8002, 8003) } });
    assert.match(
      page.gets(1200, { 8001: { status, links: down(8002, 8003) } }).health(),
      /^noMajority: Node 8001 lacks the votes of 8002, 8003 \(there are 3 voters\)\./,
    );
  }
});

Health('needs a majority of both the old and the new voters during a change', () => {
  const roles = { 8001: 'votes', 8002: 'leaves', 8003: 'votes', 8004: 'joins' } as const;
  const cluster: ClusterStatus = {
    ...aCluster,
    nodes: aCluster.nodes.map((one) => ({ ...one, role: roles[one.id as 8001] })),
  };
  const lost = { status: leaderless, links: down(8003) };
  const page = new Page().gets(2000, { 8001: lost, 8002: lost });
  assert.match(page.health(), /^electing: Node 8001 has had no leader for 2 s/);
  assert.match(page.health({ cluster }), /^noMajority: /);
});

Health('does not claim an election while another node has a leader', () => {
  const page = new Page().gets(2000, { 8001: { status: leaderless, links: down(8003) }, 8002: {} });
  assert.match(page.health(), /^degraded: Node 8001 has had no leader for 2 s.*, but 8002 reports 8003 as the leader/);
});

Health('is unknown while the node is silent, and just after it was started or resumed', () => {
  assert.match(new Page().health({ listenedMs: null }), /^silent: Node 8001 is not responding/);
  assert.is(new Page().reconnect().health(), 'waiting: ');
  const links = down(8002, 8003);
  const started = new Page().reconnect().gets(1400, { 8001: { status: { ...leaderless, uptimeSeconds: 2 }, links } });
  assert.is(started.health(), 'waiting: ');
  const resumed = new Page().waits(5000).gets(200, { 8001: { status: { leader: 8001 }, links } });
  assert.equal([resumed.health(), resumed.leaders], ['waiting: ', [null]]);
});

Health('blames a link only after another node has kept reaching the peer for a while', () => {
  const own = { links: down(8003) };
  const blames = (page: Page): boolean => /but 8002 can: the node is up, so check the link/.test(page.health());
  const page = new Page().gets(10_000, { 8001: own, 8002: { links: down(8003) } });
  assert.not.ok(blames(page), 'the peer is dead');
  assert.not.ok(blames(page.gets(10_000, { 8001: own, 8002: {} })), 'it is back, and 8002 was the first to reconnect');
  assert.ok(blames(page.gets(6000, { 8001: own, 8002: {} })));
  assert.ok(blames(new Page().gets(3000, { 8001: own, 8002: {} })), '8002 never lost it');
  assert.not.ok(blames(page.waits(5000).gets(200, { 8001: own, 8002: {} })), 'the serving node was paused');
  assert.not.ok(blames(new Page().gets(2800, { 8001: own })), 'the witness has stopped reporting');
});

Health('never has two leaders, in whichever order the views of a change arrive', () => {
  const next = { status: { leader: 8002, epoch: 6 * 65_536 + 8002 } };
  assert.equal(new Page().leaders, [8003, 8003]);
  assert.equal(new Page().gets(200, { 8002: next }).leaders, [null]);
  assert.equal(new Page().gets(200, { 8001: next }).leaders, [8002]);
  assert.equal(new Page().gets(200, { 8001: next, 8002: next, 8003: {} }).leaders, [8002, 8002]);
});

Health('does not announce a peer as reachable just because the page has reconnected', () => {
  const page = new Page().gets(2000, { 8001: { links: down(8002) }, 8003: {} });
  const before = pictureOf({ kind: 'live' }, page.members, 8003);
  const after = pictureOf({ kind: 'live' }, page.reconnect().members, undefined, before);
  assert.equal([before.unheard, announcements(before, after, words.en)], [[8002], []]);
});

Health('names a sick node, even while it is down, and explains a rest without calling it a problem', () => {
  const after = (own: ViewParts): string => new Page().gets(200, { ...allWell, 8001: own }).health();
  assert.is(
    after({ status: { fitness: { state: 'sick', cause: 'clock', ms: -7_200_000, othersMs: 0 } } }),
    'degraded: The clock on node 8001 is 2 h behind: correct it, and check NTP.',
  );
  const fitness = { state: 'sick', cause: 'unsteady', failures: 3, agoMs: 0 } as const;
  assert.match(after({ links: [{ peer: 8002, up: false, fitness }] }), /^degraded: .*Node 8002 has failed 3 times/);
  assert.match(after({ status: { clocksApartMs: 90_000 } }), /^degraded: The nodes' clocks are 90 s apart/);
  assert.match(
    after({ links: [{ peer: 8002, fitness: { state: 'recovering', cause: 'slowDisk', restMs: 25_000 } }] }),
    /^healthy: .* Node 8002 is recovering \(slow disk\), and may lead again in 25 s\.$/,
  );
});

Health.run();
