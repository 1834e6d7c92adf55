/** Runs the ingress actor of node 1 in isolation. Tests play its clients and inspect what it sends to the rest of the node. */

import type { Appended, AppendRequest, RequestError } from '../../actors/facade.ts';
import { Ingress } from '../../actors/ingress/ingress.ts';
import type { IngressEvent } from '../../actors/runtime/events.ts';
import type { Epoch, NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { ByteReader } from '../../protocol/formats/bytes.ts';
import { newestFormat } from '../../protocol/formats/logFormats.ts';
import { readWrite } from '../../protocol/formats/write.ts';
import { VirtualClock } from '../../testing/virtualClock.ts';
import { aBatch, aScope, aWrite, type Before, type EventRecorder, e, nothingBefore } from './actorWorld.ts';

export const e1 = e(1, 3);
export const e2 = e(2, 2);

export interface Asked {
  readonly answers: (Appended | RequestError)[];
  /** 'waits', 'done', or the error's code and outcome. */
  readonly outcome: string;
}

/** Delivers the ingress actor's events to itself (sends and deadlines) as their timers fire. */
export class IngressWorld {
  readonly clock = new VirtualClock(1000);
  readonly ear: EventRecorder;
  readonly ingress: Ingress;
  before: Before = nothingBefore;
  #seen = 0;

  constructor(format = newestFormat) {
    const { scope, ear } = aScope();
    this.ear = ear;
    this.ingress = new Ingress(
      {
        self: 1,
        boot: 1,
        clock: this.clock,
        wallClock: { now: () => 5000 },
        commit: 0,
        commitLamport: 0,
        lastId: 0,
        format,
      },
      scope,
    );
    this.receive({ type: 'gate.changed', gate: 'open' });
  }

  receive(event: IngressEvent): void {
    this.ingress.receive(event);
    this.#play();
  }
  #play(): void {
    for (; this.#seen < this.ear.told.length; this.#seen++) {
      const told = this.ear.told[this.#seen];
      if (told?.to === 'ingress') this.ingress.receive(told.event as IngressEvent);
    }
  }
  advance(ms: number): void {
    const end = this.clock.now() + ms;
    while (this.clock.nextAt <= end) {
      this.clock.runNext();
      this.#play();
    }
    this.clock.runUntil(end);
  }

  ask(more: Partial<AppendRequest> & { readonly text?: string } = {}): Asked {
    const answers: (Appended | RequestError)[] = [];
    const request = { contents: [Buffer.from(more.text ?? 'text')], timeoutMs: 1000, ...more };
    this.receive({ type: 'write.requested', request, settle: (outcome) => answers.push(outcome) });
    this.advance(0);
    return {
      answers,
      get outcome() {
        const [answer] = answers;
        if (!answer) return 'waits';
        return answer.kind === 'done' ? 'done' : `${answer.code} ${answer.outcome}`;
      },
    };
  }

  lead(leader: NodeId | null, epoch: Epoch): void {
    this.receive({ type: 'leader.changed', leader, epoch, established: true });
    this.advance(0);
  }
  greet(peer: NodeId, key: number, epoch: Epoch = 0, appended = 0, last = 0): void {
    this.receive({ type: 'peer.greeted', peer, key, greeted: { kind: 'greeted', epoch, appended, last } });
    this.advance(0);
  }
  gone(peer: NodeId): void {
    this.receive({ type: 'peer.disconnected', peer, byThisSide: false });
  }
  no(n: number, certain: boolean, reason: 'notLeader' | 'overloaded' = 'notLeader', peer = 3): void {
    const frame = { kind: 'forwardNo', ns: [n], certain, reason } as const;
    this.receive({ type: 'forwardNo.received', peer, connection: 1, frame });
  }
  ok(n: number, firstId = 10, peer = 3): void {
    const frame = { kind: 'forwardOk', results: [{ n, firstId, firstLamport: 20, earlier: null }] } as const;
    this.receive({ type: 'forwardOk.received', peer, connection: 1, frame });
  }
  /** Commits a batch: either a barrier or these writes from this node. */
  commit(
    epoch: Epoch,
    what: 'barrier' | readonly { readonly n: number; readonly boot?: number; readonly origin?: number }[],
  ): Batch {
    const batch = aBatch(this.before, epoch, what === 'barrier' ? what : what.map((tag) => aWrite(tag)));
    this.before = batch;
    this.receive({
      type: 'commit.advanced',
      commit: batch.endIndex,
      lamport: batch.endLamport,
      lastId: batch.nextId - 1,
      batches: [batch],
    });
    this.advance(0);
    return batch;
  }

  /** The send number `n` of every write that was forwarded or submitted, in order. */
  get sends(): number[] {
    const forwarded = this.ear.framesOf('forward').flatMap(({ writes }) => writes);
    const submitted = this.ear.named('pipeline', 'write.submitted').flatMap(({ writes }) => writes);
    return [...forwarded, ...submitted].map(({ write }) => write.tag.n);
  }
}

/** An ingress whose leader is node 3 in `e1`, with the handshake completed on connection 5. */
export function anIngressWorld(format = newestFormat): IngressWorld {
  const world = new IngressWorld(format);
  world.greet(3, 5);
  world.lead(3, e1);
  return world;
}

/** The texts of all forwarded writes, in order. */
export const textsOf = (world: IngressWorld): string[] =>
  world.ear
    .framesOf('forward')
    .flatMap(({ writes }) => writes)
    .map(({ write }) => readWrite(new ByteReader(write.bytes)).contents.join());
