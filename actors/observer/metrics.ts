/**
 * Metrics: this node's counters and latency samples, updated once per batch. It also logs the committed messages.
 *
 * - The causality check verifies that each stored batch starts above the Lamport time of its predecessor. It looks at what is
 *   really stored, and shares no code with what assigns the times. Its count of violations must stay 0.
 * - Everything is bounded: samples are kept in ring buffers, and messages produce at most ten info lines per second.
 */

import { isFollowUp } from '../../database/schema/loggedWrites.ts';
import { bytesOf } from '../../database/schema/steps.ts';
import type { LoggedWrite } from '../../database/table/committed.ts';
import type { Epoch, Index, Lamport, NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { DurationBuckets } from '../../protocol/histogram.ts';
import type { Configuration } from '../../protocol/membership/configuration.ts';
import type { MetricsReading } from '../facade.ts';
import type { Clock, LogLines } from '../ports.ts';
import type { CommitAdvanced, MetricsEvent, Violation } from '../runtime/events.ts';
import { type Scope, type ServiceLogic, service, tell } from '../runtime/system.ts';
import { Wake } from '../runtime/wake.ts';
import { ChangeLines } from './changeLines.ts';
import { SlowDisk } from './slowDisk.ts';
import type { Trace } from './trace.ts';
import { Traffic } from './traffic.ts';

export interface MetricsInput {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly log: LogLines;
  readonly trace: Pick<Trace, 'committed'>;
  /** Causality violations that were found during log recovery. */
  readonly violations: readonly Violation[];
  /** The committed configuration. */
  readonly configuration: Configuration;
}

const boundsSeconds = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5];

interface Sample {
  readonly at: number;
  readonly target: NodeId;
  readonly ms: number;
}

const noStreamWrites: MetricsReading['streamWrites'] = { written: 0, unchanged: 0, refused: 0 };

const samplesMax = 2048;
const latencyWindowMs = 60_000;
const linesEveryMs = 100;

export class Metrics {
  readonly #input: MetricsInput;
  readonly #startedAt: number;
  readonly #lines: Wake;
  readonly #changes: ChangeLines;
  readonly #slowDisk: SlowDisk;
  #plain = new Traffic();
  #streams = new Traffic();
  #violations = 0;
  #elections = 0;
  /** The epoch of the last leader that was counted. */
  #epoch: Epoch = 0;
  readonly #samples: Sample[] = [];
  #nextSample = 0;
  /** The entries up to this index are catch-up, so they do not count as throughput. */
  #backlogEnd: Index = 0;
  #commitLatency = new DurationBuckets(boundsSeconds);
  #fsync = new DurationBuckets(boundsSeconds);
  #election = new DurationBuckets(boundsSeconds);
  #leaderlessSince: number | null = null;
  #counters: Record<string, number> = {};
  #streamWrites = { ...noStreamWrites };
  #diskUsed: number | null = null;
  /** The log line that is being accumulated. */
  #line: { readonly led: boolean; readonly firstId: number; lastId: number; count: number } | null = null;
  #lineAt = Number.NEGATIVE_INFINITY;
  #led = false;

  constructor(input: MetricsInput, scope: Scope) {
    this.#input = input;
    this.#lines = new Wake(input.clock, () => tell(scope, 'metrics', { type: 'line.due' }));
    this.#startedAt = input.clock.now();
    this.#changes = new ChangeLines(input.log, input.configuration);
    this.#slowDisk = new SlowDisk(input.clock, input.log);
    for (const { batch, previousLamport } of input.violations) this.#violation(batch, previousLamport);
  }

  get diskUsed(): number | null {
    return this.#diskUsed;
  }

  receive(event: MetricsEvent): void {
    switch (event.type) {
      case 'batch.stored':
        this.#count('batches_stored');
        if (event.batch.baseLamport <= event.previousLamport) this.#violation(event.batch, event.previousLamport);
        return;
      case 'commit.advanced':
        this.#input.trace.committed(event.batches);
        return this.#commit(event);
      case 'backlog.found':
        this.#backlogEnd = event.end;
        return;
      case 'batch.led':
        this.#led = true;
        if (event.messages > 0) this.#commitLatency.add(event.ms, event.messages);
        return;
      case 'configuration.committed':
        return this.#changes.committed(event.configuration);
      case 'batch.acknowledged':
        return this.#sample(event.peer, event.ms);
      case 'messages.taken':
        this.#plain.sent += event.count;
        return;
      case 'fsync.measured':
        this.#count('fsyncs');
        this.#slowDisk.wrote(event.ms);
        return this.#fsync.add(event.ms);
      case 'disk.measured':
        this.#diskUsed = event.usedRatio;
        return;
      case 'election.begun':
        return this.#count('elections_started');
      case 'leader.counted':
        // Hearing from the same leader again after a silence is not a new election.
        if (event.epoch > this.#epoch) this.#elections++;
        this.#epoch = event.epoch;
        if (this.#leaderlessSince !== null) this.#election.add(this.#input.clock.now() - this.#leaderlessSince);
        this.#leaderlessSince = null;
        this.#led = event.self;
        return;
      case 'leader.missed':
        this.#leaderlessSince ??= this.#input.clock.now();
        return;
      case 'frames.counted':
        this.#count('peer_frames_received', event.framesIn);
        this.#count('peer_received_bytes', event.bytesIn);
        this.#count('peer_frames_sent', event.framesOut);
        return this.#count('peer_sent_bytes', event.bytesOut);
      case 'frame.dropped':
        return this.#count('peer_frames_dropped');
      case 'line.due':
        return this.#writeLine();
      case 'metrics.reset':
        return this.#reset();
    }
  }

  #count(name: string, by = 1): void {
    this.#counters[name] = (this.#counters[name] ?? 0) + by;
  }

  #violation(batch: Batch, previousLamport: Lamport): void {
    this.#violations++;
    this.#input.log.write(
      'error',
      'causality_violation',
      'a batch has a lower Lamport time than the batch stored before it',
      {
        first_id: batch.firstId,
        lamport_timestamp: batch.baseLamport,
        previous_lamport: previousLamport,
      },
    );
  }

  /** A client's write counts only at the node that took it, so the sum over all nodes is the total. */
  #countStreamWrite({ tag, firstStep: { head, messages } }: LoggedWrite): void {
    if (head.kind === 'copy') this.#count('copied_bytes', bytesOf(messages));
    if (tag.origin === 0 && !isFollowUp(tag) && head.kind === 'append') this.#count('timers_fired', 1);
    if (tag.origin !== this.#input.self) return;
    if (head.kind === 'refused')
      this.#streamWrites[/^(?:already|nothing)/.test(head.reason) ? 'unchanged' : 'refused']++;
    else if (head.kind !== 'touch' && head.kind !== 'endWait') this.#streamWrites.written++;
  }

  /** The leader appends the messages of timers, so they count as sent by it. */
  #countStreamMessages({ tag, messageCount: count }: LoggedWrite, now: number, isCatchUp: boolean): void {
    this.#streams.add(count, now, isCatchUp);
    if (tag.origin === this.#input.self || (tag.origin === 0 && this.#led)) this.#streams.sent += count;
  }

  #commit({ batches, lastId, streamWrites = [] }: CommitAdvanced): void {
    const now = this.#input.clock.now();
    let messages = 0;
    let catchUpEnd: Lamport = 0;
    for (const { endIndex, endLamport, messageCount } of batches) {
      const isCatchUp = endIndex <= this.#backlogEnd;
      if (isCatchUp) catchUpEnd = endLamport;
      this.#plain.add(messageCount, now, isCatchUp);
      messages += messageCount;
    }
    for (const write of streamWrites) {
      this.#countStreamWrite(write);
      this.#countStreamMessages(write, now, write.firstAt <= catchUpEnd);
    }
    if (messages === 0) return;
    if (this.#input.log.wantsDebug) this.#logEachMessage(batches);
    this.#logRange(lastId - messages + 1, lastId, messages);
  }

  /** Logs a range of committed ids at info level. Ranges are merged so that there are at most ten lines per second. */
  #logRange(firstId: number, lastId: number, count: number): void {
    const led = this.#led;
    if (this.#line && this.#line.led !== led) this.#writeLine();
    if (this.#line) {
      this.#line.lastId = lastId;
      this.#line.count += count;
    } else this.#line = { led, firstId, lastId, count };
    const waitMs = this.#lineAt + linesEveryMs - this.#input.clock.now();
    if (waitMs <= 0) this.#writeLine();
    else this.#lines.by(this.#lineAt + linesEveryMs);
  }
  #writeLine(): void {
    if (!this.#line) return;
    const { led, firstId, lastId, count } = this.#line;
    this.#line = null;
    this.#lineAt = this.#input.clock.now();
    const [event, words] = led
      ? ['message_created', 'committed as leader']
      : ['message_received', 'committed as follower'];
    const which = count === 1 ? `message ${firstId}` : `messages ${firstId} to ${lastId}`;
    this.#input.log.write('info', event as string, `${which} ${words}`, { first_id: firstId, last_id: lastId, count });
  }
  #logEachMessage(batches: readonly Batch[]): void {
    for (const batch of batches.filter(({ type }) => type === 'data')) {
      for (const { write, firstId, firstLamport } of batch.writes()) {
        for (const i of write.contents.keys())
          this.#input.log.write('debug', this.#led ? 'message_created' : 'message_received', `message ${firstId + i}`, {
            id: firstId + i,
            lamport_timestamp: firstLamport + i,
            origin: write.tag.origin,
          });
      }
    }
  }

  #sample(target: NodeId, ms: number): void {
    this.#samples[this.#nextSample++ % samplesMax] = { at: this.#input.clock.now(), target, ms };
  }

  read(): MetricsReading {
    const { clock, self } = this.#input;
    const now = clock.now();
    const samples = this.#samples.filter(({ at }) => now - at <= latencyWindowMs);
    const sorted = new Float64Array(samples.map(({ ms }) => ms)).sort();
    const plain = this.#plain.read(now, now - this.#startedAt);
    return {
      uptimeSeconds: (now - this.#startedAt) / 1000,
      messagesSent: plain.sent,
      messagesReceived: plain.received,
      causalityViolations: this.#violations,
      leaderElections: this.#elections,
      averageLatencyMs: sorted.length === 0 ? 0 : sorted.reduce((sum, ms) => sum + ms, 0) / sorted.length,
      p95LatencyMs: sorted[Math.ceil(sorted.length * 0.95) - 1] ?? 0,
      messagesPerSecond: plain.perSecond,
      streamMessages: this.#streams.read(now, now - this.#startedAt),
      latencyMeasurements: samples.map(({ target, ms }) => ({ source: self, target, ms })),
      histograms: {
        commit_latency: this.#commitLatency.read(),
        fsync: this.#fsync.read(),
        election: this.#election.read(),
      },
      streamWrites: { ...this.#streamWrites },
      counters: { ...this.#counters },
    };
  }
  /** Resets the counters and samples, but not the uptime. Tests use this through `POST /metrics/reset`. */
  #reset(): void {
    this.#plain = new Traffic();
    this.#streams = new Traffic();
    this.#violations = 0;
    this.#elections = 0;
    this.#samples.length = 0;
    this.#nextSample = 0;
    this.#commitLatency = new DurationBuckets(boundsSeconds);
    this.#fsync = new DurationBuckets(boundsSeconds);
    this.#election = new DurationBuckets(boundsSeconds);
    this.#counters = {};
    this.#streamWrites = { ...noStreamWrites };
  }
}

export const metrics: ServiceLogic<MetricsEvent, MetricsInput> = service(
  (input: MetricsInput, scope) => new Metrics(input, scope),
);
