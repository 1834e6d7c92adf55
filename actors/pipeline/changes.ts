/**
 * Changes of the cluster, as its leader makes them (R28).
 *
 *   asked --> both sets vote --committed by both--> the new set votes --committed--> answered
 *
 * A1. Nothing is appended before the barrier, and the newest configuration, are committed.
 * A2. What an earlier leader has begun is ended, also if nobody asks. Only a voter of the new set does that (R30).
 * A3. A new cluster takes the newest format before its first message.
 * A4. One order at a time: what else is asked meanwhile is judged when that is done.
 */
import { type Candidate, formatOfTrims, judgeBeginning, judgeOrder, type Order, settled } from '../protocol/changes.ts';
import { Configuration } from '../protocol/configuration.ts';
import type { Epoch, Index, NodeId } from '../protocol/epoch.ts';
import type { Told } from '../protocol/frames.ts';
import { tell } from '../system.ts';
import type { Core } from './core.ts';
import { Limits } from './limits.ts';
import { type OwnEntry, Trimmer, type Wish } from './trimmer.ts';

/** People ask; more than these wait for nothing. */
const asksMax = 64;

interface Ask {
  readonly peer: NodeId;
  readonly nonce: number;
  readonly order: Order;
}

export class Changes {
  readonly #core: Core;
  readonly #connected: () => readonly Candidate[];
  readonly trimmer: Trimmer;
  readonly limits: Limits;
  #asks: readonly Ask[] = [];

  constructor(core: Core, epoch: Epoch, connected: () => readonly Candidate[]) {
    this.#core = core;
    this.trimmer = new Trimmer(core, epoch);
    this.limits = new Limits(core);
    this.#connected = connected;
  }

  /** Who has heard nothing for a while asks again, by the same number. */
  ask(ask: Ask): void {
    if (this.#asks.some(({ peer, nonce }) => peer === ask.peer && nonce === ask.nonce)) return;
    if (this.#asks.length < asksMax) this.#asks = [...this.#asks, ask];
    else this.#answer(ask, { kind: 'refused', code: 'CLUSTER_REFUSED', reason: 'too many changes are asked for' });
  }

  /** Something is due that nobody asked for. */
  isDue(now: number): boolean {
    return this.limits.isDue(now);
  }

  /** A3: until then messages wait, for a round trip or two. */
  get isBeginning(): boolean {
    const { log } = this.#core;
    return log.nextId === 1 && log.configurations.newestIndex > log.commit;
  }

  /** A1: once the barrier is committed. */
  next(): OwnEntry | null {
    const { log, self, disk, foundersFormat } = this.#core;
    const { newest, newestIndex } = log.configurations;
    if (newestIndex > log.commit) return null;
    if (!newest.isSettled) return newest.isNow(self, disk) ? this.#entry(() => settled(newest)) : null;
    const beginning = log.nextId === 1 ? judgeBeginning(newest, this.#connected(), foundersFormat) : null;
    if (beginning?.kind === 'append') return this.#entry(beginning.configuration);
    for (const ask of this.#asks) {
      const verdict = judgeOrder(ask.order, newest, this.#connected(), log.lastCommittedId, log.nextId);
      if (verdict.kind === 'append') return this.#entry(verdict.configuration);
      if (verdict.kind === 'trim') return this.#trim({ id: verdict.firstId }, (index) => index);
      this.#asks = this.#asks.slice(1);
      this.#answer(ask, verdict.kind === 'done' ? { kind: 'done', revision: newest.revision } : verdict);
    }
    const due = this.limits.next();
    if (due === null || 'type' in due) {
      this.trimmer.abandon();
      return this.#dated(due);
    }
    return this.#trim(due, () => newest.revision);
  }

  #trim(wish: Wish, revision: (index: Index) => Index): OwnEntry | null {
    const entry = this.trimmer.next(wish, revision);
    if (entry === 'vain' || entry?.type === 'config') this.limits.fulfilled();
    return entry === 'vain' ? null : this.#dated(entry);
  }

  #entry(content: (index: Index) => Configuration | null): OwnEntry | null {
    return this.#dated({ type: 'config', content });
  }
  /** R37: each configuration says how long the cluster has been led. */
  #dated(entry: OwnEntry | null): OwnEntry | null {
    const { log, time } = this.#core;
    if (entry?.type !== 'config' || log.configurations.newest.format < formatOfTrims) return entry;
    const { content } = entry;
    return {
      type: 'config',
      content: (index) => {
        const configuration = content(index);
        return configuration && new Configuration({ ...configuration, time });
      },
    };
  }

  /** The office ends: somebody else knows what became of them. */
  end(): void {
    for (const ask of this.#asks) this.#answer(ask, { kind: 'notLeader' });
    this.#asks = [];
  }

  #answer({ peer, nonce }: Ask, answer: Told['answer']): void {
    const { self, scope } = this.#core;
    if (peer === self) tell(scope, 'council', { type: 'order.answered', nonce, answer });
    else this.#core.send(peer, { kind: 'told', nonce, answer });
  }
}
