/**
 * Pipeline: log replication. It handles batches, acknowledgements and the commit index (R5-R11, R24, PROTOCOL §6).
 *
 * This is the hot path, so it is a service actor, not a statechart. It dispatches each event to its current role, which the
 * election assigns through the replicator:
 *
 *   halted      there is no leader, or a promise to a candidate is outstanding
 *   following   receives batches from the leader (replication/follower.ts)
 *   adopting    has won the election and is fetching the best log (replication/adopter.ts)
 *   leading     builds batches and sends them to the followers (replication/leader/leader.ts)
 *
 * - Only the role for the newest epoch is active. An APPEND from any other epoch is passed to the election, which owns the
 *   promised epoch.
 * - A halted pipeline writes no entries (R3). Anything still in the writer's queue was accepted before the promise.
 */

import type { Timing } from '../protocol/election/timing.ts';
import type { NodeId } from '../protocol/epoch.ts';
import type { Hello, Ping } from '../protocol/formats/frames.ts';
import { LogicalLog } from '../protocol/logicalLog.ts';
import type { Order } from '../protocol/membership/changes.ts';
import type { FrameReceived, PipelineEvent, Recovered } from '../runtime/events.ts';
import { send } from '../runtime/post.ts';
import { type Scope, type ServiceLogic, service, tell } from '../runtime/system.ts';
import { Adopter } from './adopter.ts';
import { Core, type CoreInput, type PipelineRole } from './core.ts';
import { Donor } from './donor.ts';
import { Follower } from './follower.ts';
import { Leader } from './leader/leader.ts';

export interface PipelineInput extends CoreInput {
  readonly recovered: Recovered;
  /** How much of the log's tail is kept in memory, for followers that are slightly behind. */
  readonly tailBytes: number;
}

const halted: PipelineRole = { kind: 'halted', persisted: () => undefined };
/** If a connected follower has not answered for this many suspicion timeouts, the leader resends from its match index. */
const unansweredSuspicions = 8;

export class Pipeline {
  readonly core: Core;
  office: PipelineRole | Follower | Adopter | Leader = halted;
  readonly #donor: Donor;
  /** The peers whose handshake has been accepted. */
  readonly #connected = new Set<NodeId>();
  /** The last index at recent heartbeats. It shows which followers are caught up ("near") and could take over (R17). */
  #ends: { readonly at: number; readonly last: number }[] = [];
  readonly #near = new Set<NodeId>();

  constructor(input: PipelineInput, scope: Scope) {
    const { recovered } = input;
    const { identity } = recovered;
    const log = new LogicalLog(recovered.log, input.tailBytes, identity.roster);
    this.core = new Core(input, log, recovered.keys, identity, scope);
    this.#donor = new Donor(this.core);
  }

  receive(event: PipelineEvent): void {
    const { core, office } = this;
    switch (event.type) {
      case 'append.received':
        if (office instanceof Follower && event.frame.epoch === office.epoch && office.isLedBy(event.peer))
          return office.append(event);
        return tell(core.scope, 'election', { type: 'append.strange', received: event });
      case 'ack.received':
        if (office instanceof Leader) office.acknowledged(event);
        return;
      case 'log.persisted':
        core.persisted(event.ticket, event.ms);
        return office.persisted();
      case 'batch.stamped':
        if (office instanceof Leader && office.epoch === event.epoch) office.stamped(event.firstLamport);
        return;
      case 'write.submitted':
        if (office instanceof Leader) return office.forwarded(core.self, event.epoch, event.writes);
        return tell(core.scope, 'ingress', {
          type: 'write.refused',
          answer: {
            kind: 'forwardNo',
            ns: event.writes.map(({ write }) => write.tag.n),
            certain: true,
            reason: 'notLeader',
          },
        });
      case 'commit.untold':
      case 'writes.due':
        if (office instanceof Leader) office.woken(event.type);
        return;
      case 'forward.received':
        return this.#forwarded(event);
      case 'reject.received':
        if (office instanceof Leader) office.rejected(event);
        return;
      case 'fetch.received':
        return this.#donor.fetched(event);
      case 'data.received':
        if (office instanceof Adopter) office.data(event);
        return;
      case 'fetchBack.received':
        if (office instanceof Adopter) office.wentBack(event);
        return;
      case 'gone.received':
        if (office instanceof Adopter) office.gone(event);
        return;
      case 'log.read-back':
        if (event.purpose === 'data') return this.#donor.serve(event.peer, event.epoch, event.batches);
        if (office instanceof Leader && office.epoch === event.epoch) office.readBack(event);
        return;
      case 'readIndex.received':
        if (office instanceof Leader) return office.readIndex(event.peer, event.frame);
        return core.send(event.peer, { kind: 'readIndexNo', nonce: event.frame.nonce });
      case 'ask.received':
        return this.#ask(event.peer, event.frame.nonce, event.frame.order);
      case 'order.asked':
        return this.#ask(core.self, event.nonce, event.order);
      case 'readIndex.wanted':
        return this.#wantReadIndex(event.nonce, event.leader);
      case 'ping.fill':
        return this.#fillPing(event.ping, event.timing, event.quorumConnected);
      case 'ping.noted':
        return this.#pinged(event);
      case 'peer.connected':
        return this.#answerHello(event.peer, event.hello);
      case 'peer.disconnected':
        this.#connected.delete(event.peer);
        this.#setNear(event.peer, false);
        if (office instanceof Leader) office.disconnected(event.peer);
        if (office instanceof Adopter) office.disconnected(event.peer);
        return;
      case 'messages.read':
        return this.#readMessages(event);
      case 'disk.filled':
        core.diskFull = true;
        if (office instanceof Leader) office.refuseWaiting();
        return;
      case 'disk.freed':
        core.diskFull = false;
        if (office instanceof Leader) office.flush();
        return;
      case 'node.bound':
        core.log.configurations.formed(event.roster);
        return core.tellConfiguration();
      case 'log.measured':
        if (office instanceof Leader) office.changes.retention.measured(event.first);
        return;
      case 'space.measured':
        core.space = event.space;
        return;
      case 'log.shortened':
        return core.log.beginAt(event.beginning, event.lowestId);
      case 'damage.cleared':
        core.damaged = false;
        if (office instanceof Follower) office.healed();
        return;
      default:
        this.#changeRole(event);
    }
  }

  #changeRole(event: Extract<PipelineEvent, { type: `office.${string}` }>): void {
    const { core, office } = this;
    switch (event.type) {
      case 'office.draining':
        if (office instanceof Leader) office.drainFor(event.peer);
        return;
      case 'office.resumed':
        if (office instanceof Leader) office.resume();
        return;
      case 'office.halted':
        this.#replaceRole(halted);
        this.#donor.serves = event.promised;
        if (event.isNew) tell(core.scope, 'writer', { type: 'promise.persist', epoch: event.promised, to: event.to });
        return;
      case 'office.following': {
        const follower =
          office instanceof Follower && office.epoch === event.epoch
            ? office
            : new Follower(core, event.epoch, event.leader);
        if (follower !== office) this.#replaceRole(follower);
        for (const received of event.appends) follower.append(received);
        return;
      }
      case 'office.adopting':
        return this.#replaceRole(new Adopter(core, event.epoch, event.donor, event.target));
      case 'office.leading':
        return this.#replaceRole(new Leader(core, event.epoch, this.#connected, this.#near));
    }
  }

  #replaceRole(next: PipelineRole): void {
    if (this.office instanceof Leader) this.office.end();
    for (const peer of [...this.#near]) this.#setNear(peer, false);
    this.#ends = [];
    this.#donor.serves = 0;
    this.office = next;
  }

  /** Drops unappended writes from the peer's previous connection, then answers its HELLO, so that the answer is final (R24). */
  #answerHello(peer: NodeId, hello: Hello): void {
    const { core, office } = this;
    this.#connected.add(peer);
    const leader = office instanceof Leader ? office : null;
    leader?.disconnected(peer);
    core.noteGreeting(peer, hello);
    core.send(peer, {
      kind: 'greeted',
      epoch: leader?.epoch ?? 0,
      appended: leader?.appendedFrom(peer, hello.boot) ?? 0,
      last: core.log.last.index,
    });
    leader?.connected(peer);
  }

  #forwarded({ peer, frame }: FrameReceived<'forward'>): void {
    const { core, office } = this;
    if (office instanceof Leader) return office.forwarded(peer, frame.epoch, frame.writes);
    const ns = frame.writes.map(({ write }) => write.tag.n);
    if (ns.length > 0) core.send(peer, { kind: 'forwardNo', ns, certain: true, reason: 'notLeader' });
  }

  #ask(peer: NodeId, nonce: number, order: Order): void {
    const { core, office } = this;
    if (office instanceof Leader) {
      office.changes.ask({ peer, nonce, order });
      return office.flush();
    }
    const answer = { kind: 'notLeader' } as const;
    if (peer === core.self) tell(core.scope, 'council', { type: 'order.answered', nonce, answer });
    else core.send(peer, { kind: 'told', nonce, answer });
  }

  #readMessages({ afterId, maxBytes, reply }: Extract<PipelineEvent, { type: 'messages.read' }>): void {
    const { log, scope } = this.core;
    const batches = log.committedAfterId(afterId, maxBytes);
    if (batches !== 'cold') return reply(batches);
    const commit = log.commit;
    tell(scope, 'writer', {
      type: 'messages.read',
      afterId,
      maxBytes,
      reply: (read) => reply(read.filter(({ endIndex }) => endIndex <= commit)),
    });
  }

  /** Requests a read index from the leader, which may be this node. */
  #wantReadIndex(nonce: number, leader: NodeId): void {
    const { core } = this;
    const { office } = this;
    if (office instanceof Leader) return office.readIndex(core.self, { nonce, epoch: null });
    if (leader === core.self) return tell(core.scope, 'sessions', { type: 'readIndex.refused', nonce });
    const isFollower = office instanceof Follower && office.leader === leader && !core.damaged;
    core.send(leader, { kind: 'readIndex', nonce, epoch: isFollower ? office.epoch : null });
  }

  #fillPing(partial: Ping, timing: Timing, quorumConnected: boolean): void {
    const { core, office } = this;
    const follower = office instanceof Follower && !core.damaged ? office : null;
    const ping: Ping = {
      ...partial,
      commit: core.log.commit,
      position: core.log.last,
      readRound: office instanceof Leader ? office.reads.round : 0,
      confirmEpoch: follower?.epoch ?? 0,
      confirmRound: follower?.heardRound ?? 0,
      start: office instanceof Leader ? core.start.index : 0,
      space: core.space,
    };
    for (const peer of core.peers) send(core.scope, peer, ping);
    core.report(office instanceof Leader ? office.followers.sendingFrom : Number.POSITIVE_INFINITY);
    if (office instanceof Leader) this.#watch(office, timing, quorumConnected);
  }

  /** Runs on each heartbeat of a leader. Checks which followers are caught up (R17) and whether replication is stuck (R23). */
  #watch(leader: Leader, timing: Timing, quorumConnected: boolean): void {
    const now = this.core.clock.now();
    leader.followers.tick(unansweredSuspicions * timing.suspectMs);
    if (leader.changes.isDue(now)) leader.flush();
    const ends = this.#ends;
    ends.push({ at: now, last: this.core.log.last.index });
    // Even a perfect follower cannot have acknowledged entries that are younger than one round trip.
    const [longest = 0] = [...leader.followers.progress.values()]
      .map(({ quickestMs }) => quickestMs)
      .sort((a, b) => b - a);
    const since = now - 2 * timing.heartbeatMs;
    while (ends.length > 1 && (ends[1]?.at ?? now) <= since - longest) ends.shift();
    for (const [peer, progress] of leader.followers.progress) {
      const mark = ends.findLast(({ at }) => at <= since - progress.quickestMs) ?? ends[0];
      const isNear = !progress.probing && progress.match >= (mark?.last ?? 0);
      this.#setNear(peer, leader.established && isNear);
    }
    if (leader.uncommitted && quorumConnected && now - leader.movedAt > 4 * timing.suspectMs)
      this.#stuck(leader, 'nothing was acknowledged although a majority answers pings');
    if (!this.core.storeIdle && now - this.core.writingSince > fsyncStuckMs)
      this.#stuck(leader, 'its disk does not answer');
  }

  #stuck({ epoch }: Leader, reason: string): void {
    tell(this.core.scope, 'election', { type: 'office.stuck', epoch, reason });
  }

  #setNear(peer: NodeId, near: boolean): void {
    if (this.#near.has(peer) === near) return;
    if (near) this.#near.add(peer);
    else this.#near.delete(peer);
    tell(this.core.scope, 'election', { type: 'peer.near', peer, near });
  }

  /**
   * Handles the replication fields of a ping, such as the commit index and read confirmations. The election has seen it first.
   */
  #pinged({ peer, ping, rttMs }: Extract<PipelineEvent, { type: 'ping.noted' }>): void {
    const { office } = this;
    if (office instanceof Leader && rttMs >= 0) office.followers.progress.get(peer)?.noteRoundTrip(rttMs);
    if (office instanceof Follower && peer === office.leader && rttMs >= 0)
      tell(this.core.scope, 'ingress', { type: 'leader.measured', rttMs });
    this.core.hearStart(ping.start);
    if (office instanceof Leader && ping.receiving) office.receiving(peer);
    if (office instanceof Follower && peer === office.leader && ping.leading === office.epoch) office.pinged(ping);
    if (office instanceof Leader && ping.confirmEpoch === office.epoch) office.confirmed(peer, ping.confirmRound);
  }
}

const fsyncStuckMs = 1000;

export const pipeline: ServiceLogic<PipelineEvent, PipelineInput> = service(
  (input: PipelineInput, scope) => new Pipeline(input, scope),
);
