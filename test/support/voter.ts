/**
 * Runs the election statechart in isolation, with a virtual clock, stub neighbours, and peers that may or may not answer pings.
 */
import * as assert from 'uvu/assert';
import { type ElectionInput, election } from '../../actors/election/election.ts';
import { AgreedClock } from '../../actors/runtime/agreedClock.ts';
import type { DiskTimes } from '../../actors/runtime/timedDisk.ts';
import { defaultTiming } from '../../protocol/election/timing.ts';
import { start } from '../../protocol/epoch.ts';
import type { Frame, FrameKind, FrameOf, Ping } from '../../protocol/formats/frames.ts';
import { VirtualClock } from '../../testing/virtualClock.ts';
import { aLog, aMachine, type MachineWorld, noFailpoints } from './actorWorld.ts';
import { aDisk, votersAre } from './electorate.ts';
import { aPing } from './pipelineWorld.ts';

const idleDisk: DiskTimes = {
  readingSince: Number.POSITIVE_INFINITY,
  writingSince: Number.POSITIVE_INFINITY,
  wroteAt: Number.NEGATIVE_INFINITY,
  takeQuickestWriteMs: () => null,
};

export class Voter {
  readonly world: MachineWorld<typeof election>;
  /** The peers that answer its pings. */
  answering: readonly number[] = [];
  /** The fields that those peers send in their pings. */
  ping: Partial<Ping> = {};

  constructor(input: Partial<ElectionInput> = {}) {
    const clock = new VirtualClock(1000);
    this.world = aMachine(
      election,
      'election',
      {
        self: 2,
        disk: aDisk,
        configuration: votersAre([1, 2, 3]),
        priority: 0,
        timing: defaultTiming,
        promised: 0,
        promisedTo: null,
        position: start,
        bound: true,
        damaged: false,
        clock,
        wallClock: clock,
        agreedClock: new AgreedClock(clock, clock),
        diskTimes: idleDisk,
        random: { next: () => 0.5 },
        failpoints: noFailpoints,
        log: aLog(),
        ...input,
      },
      clock,
    );
    this.answering = this.ballot.table.peers;
  }
  get self(): number {
    return this.world.snapshot().context.self;
  }
  get ear() {
    return this.world.ear;
  }
  get ballot() {
    return this.world.snapshot().context.ballot;
  }
  get state(): string {
    const { value } = this.world.snapshot();
    return typeof value === 'string' ? value : String((value as { inOffice: string }).inOffice);
  }
  receive(peer: number, frame: Frame): void {
    this.world.send({
      type: `${frame.kind}.received`,
      peer,
      connection: 1,
      frame,
      roundTripSentAt: this.world.clock.now(),
      rttMs: 0,
    } as never);
  }
  /** Advances time, while the `answering` peers answer a ping every few milliseconds. */
  advance(ms: number): void {
    const end = this.world.clock.now() + ms;
    for (;;) {
      for (const peer of this.answering) this.receive(peer, aPing(this.ping));
      const step = Math.min(5, end - this.world.clock.now());
      if (step <= 0) return;
      this.world.clock.advance(step);
    }
  }
  until(state: string, ms = 3000): void {
    for (let i = 0; i < ms && this.state !== state; i++) this.advance(1);
    assert.is(this.state, state);
  }
  persisted(epoch = this.ballot.promised, position = start): void {
    this.world.send({ type: 'promise.persisted', epoch, position, ms: 0 } as never);
  }
  /** The sent frames of one kind, as [peer, frame]. */
  sent<K extends FrameKind>(kind: K) {
    return this.ear
      .named('clock', 'frame.send')
      .filter(({ frame }) => frame.kind === kind)
      .map(({ peer, frame }) => [peer, frame as FrameOf<K>] as const);
  }
  get roleEvents(): string[] {
    return this.ear.to('replicator').map(({ type }) => type);
  }

  /** Wins an election: the peers grant the pre-vote, its own promise becomes durable, and the first answering peer promises. */
  elect(): void {
    this.until('probing');
    for (const peer of this.answering) this.receive(peer, { kind: 'probeOk', nonce: this.ballot.nonce, seenEpoch: 0 });
    assert.is(this.state, 'candidate');
    this.persisted();
    this.receive(this.answering[0] as number, {
      kind: 'promise',
      epoch: this.ballot.promised,
      position: start,
      configuration: this.ballot.table.configuration,
    });
    assert.is(this.state, 'establishing');
  }
  establish(): void {
    this.elect();
    this.world.send({ type: 'barrier.committed', epoch: this.ballot.promised } as never);
    assert.is(this.state, 'leading');
  }
}

export const prepare = (epoch: number, handover: { epoch: number; by: number } | null = null): Frame => ({
  kind: 'prepare',
  epoch,
  handover,
});
