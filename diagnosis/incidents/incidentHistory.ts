/**
 * Incident history: keeps 7 days of this node's events, its request latencies, and the periods in which it did not run.
 *
 *   log lines ---------------> events --\
 *   request latencies, once a second ----> memory --periodically--> a file, read again at the next start
 *   event loop pauses ------------------/
 *
 * - The history is only for diagnosis. Nothing waits for it, and an error in its file never affects the node.
 * - A wrong wall clock neither moves nor expires a record: see historyClock.ts.
 * - Everything is bounded. Events and slices are limited in number, and the file is compacted when it has grown.
 *
 * Each node keeps only the 1,000 worst delays and absences that it has recorded. If all nodes die at once, the outage may seem to start
 * up to 10 seconds too early.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LogTap } from '../../actors/logTap.ts';
import type { LogFields, LogLines } from '../../actors/ports.ts';
import type { Absence, Calls, Delay, NodePast, Waits } from '../../api/incidentShapes.ts';
import { clockToleranceMs } from '../../protocol/election/agreedTime.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { ClientWaits } from './clientWaits.ts';
import { delayIn, usualIn } from './delays.ts';
import { EventList } from './eventList.ts';
import { HistoryClock, type TimeSources } from './historyClock.ts';
import { type Entry, entriesIn, headerOf, lineOf, moved } from './historyFormat.ts';
import { eventOfLogLine, type UntimedEvent } from './logEvents.ts';
import { aged, isQuiet, type KeptSlice, keptMs, shownOf } from './slices.ts';
import { added, noTally, waitsOf } from './tally.ts';
import { fewSlices, isUnusual, tickMs } from './waits.ts';

/** The file that stores the history. No call waits for the disk to finish a write. */
export interface HistoryFile {
  /** Returns null if there is no file that this release can read. */
  read(): string | null;
  append(text: string): void;
  /** Replaces the whole file. */
  replace(text: string): void;
  /** Resolves when all pending writes have finished. */
  close?(): Promise<void>;
  /** True if a write failed, so the whole file has to be written again. */
  readonly hasLost: boolean;
}
export interface IncidentHistoryOptions extends TimeSources {
  readonly nodeId: NodeId;
  readonly release: string;
  /** If null, the history is kept in memory only. */
  readonly file: HistoryFile | null;
}

export type KeptPast = Pick<NodePast, 'events' | 'slices' | 'absences' | 'delays'> & { readonly since: number };

/** Events, absences and delays are also reported this far outside the requested period: twice the longest lull in an outage. */
export const contextMs = 80_000;
/** An event loop lag above this is a pause of the process, not an ordinary delay. */
const pauseMs = 100;
/** How often an idle node writes a liveness marker to the file. */
const livenessMarkerMs = 10_000;
const maxFlushMs = 200;
const ageMs = 60_000;
/** The limit for absences, and for delays. Beyond it, the least important ones are dropped. */
const maxSpans = 1000;
const minCompactionBytes = 512 * 1024;
/** If the last run's records reach further than this into the future, they come from a wrong clock, and not from one that was set back. */
const maxSetBackMs = 3_600_000;

const endOf = (entries: readonly Entry[]): number => entries.reduce((latest, { until }) => Math.max(latest, until), 0);

/** If the clocks were set back while the node was down, moves the entries of its earlier runs to before this one's start. */
function before(startedAt: number, entries: readonly Entry[]): readonly Entry[] {
  const aheadMs = endOf(entries) - startedAt;
  return aheadMs > 0 && aheadMs <= maxSetBackMs ? entries.map((entry) => moved(entry, -aheadMs - 1)) : entries;
}

const entryOf = (delay: Delay): Entry => ({ kind: 'delay', from: delay.from, until: delay.to, delay });

/** Drops the spans that are too old, and the lightest ones if there are too many. Of equal ones, the newest are kept. */
function worstOf<T extends Absence | Delay>(spans: readonly T[], now: number, weightOf: (span: T) => number): T[] {
  const recent = spans.filter(({ to }) => now - to < keptMs);
  const kept = new Set([...recent].sort((a, b) => weightOf(a) - weightOf(b)).slice(-maxSpans));
  return recent.filter((span) => kept.has(span));
}

export class IncidentHistory {
  readonly waits = { writes: new ClientWaits(), reads: new ClientWaits() } as const;
  readonly #options: IncidentHistoryOptions;
  readonly #clock: HistoryClock;
  #events = new EventList();
  #slices: KeptSlice[] = [];
  #absences: Absence[] = [];
  #delays: Delay[] = [];
  #since = 0;
  /** While the clock is provisional: the entries of earlier runs, when the last of them ended, this run's start, and the entries of this run. */
  #provisional: {
    readonly earlier: readonly Entry[];
    readonly lastAt: number;
    readonly startedAt: number;
    readonly own: Entry[];
  } | null = null;
  /** When and how the previous run ended. Cleared once the node serves requests. */
  #away: Absence | null = null;
  #serves = false;
  readonly #doubtful: { at: number; readonly observed: UntimedEvent }[] = [];
  #sliceFrom: number;
  #recentWrites = noTally;
  #unsaved: Entry[] = [];
  #savedAt = 0;
  #agedAt = 0;
  #savedBytes = 0;
  #grownBytes = 0;
  #isPutOff = false;

  constructor(options: IncidentHistoryOptions) {
    this.#options = options;
    const text = options.file?.read() ?? null;
    const stored = text === null ? [] : entriesIn(text);
    this.#clock = new HistoryClock(options, endOf(stored) + 1, {
      settled: (ms) => this.#correct(ms),
      stepped: (ms) => this.#move(ms),
    });
    const now = this.now();
    const entries = before(now, stored);
    const lastAt = endOf(entries);
    this.#sliceFrom = now;
    this.#load(entries, now);
    if (this.#clock.isProvisional) this.#provisional = { earlier: entries, lastAt, startedAt: now, own: [] };
    const last = this.#events.all.findLast(({ kind }) => kind === 'stopping' || kind === 'started');
    if (lastAt > 0 && lastAt < now) {
      this.#away = { from: lastAt, to: now, kind: last?.kind === 'stopping' ? 'stopped' : 'died' };
    }
    this.#rewrite();
  }

  /** The present, by the clock that all records use. */
  now(): number {
    return this.#clock.now();
  }

  /** Wraps the node's logger, so that the history sees every log line. */
  listening(lines: LogLines): LogLines {
    return new LogTap(lines, (event, _message, fields) => this.#heard(event, fields));
  }

  /** Call this once a second. */
  pulse(): void {
    // After a pause, skip one tick. The requests that arrived during the pause have not been read yet, and without them the
    // slice would look fast.
    this.#isPutOff = !this.#isPutOff && this.now() - this.#sliceFrom > 1.5 * tickMs;
    if (!this.#isPutOff) this.tick();
  }
  stopping(): void {
    this.#keep({ kind: 'stopping' });
    this.#save();
  }
  /** Saves the history before the process kills itself. It does not wait long for a slow disk. */
  async flush(): Promise<void> {
    this.#save();
    await Promise.race([this.#options.file?.close?.(), sleep(maxFlushMs)]);
  }
  stop(): void {
    this.tick();
    this.#save();
  }

  /** Reports that the event loop was blocked for the last `ms` milliseconds. */
  paused(ms: number): void {
    if (ms < pauseMs || !this.#serves) return;
    const now = this.now();
    this.#absent({ from: Math.round(now - ms), to: now, kind: 'paused' });
  }

  /** Ends the current slice. */
  tick(): void {
    const now = this.now();
    this.#settleDoubts();
    const clock = this.#clock.monotonicNow();
    const slice = {
      from: this.#sliceFrom,
      ms: now - this.#sliceFrom,
      writes: this.waits.writes.take(clock),
      reads: this.waits.reads.take(clock),
    };
    this.#sliceFrom = now;
    this.#recentWrites = added([this.#recentWrites, slice.writes]);
    if (!isQuiet(slice) && slice.ms > 0) {
      this.#slices.push(slice);
      this.#record({ kind: 'slice', from: slice.from, until: now, slice });
      this.#findDelays([slice]);
    }
    if (now - this.#agedAt >= ageMs) {
      if (this.#options.file?.hasLost) this.#rewrite();
      else this.#age(now);
    }
    if (this.#unsaved.length > 0 || now - this.#savedAt >= livenessMarkerMs) this.#save();
  }

  /** Returns the write latencies since the previous call, for the dashboard's chart. */
  takeRecentWrites(): Waits {
    const writes = waitsOf(this.#recentWrites);
    this.#recentWrites = noTally;
    return writes;
  }

  past(from: number, to: number): KeptPast {
    const now = this.now();
    const away = this.#away ? [{ ...this.#away, to: now }] : [];
    const { since, events } = this.#events.shown(from - contextMs, to + contextMs);
    const isNear = (span: Absence | Delay): boolean => span.to >= from - contextMs && span.from <= to + contextMs;
    return {
      since: Math.max(this.#since, since),
      events,
      slices: shownOf(this.#slices, from, to),
      absences: [...this.#absences, ...away].filter(isNear),
      delays: this.#delays.filter(isNear),
    };
  }

  #findDelays(slices: readonly KeptSlice[]): void {
    for (const calls of ['writes', 'reads'] as const) {
      const slow = slices.filter(({ [calls]: { failed, maxMs } }) => isUnusual({ failed, max_ms: maxMs }, 0));
      const usualMs = slow.length > 0 ? usualIn(this.#slices, calls) : 0;
      for (const slice of slow) {
        const delay = delayIn(slice, calls, usualMs, this.#lastDelay(calls));
        if (delay.is_usual && this.#slices.length > fewSlices) continue;
        this.#putDelay(delay);
        this.#record(entryOf(delay));
      }
    }
  }
  #lastDelay(calls: Calls): Delay | undefined {
    return this.#delays.findLast((delay) => delay.calls === calls);
  }
  /** A delay that has grown replaces its earlier version. */
  #putDelay(delay: Delay): void {
    const last = this.#lastDelay(delay.calls);
    if (last?.from === delay.from) this.#delays.splice(this.#delays.lastIndexOf(last), 1);
    this.#delays.push(delay);
  }

  /** A slow disk or link may really have been a pause of this process. That is only known a moment later, so we decide here. */
  #settleDoubts(): void {
    for (const { at, observed } of this.#doubtful.splice(0)) {
      const ms = observed.ms ?? 0;
      const pausedMs = this.#absences.reduce(
        (sum, absence) => sum + Math.max(0, Math.min(absence.to, at) - Math.max(absence.from, at - ms)),
        0,
      );
      if (pausedMs < ms / 2) this.#keep(observed, at);
    }
  }

  #heard(event: string, fields?: LogFields): void {
    const { nodeId, release } = this.#options;
    if (event === 'node_started') this.#begin(release);
    const observed = eventOfLogLine(nodeId, event, fields);
    if (!observed || this.#isOld(observed)) return;
    if (observed.kind === 'disk_slow' || observed.kind === 'link_slow')
      this.#doubtful.push({ at: this.now(), observed });
    else this.#keep(observed);
  }
  /** Whether a link event only repeats the last one, as happens while an unreachable peer is redialled. */
  #isOld({ kind, peer }: UntimedEvent): boolean {
    if (kind !== 'link_up' && kind !== 'link_down') return false;
    const last = this.#events.all.findLast(
      (event) =>
        event.kind === 'started' || ((event.kind === 'link_up' || event.kind === 'link_down') && event.peer === peer),
    );
    return (last?.kind === 'link_up' ? 'link_up' : 'link_down') === kind;
  }

  #begin(release: string): void {
    if (this.#away) this.#absent({ ...this.#away, to: this.now() });
    this.#away = null;
    this.#serves = true;
    this.#keep({ kind: 'started', release });
  }

  #keep(observed: UntimedEvent, at = this.now()): void {
    const event = this.#events.add(at, observed);
    this.#record({ kind: 'event', from: event.at, until: event.until ?? event.at, event });
  }
  #absent(absence: Absence): void {
    this.#absences.push(absence);
    this.#record({ kind: 'absence', from: absence.from, until: absence.to, absence });
  }

  // ------------------------------------------------------------------------------------------------------ the file

  #record(entry: Entry): void {
    this.#unsaved.push(entry);
    this.#provisional?.own.push(entry);
  }

  #load(entries: readonly Entry[], now: number): void {
    this.#events = new EventList();
    this.#slices = [];
    this.#absences = [];
    this.#delays = [];
    for (const entry of entries) this.#take(entry);
    // A file without delays still shows them in its slices.
    if (this.#delays.length === 0) this.#findDelays(this.#slices);
    this.#since = entries.reduce((earliest, { from }) => Math.min(earliest, from), now);
  }

  /** Moves this run's records to the agreed time. Earlier ones that still lie in the future come from a wrong clock, and are dropped. */
  #correct(ms: number): void {
    const provisional = this.#provisional;
    this.#provisional = null;
    if (!provisional || Math.abs(ms) <= clockToleranceMs) return;
    const now = this.now();
    const earlier = before(provisional.startedAt + ms, provisional.earlier).filter(({ until }) => until <= now);
    const own = provisional.own.map((unmoved): Entry => {
      const entry = moved(unmoved, ms);
      if (entry.kind !== 'absence' || entry.absence.kind === 'paused') return entry;
      // A run begins with the node's absence, which starts where the earlier runs end.
      const from = Math.min(endOf(earlier) || entry.from, entry.until);
      return { ...entry, from, absence: { ...entry.absence, from } };
    });
    this.#load([...earlier, ...own], now);
    this.#resume(ms);
  }

  /** Moves all records along with a step of the agreed time, so that they keep their order and their distances. */
  #move(ms: number): void {
    const since = Math.max(this.#since, this.#events.wholeSince);
    this.#load(
      this.#entries().map((entry) => moved(entry, ms)),
      this.now(),
    );
    this.#since = since + ms;
    if (this.#away) this.#away = { ...this.#away, from: this.#away.from + ms };
    this.#resume(ms);
  }

  /** Goes on recording after the records were moved by `ms`. */
  #resume(ms: number): void {
    this.#sliceFrom += ms;
    this.#savedAt += ms;
    for (const doubt of this.#doubtful) doubt.at += ms;
    this.#rewrite();
  }

  #take(entry: Entry): void {
    if (entry.kind === 'event') this.#events.put(entry.event);
    if (entry.kind === 'slice') this.#slices.push(entry.slice);
    if (entry.kind === 'absence') this.#absences.push(entry.absence);
    if (entry.kind === 'delay') this.#putDelay(entry.delay);
  }

  #age(clockNow: number): void {
    this.#agedAt = clockNow;
    // A provisional clock may be years ahead, and would then expire everything.
    const now = Math.min(clockNow, this.#provisional?.lastAt ?? clockNow);
    this.#events.age(now);
    this.#slices = aged(this.#slices, now);
    this.#absences = worstOf(this.#absences, now, ({ kind, from, to }) => (kind === 'paused' ? to - from : keptMs));
    this.#delays = worstOf(this.#delays, now, ({ max_ms, failed }) => max_ms + (failed > 0 ? tickMs : 0));
  }

  #save(): void {
    if (this.#away) return;
    const now = this.now();
    this.#savedAt = now;
    const sign: Entry = { kind: 'sign', from: now, until: now };
    const text = [...this.#unsaved, sign].map(lineOf).join('');
    this.#unsaved = [];
    this.#grownBytes += text.length;
    if (this.#grownBytes > Math.max(minCompactionBytes, this.#savedBytes)) this.#rewrite();
    else this.#options.file?.append(text);
  }
  /** Compacts the file. It shrinks because old slices have been merged. */
  #rewrite(): void {
    const now = this.now();
    this.#age(now);
    this.#unsaved = [];
    const { file, nodeId } = this.#options;
    if (!file) return;
    const livedAt = this.#away?.from ?? now; // Until the node serves, keep the previous run's last marker.
    const entries: Entry[] = [...this.#entries(), { kind: 'sign', from: livedAt, until: livedAt }];
    const text = headerOf(nodeId) + entries.map(lineOf).join('');
    this.#savedBytes = text.length;
    this.#grownBytes = 0;
    file.replace(text);
  }
  #entries(): readonly Entry[] {
    return [
      ...this.#events.all.map(
        (event): Entry => ({ kind: 'event', from: event.at, until: event.until ?? event.at, event }),
      ),
      ...this.#slices.map((slice): Entry => ({ kind: 'slice', from: slice.from, until: slice.from, slice })),
      ...this.#absences.map((absence): Entry => ({ kind: 'absence', from: absence.from, until: absence.to, absence })),
      ...this.#delays.map(entryOf),
    ];
  }
}
