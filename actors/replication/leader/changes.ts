/**
 * The leader's side of configuration changes. It carries out admin requests, and changes the voters by joint consensus (R28):
 *
 *   requested --> joint configuration --committed by both sets--> new configuration --committed--> answered
 *
 * - No change is appended until the barrier and the previous configuration are committed.
 * - A change that an earlier leader started is completed even without a request, but only by a voter of the new set (R30).
 * - An older log is raised to the floor format before anything else is written, and a new one to the format of its founders (R40).
 * - Requests are handled one at a time. Each is validated only when its turn comes.
 * - A request that needs no entry succeeds only after a read round, because a deposed leader has an outdated configuration.
 */

import { type TrimTarget, withGaps } from '../../../protocol/archive/state.ts';
import type { Epoch, Index, Lamport, NodeId } from '../../../protocol/epoch.ts';
import type { OrderAnswer } from '../../../protocol/formats/frames.ts';
import { floorFormat, formatOfFirstOffset } from '../../../protocol/formats/logFormats.ts';
import {
  type Candidate,
  initialFormat,
  judgeAdminRequest,
  judgeFormat,
  type Order,
  settled,
  type Verdict,
} from '../../../protocol/membership/changes.ts';
import { Configuration } from '../../../protocol/membership/configuration.ts';
import { tell } from '../../runtime/system.ts';
import type { BlockedTrim } from '../../status.ts';
import type { Core } from '../core.ts';
import type { InternalEntry } from './internalEntry.ts';
import type { Decider } from './streams/decider.ts';
import { Archiving } from './trimming/archiving.ts';
import { Checkpointer } from './trimming/checkpointer.ts';
import { Horizon } from './trimming/horizon.ts';
import { Retention } from './trimming/retention.ts';
import { Trimmer } from './trimming/trimmer.ts';

/** Admin requests come from operators, so a longer queue would be pointless. */
const asksMax = 64;
/** How long a requested trim may wait for the archive. It holds up other requests, and its sender gives up after 15 s. */
const archiveWaitMs = 10_000;

interface Ask {
  readonly peer: NodeId;
  readonly nonce: number;
  readonly order: Order;
}
interface QueuedAsk extends Ask {
  /** The log's last index when the request arrived. A later entry that is committed proves that this node still led then. */
  readonly arrivedAfter: Index;
}

/** What the changes need from their leader. */
export interface Leadership {
  readonly connected: () => readonly Candidate[];
  /** Asks a majority whether this node still leads. Each call is answered by one call of `confirmed`, in order. */
  readonly confirm: () => void;
}

export class Changes {
  readonly #core: Core;
  readonly #leadership: Leadership;
  readonly #writer: Decider['writer'];
  readonly trimmer: Trimmer;
  readonly retention: Retention;
  readonly checkpointer: Checkpointer;
  readonly archiving: Archiving;
  readonly #horizon: Horizon;
  #asks: readonly QueuedAsk[] = [];
  /** The requests that were fulfilled already and wait for their read round, each with the revision that fulfilled it. */
  readonly #unconfirmed: (Ask & { readonly revision: Index })[] = [];
  /** The request that is waiting for the archive. */
  #waiting: { readonly ask: Ask; readonly until: number } | null = null;

  constructor(core: Core, epoch: Epoch, { writer }: Decider, leadership: Leadership) {
    this.#core = core;
    this.trimmer = new Trimmer(core, epoch, writer);
    this.retention = new Retention(core, writer.garbage);
    this.archiving = new Archiving(core);
    this.#horizon = new Horizon(core, this.trimmer, this.archiving);
    this.checkpointer = new Checkpointer(core, writer, this.#horizon);
    this.#leadership = leadership;
    this.#writer = writer;
  }

  /** Queues a request. A retry has the same nonce, and is ignored while the original is unanswered. */
  ask(ask: Ask): void {
    const unanswered = this.#unanswered;
    if (unanswered.some(({ peer, nonce }) => peer === ask.peer && nonce === ask.nonce)) return;
    if (unanswered.length < asksMax) this.#asks = [...this.#asks, { ...ask, arrivedAfter: this.#core.log.last.index }];
    else this.#answer(ask, { kind: 'refused', code: 'CLUSTER_REFUSED', reason: 'too many admin requests are waiting' });
  }
  get #unanswered(): readonly Ask[] {
    return [...this.#unconfirmed, ...this.#asks];
  }

  /** Looks whether compaction needs an entry. Call this on each heartbeat, once the barrier is committed. */
  look(): void {
    if (this.isRaising) return;
    this.checkpointer.look();
    this.#horizon.look();
  }
  /** Whether compaction needs an entry, a retention check is due, or a request has waited too long. */
  isDue(now: number): boolean {
    if (this.checkpointer.isWanted || this.#horizon.isDue) return true;
    return this.retention.isDue(now) || (this.#waiting !== null && now >= this.#waiting.until);
  }

  /** Whether the log's format is still to be raised. Nothing is decided until that is committed, which takes a round trip or two. */
  get isRaising(): boolean {
    const { log } = this.#core;
    return log.configurations.committedAt(log.commit).format < this.#requiredFormat;
  }
  get #requiredFormat(): number {
    const { log, configuration, foundersFormat } = this.#core;
    const isEmpty = log.nextId === 1 && configuration.tableFrom === 0;
    return isEmpty ? initialFormat(configuration, this.#leadership.connected(), foundersFormat) : floorFormat;
  }

  /** Returns the next entry that a change needs, if any. Call this only after the barrier is committed. */
  next(): InternalEntry | null {
    const { log, self, disk } = this.#core;
    const { newest, newestIndex } = log.configurations;
    if (newestIndex > log.commit) return null;
    if (!newest.isSettled) return newest.isNow(self, disk) ? this.#entry(() => settled(newest)) : null;
    if (this.isRaising) return this.#raise();
    const archive = this.archiving.next();
    if (archive) return this.#entry(() => new Configuration({ ...newest, archive }));
    if (this.checkpointer.isDue) return this.#dated(this.checkpointer.next());
    const move = this.#horizon.next();
    if (move) return this.#dated(move);
    for (const ask of this.#asks) {
      const verdict = this.#judge(ask.order);
      if (verdict.kind === 'append') return this.#entry(verdict.configuration);
      if (verdict.kind === 'skip' && log.commitLamport < verdict.lamport) return this.#skipTo(verdict.lamport);
      if (verdict.kind === 'trim' && (this.archiving.allows({ id: verdict.firstId }) || this.#mayWait(ask)))
        return this.#trim({ id: verdict.firstId });
      this.#asks = this.#asks.slice(1);
      this.#waiting = null;
      if (verdict.kind === 'done' || verdict.kind === 'skip') this.#succeed(ask, newest.revision);
      else this.#answer(ask, verdict.kind === 'trim' ? this.#notArchived : verdict);
    }
    const due = this.retention.next();
    if (due === null || 'type' in due) {
      this.trimmer.abandon();
      return this.#dated(due);
    }
    return this.#trim(due);
  }

  #skipTo(floor: Lamport): InternalEntry | null {
    const { newest } = this.#core.log.configurations;
    const isFirst = newest.format >= formatOfFirstOffset && this.#writer.table.size === 0;
    const configuration = isFirst ? new Configuration({ ...newest, firstOffset: floor }) : newest;
    return this.#dated({ type: 'config', content: () => configuration, floor });
  }

  /** Returns null while too few voters are connected. */
  #raise(): InternalEntry | null {
    const verdict = judgeFormat(this.#requiredFormat, this.#core.configuration, this.#leadership.connected());
    return verdict.kind === 'append' ? this.#entry(verdict.configuration) : null;
  }

  #judge(order: Order): Verdict {
    const { log, configuration, room } = this.#core;
    const { change } = order;
    // A trim's own steps do not outdate it. Nor is it done while stream writes lie before the first message that stays.
    if ('first_id' in change && this.trimmer.isHalfwayTo({ id: change.first_id }))
      return { kind: 'trim', firstId: change.first_id };
    const connected = this.#leadership.connected();
    return judgeAdminRequest(order, configuration, connected, log.lastCommittedId, log.nextId, room.minRetainedBytes);
  }

  #succeed(ask: QueuedAsk, revision: Index): void {
    if (this.#core.log.commit > ask.arrivedAfter) return this.#answer(ask, { kind: 'done', revision });
    this.#unconfirmed.push({ ...ask, revision });
    this.#leadership.confirm();
  }
  /** A majority has confirmed that this node still led when it judged the oldest unconfirmed request. */
  confirmed(): void {
    const ask = this.#unconfirmed.shift();
    if (ask) this.#answer(ask, { kind: 'done', revision: ask.revision });
  }

  #mayWait(ask: Ask): boolean {
    const now = this.#core.clock.now();
    if (this.#waiting?.ask !== ask) this.#waiting = { ask, until: now + archiveWaitMs };
    return this.#core.archiveRandom !== undefined && now < this.#waiting.until;
  }
  get #notArchived(): Extract<OrderAnswer, { kind: 'refused' }> {
    const reason = this.#core.archiveRandom
      ? 'the archive does not have these messages yet: see how far it is behind with "distributed-log status"'
      : 'the log is archived, but the leader has no ARCHIVE_URL: give it one, or run "distributed-log archive off"';
    return { kind: 'refused', code: 'CLUSTER_REFUSED', reason };
  }

  #trim(target: TrimTarget): InternalEntry | null {
    if (!this.archiving.allows(target)) {
      this.trimmer.abandon();
      return null;
    }
    const entry = this.trimmer.next(target);
    if (entry === null && this.trimmer.needsTable) {
      this.checkpointer.want();
      return this.#dated(this.checkpointer.next());
    }
    if (entry === null || (entry !== 'nothingToTrim' && 'type' in entry)) {
      if (entry?.type === 'config' && !this.trimmer.isHalfwayTo(target)) this.retention.fulfilled(true);
      return this.#dated(entry);
    }
    if (entry !== 'nothingToTrim' && 'id' in target) this.#refuseTrim(entry);
    this.retention.fulfilled(false);
    return null;
  }
  #refuseTrim({ neededBytes = 0 }: BlockedTrim): void {
    const [ask, ...others] = this.#asks;
    this.#asks = others;
    const remedy = `free ${Math.ceil(neededBytes / 1e6)} MB on each of them, or delete kept streams`;
    const reason = `the disks are too full to copy the kept streams: ${remedy}`;
    if (ask) this.#answer(ask, { kind: 'refused', code: 'CLUSTER_REFUSED', reason });
  }

  #entry(content: (index: Index) => Configuration | null): InternalEntry | null {
    return this.#dated({ type: 'config', content });
  }
  /** Stamps a configuration entry with the total time for which the cluster has had a leader. Retention by age uses it (R37). */
  #dated(entry: InternalEntry | null): InternalEntry | null {
    const { log, time } = this.#core;
    if (entry?.type !== 'config') return entry;
    const { content } = entry;
    return {
      ...entry,
      content: (index) => {
        const configuration = content(index);
        if (!configuration) return null;
        // The archive remembers id gaps, because nodes forget them with the entries that they trim.
        const archive = configuration.archive && withGaps(configuration.archive, log.configurations.gapsUpTo(index));
        return new Configuration({ ...configuration, time, archive });
      },
    };
  }

  /** Called when leadership ends. The senders retry their requests with the next leader. */
  end(): void {
    for (const ask of this.#unanswered) this.#answer(ask, { kind: 'notLeader' });
    this.#asks = [];
    this.#unconfirmed.length = 0;
  }

  #answer({ peer, nonce }: Ask, answer: OrderAnswer): void {
    const { self, scope } = this.#core;
    if (peer === self) tell(scope, 'council', { type: 'order.answered', nonce, answer });
    else this.#core.send(peer, { kind: 'told', nonce, answer });
  }
}
