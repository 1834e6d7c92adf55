/**
 * The base of the pipeline's roles, and itself the halted role. It gives the answers of a node that neither leads nor follows.
 * Each subclass handles its own events and passes the rest on to this class.
 */

import type { Epoch } from '../../protocol/epoch.ts';
import type { ForwardedWrite, Ping } from '../../protocol/formats/frames.ts';
import type { PeerConnected, PipelineEvent } from '../runtime/events.ts';
import { tell } from '../runtime/system.ts';
import type { Core } from './core.ts';

const notLeader = { kind: 'notLeader' } as const;
const refusalOf = (writes: readonly ForwardedWrite[]) =>
  ({ kind: 'forwardNo', ns: writes.map(({ write }) => write.tag.n), certain: true, reason: 'notLeader' }) as const;

export class Role {
  readonly kind: 'halted' | 'following' | 'adopting' | 'leading' = 'halted';
  protected readonly core: Core;

  constructor(core: Core) {
    this.core = core;
  }

  /** Events that need no answer are dropped. They were meant for an earlier role, such as an ACK after leadership has ended. */
  receive(event: PipelineEvent): void {
    const { core } = this;
    switch (event.type) {
      case 'append.received':
        return tell(core.scope, 'election', { type: 'append.strange', received: event });
      case 'write.submitted':
        return tell(core.scope, 'ingress', { type: 'write.refused', answer: refusalOf(event.writes) });
      case 'forward.received':
        if (event.frame.writes.length > 0) core.send(event.peer, refusalOf(event.frame.writes));
        return;
      case 'readIndex.received':
        return core.send(event.peer, { kind: 'readIndexNo', nonce: event.frame.nonce });
      case 'readIndex.wanted':
        if (event.leader !== core.self)
          return core.send(event.leader, { kind: 'readIndex', nonce: event.nonce, epoch: null });
        return tell(core.scope, 'sessions', { type: 'readIndex.refused', nonce: event.nonce });
      case 'ask.received':
        return core.send(event.peer, { kind: 'told', nonce: event.frame.nonce, answer: notLeader });
      case 'order.asked':
        return tell(core.scope, 'council', { type: 'order.answered', nonce: event.nonce, answer: notLeader });
      case 'peer.connected':
        return this.answerHello(event, 0, 0);
      case 'ping.fill':
        return this.sendPing(event.ping);
    }
  }

  /** Called when another role replaces this one. */
  end(): void {}

  /** The node stops in this role. A timer that is left would keep its process alive. */
  stop(): void {}

  protected answerHello({ peer, hello }: PeerConnected, epoch: Epoch, appended: number): void {
    this.core.noteHello(peer, hello);
    this.core.send(peer, { kind: 'greeted', epoch, appended, last: this.core.log.last.index });
  }

  /** Adds the state of the log to a ping and sends it to all peers. Only a leader has a `sendingFrom`: see `Core.report`. */
  protected sendPing(partial: Ping, sendingFrom = Number.POSITIVE_INFINITY): void {
    const { core } = this;
    const ping = { ...partial, commit: core.log.commit, position: core.log.last, space: core.space };
    for (const peer of core.peers) core.send(peer, ping);
    core.report(sendingFrom);
  }
}
