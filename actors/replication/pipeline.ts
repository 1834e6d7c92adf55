/**
 * Pipeline: log replication. It handles batches, acknowledgements and the commit index (R5-R11, R24, PROTOCOL §6).
 *
 * This is the hot path, so it is a service actor, not a statechart. It dispatches each event to its current role, which the
 * election assigns through the replicator:
 *
 *   halted      there is no leader, or a promise to a candidate is outstanding (role.ts)
 *   following   receives batches from the leader (follower.ts)
 *   adopting    has won the election and is fetching the best log (adopter.ts)
 *   leading     builds batches and sends them to the followers (leader/leading.ts)
 *
 * - Only the role for the newest epoch is active. An APPEND from any other epoch is passed to the election, which owns the
 *   promised epoch.
 * - A halted pipeline writes no entries (R3). Anything still in the writer's queue was accepted before the promise.
 */

import type { NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { LogicalLog } from '../../protocol/logicalLog.ts';
import type { PipelineEvent, Recovered } from '../runtime/events.ts';
import { type Scope, type ServiceLogic, service, tell } from '../runtime/system.ts';
import { Adopter } from './adopter.ts';
import { Core, type CoreInput } from './core.ts';
import { Donor } from './donor.ts';
import { Follower } from './follower.ts';
import { Leading } from './leader/leading.ts';
import { Role } from './role.ts';
import { Witness } from './witness.ts';

export interface PipelineInput extends CoreInput {
  readonly recovered: Recovered;
  /** How much of the log's tail is kept in memory, for followers that are slightly behind. */
  readonly tailBytes: number;
}

export class Pipeline {
  readonly core: Core;
  role: Role;
  readonly #donor: Donor;
  readonly #witness: Witness;
  /** The peers whose handshake has been accepted. */
  readonly #connected = new Set<NodeId>();

  constructor(input: PipelineInput, scope: Scope) {
    const { recovered } = input;
    const { identity } = recovered;
    const log = new LogicalLog(recovered.log, input.tailBytes, identity.roster);
    this.core = new Core(input, log, recovered, scope);
    this.role = new Role(this.core);
    this.#donor = new Donor(this.core);
    this.#witness = new Witness(this.core, identity);
  }

  receive(event: PipelineEvent): void {
    const { core, role } = this;
    // These cases apply in every role. After a `break`, the role sees the event too.
    switch (event.type) {
      case 'log.persisted':
        core.persisted(event.ticket, event.ms);
        break;
      case 'messages.read':
        return this.#readCommitted(event, core.log.committedAfterId(event.afterId, event.maxBytes));
      case 'log.read':
        return this.#readCommitted(event, core.log.batchesAfter(event.after, event.maxBytes));
      case 'facts.asked':
        return event.reply(core.facts);
      case 'fetch.received':
        return this.#donor.fetched(event);
      case 'log.read-back':
        if (event.purpose === 'data') return this.#donor.serve(event.peer, event.epoch, event.batches);
        break;
      case 'ping.fill':
        // Each heartbeat counts for its interval, so a pause of this node does not count as elapsed time.
        if (event.hasLeader && role.kind !== 'halted' && !core.diskFull) core.tick(event.intervalMs);
        this.#witness.tick();
        this.#ageKeys();
        break;
      case 'ping.noted':
        core.noteStart(event.ping.start);
        core.room.note(event.peer, event.ping.space);
        core.peerCommits.note(event.peer, event.ping.commit, core.log.commit, core.clock.now());
        break;
      case 'peer.connected':
        this.#connected.add(event.peer);
        this.#witness.connected(event.peer, event.hello);
        break;
      case 'peer.disconnected':
        this.#connected.delete(event.peer);
        core.room.forget(event.peer);
        this.#witness.disconnected(event.peer);
        break;
      case 'sighted.received':
        return this.#witness.check(event.peer, event.frame);
      case 'holding.received':
        return this.#witness.note(event.peer, event.frame);
      case 'disk.filled':
      case 'disk.freed':
        core.diskFull = event.type === 'disk.filled';
        break;
      case 'damage.cleared':
        core.damaged = false;
        break;
      case 'node.bound':
        core.noteFounding(event);
        return core.tellConfiguration();
      case 'space.measured':
        return core.room.note(core.self, event.space);
      case 'log.shortened':
        return core.log.beginAt(event.beginning, event.lowestId);
      case 'office.halted':
        this.#replaceRole(new Role(core));
        this.#donor.serves = event.promised;
        if (event.isNew) tell(core.scope, 'writer', { type: 'promise.persist', epoch: event.promised, to: event.to });
        return;
      case 'office.following':
        if (!(role instanceof Follower && role.epoch === event.epoch))
          this.#replaceRole(new Follower(core, event.epoch, event.leader));
        break;
      case 'office.adopting':
        return this.#replaceRole(new Adopter(core, event.epoch, event.donor, event.target));
      case 'office.leading':
        return this.#replaceRole(new Leading(core, event.epoch, this.#connected));
    }
    this.role.receive(event);
  }

  stop(): void {
    this.role.stop();
  }

  /** The keys of the last commits must grow old even if no commit follows. */
  #ageKeys(): void {
    const { keys, keyAge, log, clock } = this.core;
    const now = clock.now();
    keyAge.note({ index: log.commit, lamport: log.commitLamport }, now);
    keys.keepMarksAfter(keyAge.oldTo(now).index);
  }

  #replaceRole(next: Role): void {
    this.role.end();
    this.#donor.serves = 0;
    this.role = next;
    this.core.applier.roleChanged();
  }

  #readCommitted(event: Extract<PipelineEvent, { type: `${string}.read` }>, inMemory: readonly Batch[] | 'cold'): void {
    const { log, scope } = this.core;
    const { commit } = log;
    const reply = (batches: readonly Batch[]): void =>
      event.reply(batches.filter(({ endIndex }) => endIndex <= commit));
    if (inMemory === 'cold') tell(scope, 'writer', { ...event, reply });
    else reply(inMemory);
  }
}

export const pipeline: ServiceLogic<PipelineEvent, PipelineInput> = service(
  (input: PipelineInput, scope) => new Pipeline(input, scope),
);
