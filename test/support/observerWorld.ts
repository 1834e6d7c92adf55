/** Runs an observer in isolation. The node's other actors are stubs whose snapshots the test controls. */

import type { EventObject } from 'xstate-pinned';
import type { NodeView, SeenView, Wanted } from '../../actors/observation.ts';
import { Observer } from '../../actors/observer/observer.ts';
import { makeRecord, type NodeRecord } from '../../actors/observer/record.ts';
import type { ObserverEvent, SessionsEvent, Viewer } from '../../actors/runtime/events.ts';
import { StreamTable } from '../../database/table/table.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { Frame, FrameOf } from '../../protocol/formats/frames.ts';
import { LogicalLog } from '../../protocol/logicalLog.ts';
import { VirtualClock } from '../../testing/virtualClock.ts';
import { aBatch, aLog, aWrite, EventRecorder, e, emptyLog, nothingBefore } from './actorWorld.ts';

export const basic: Wanted = { trace: false, actors: false, oneOf: 1 };
export const everything: Wanted = { trace: true, actors: true, oneOf: 1 };

/** Node 1 of three. Its links are up unless the test changes `up`. */
export class ObserverWorld {
  readonly clock = new VirtualClock();
  readonly ear = new EventRecorder();
  readonly record: NodeRecord;
  readonly observer: Observer;
  readonly log = aLog();
  readonly up = new Set([2, 3]);
  readonly buffered = new Map<number, number>();
  readonly rtts = new Map<number, number>();
  readonly shown: (readonly SeenView[])[] = [];
  readonly viewer: Viewer = { show: (views) => this.shown.push(views) };
  stopped = false;

  constructor() {
    const ports = { clock: this.clock, wallClock: { now: () => 1e12 + this.clock.now() }, log: this.log } as never;
    this.record = makeRecord(1, ports, () => ({ lamport: 7, epoch: 9, leader: null }));
    const sessions = { point: { lastLamport: 0 } };
    const snapshots: Record<string, () => unknown> = {
      node: () => ({
        matches: (state: string) => state === (this.stopped ? 'stopped' : 'working'),
        context: { recovered: { identity: { boot: 4 } } },
        children: { clock: { id: 'clock', getSnapshot: () => ({ context: { time: 7 } }) } },
      }),
      clock: () => ({ context: { time: 7 } }),
      sessions: () => ({ context: sessions }),
      pipeline: () => ({ context: { role: {}, core: { log: this.#emptyLog, applier: { table: new StreamTable() } } } }),
    };
    for (const peer of [2, 3]) {
      snapshots[`link:${peer}`] = () => ({
        value: this.up.has(peer) ? { connected: 'up' } : 'waiting',
        matches: () => this.up.has(peer),
      });
      snapshots[`wire:${peer}`] = () => ({
        context: {
          bufferedBytes: this.buffered.get(peer) ?? 0,
          roundTrips: { measured: true, srttMs: this.rtts.get(peer) ?? 1 },
        },
      });
    }
    const system = {
      get: (id: string) => ({ id, getSnapshot: () => snapshots[id]?.() }),
      _relay: (_: unknown, target: { readonly id: string }, event: EventObject) => {
        this.ear.told.push({ to: target.id, event });
        if (target.id === 'observer') this.observer.receive(event as ObserverEvent);
      },
    };
    const input = { nodeId: 1, voters: [1, 2, 3], ports, record: this.record, past: null };
    this.observer = new Observer(input, { self: { id: 'observer' }, system });
  }
  readonly #emptyLog = new LogicalLog(emptyLog, 1024);

  want(wanted = basic, viewer = this.viewer): void {
    this.observer.receive({ type: 'views.wanted', viewer, wanted });
  }
  end(viewer = this.viewer): void {
    this.observer.receive({ type: 'views.unwanted', viewer });
  }
  receive(peer: number, frame: FrameOf<'watch' | 'view'>): void {
    this.observer.receive({ type: `${frame.kind}.received`, peer, connection: 1, frame } as ObserverEvent);
  }
  run(ms: number): void {
    this.clock.runUntil(this.clock.now() + ms);
  }
  commit(...batches: readonly Batch[]): void {
    const told = this.ear.to('sessions') as SessionsEvent[];
    const watched = told.find(({ type }) => type === 'commit.watched') as { listener(p: unknown, b: unknown): void };
    watched.listener({}, batches);
  }
  frames(kind: 'watch' | 'view', peer?: number): Frame[] {
    return this.ear.framesOf(kind, peer);
  }
  get own(): NodeView {
    return this.shown.at(-1)?.[0]?.view as NodeView;
  }
}

/** A VIEW frame as another node would send it. */
export function viewOf(node: number, seq: number, more: Partial<NodeView> = {}): FrameOf<'view'> {
  const world = new ObserverWorld();
  world.want();
  world.run(150);
  return { kind: 'view', bytes: Buffer.from(JSON.stringify({ ...world.own, node, seq, ...more })) };
}

export function batchesOf(count: number, messages = 1): Batch[] {
  const batches: Batch[] = [];
  for (let i = 0; i < count; i++) {
    const contents = Array.from({ length: messages }, (_, m) => `${i}/${m}`);
    batches.push(aBatch(batches.at(-1) ?? nothingBefore, e(1, 1), [aWrite({ origin: 2, n: i + 1, contents })]));
  }
  return batches;
}
