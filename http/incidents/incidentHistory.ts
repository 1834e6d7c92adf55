/**
 * Incident history: keeps 7 days of this node's events, its request latencies, and the periods in which it did not run.
 *
 *   log lines ---------------> events --\
 *   request latencies, once a second ----> memory --periodically--> a file, read again at the next start
 *   event loop pauses ------------------/
 *
 * - The history is only for diagnosis. Nothing waits for it, and an error in its file never affects the node.
 * - Everything is bounded. Events and slices are limited in number, and the file is compacted when it has grown.
 */
import type { LogFields, LogLines } from '../../actors/ports.ts';
import type { NodeId } from '../../actors/protocol/epoch.ts';
import { pauseMs } from '../metrics/eventLoop.ts';
import { ClientWaits } from './clientWaits.ts';
import { EventList } from './eventList.ts';
import { type Entry, entriesIn, headerOf, lineOf } from './historyFormat.ts';
import { eventOfLogLine, LogTap, type UntimedEvent } from './logTap.ts';
import { aged, isQuiet, type KeptSlice, keptMs, shownOf } from './slices.ts';
import type { Absence, NodePast } from './view.ts';

/** The file that stores the history. No call waits for the disk to finish a write. */
export interface HistoryFile {
  /** Returns null if there is no file that this release can read. */
  read(): string | null;
  append(text: string): void;
  /** Replaces the whole file. */
  replace(text: string): void;
  /** True if a write failed, so the whole file has to be written again. */
  readonly hasLost: boolean;
}
export interface IncidentHistoryOptions {
  readonly nodeId: NodeId;
  readonly release: string;
  /** If null, the history is kept in memory only. */
  readonly file: HistoryFile | null;
  /** Returns milliseconds since the Unix epoch. */
  readonly now?: () => number;
}

export type KeptPast = Pick<NodePast, 'events' | 'slices' | 'absences'> & { readonly since: number };
export type Calls = 'writes' | 'reads';

const tickMs = 1000;
/** How often an idle node writes a liveness marker to the file. */
const livenessMarkerMs = 10_000;
const ageMs = 60_000;
const maxAbsences = 1000;
const minCompactionBytes = 512 * 1024;

export class IncidentHistory {
  readonly waits = { writes: new ClientWaits(), reads: new ClientWaits() } as const;
  readonly #options: IncidentHistoryOptions;
  readonly #now: () => number;
  readonly #events = new EventList();
  #slices: KeptSlice[] = [];
  #absences: Absence[] = [];
  readonly #since: number;
  /** When and how the previous run ended. Cleared once the node serves requests. */
  #away: Absence | null = null;
  #serves = false;
  readonly #doubtful: { readonly at: number; readonly observed: UntimedEvent }[] = [];
  #sliceFrom: number;
  #unsaved: Entry[] = [];
  #savedAt = 0;
  #agedAt = 0;
  #savedBytes = 0;
  #grownBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: IncidentHistoryOptions) {
    this.#options = options;
    this.#now = options.now ?? Date.now;
    const now = this.#now();
    this.#sliceFrom = now;
    const text = options.file?.read() ?? null;
    const entries = text === null ? [] : entriesIn(text);
    for (const entry of entries) this.#take(entry);
    const last = this.#events.all.findLast(({ kind }) => kind === 'stopping' || kind === 'started');
    const lastAt = entries.reduce((latest, { until }) => Math.max(latest, until), 0);
    if (lastAt > 0 && lastAt < now) {
      this.#away = { from: lastAt, to: now, kind: last?.kind === 'stopping' ? 'stopped' : 'died' };
    }
    this.#since = entries.reduce((earliest, { from }) => Math.min(earliest, from), now);
    this.#rewrite();
  }

  /** Wraps the node's logger, so that the history sees every log line. */
  listening(lines: LogLines): LogLines {
    return new LogTap(lines, (event, fields) => this.#heard(event, fields));
  }

  start(): void {
    let isPutOff = false;
    this.#timer = setInterval(() => {
      // After a pause, skip one tick. The requests that arrived during the pause have not been read yet, and without them the
      // slice would look fast.
      isPutOff = !isPutOff && this.#now() - this.#sliceFrom > 1.5 * tickMs;
      if (!isPutOff) this.tick();
    }, tickMs).unref();
  }
  stopping(): void {
    this.#keep({ kind: 'stopping' });
    this.#save();
  }
  stop(): void {
    clearInterval(this.#timer);
    this.tick();
    this.#save();
  }

  /** Reports that the event loop was blocked for the last `ms` milliseconds. */
  paused(ms: number): void {
    if (ms < pauseMs || !this.#serves) return;
    const now = this.#now();
    this.#absent({ from: Math.round(now - ms), to: now, kind: 'paused' });
  }

  /** Runs once a second. */
  tick(): void {
    this.#settleDoubts();
    const now = this.#now();
    const clock = performance.now();
    const slice = {
      from: this.#sliceFrom,
      ms: now - this.#sliceFrom,
      writes: this.waits.writes.take(clock),
      reads: this.waits.reads.take(clock),
    };
    this.#sliceFrom = now;
    if (!isQuiet(slice) && slice.ms > 0) {
      this.#slices.push(slice);
      this.#unsaved.push({ kind: 'slice', from: slice.from, until: now, slice });
    }
    if (now - this.#agedAt >= ageMs) {
      if (this.#options.file?.hasLost) this.#rewrite();
      else this.#age(now);
    }
    if (this.#unsaved.length > 0 || now - this.#savedAt >= livenessMarkerMs) this.#save();
  }

  past(from: number, to: number): KeptPast {
    const now = this.#now();
    const away = this.#away ? [{ ...this.#away, to: now }] : [];
    return {
      since: Math.max(this.#since, this.#events.wholeSince),
      events: this.#events.shown(from, to),
      slices: shownOf(this.#slices, from, to),
      absences: [...this.#absences, ...away].filter((absence) => absence.to >= from && absence.from <= to),
    };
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
      this.#doubtful.push({ at: Math.round(this.#now()), observed });
    else this.#keep(observed);
  }
  /** Whether a link event only repeats the last one, as happens while an unreachable peer is redialled. */
  #isOld({ kind, peer }: { readonly kind: string; readonly peer?: NodeId }): boolean {
    if (kind !== 'link_up' && kind !== 'link_down') return false;
    const last = this.#events.all.findLast(
      (event) =>
        event.kind === 'started' || ((event.kind === 'link_up' || event.kind === 'link_down') && event.peer === peer),
    );
    return (last?.kind === 'link_up' ? 'link_up' : 'link_down') === kind;
  }

  #begin(release: string): void {
    if (this.#away) this.#absent({ ...this.#away, to: this.#now() });
    this.#away = null;
    this.#serves = true;
    this.#keep({ kind: 'started', release });
  }

  #keep(observed: UntimedEvent, at = Math.round(this.#now())): void {
    const event = this.#events.add(at, observed);
    this.#unsaved.push({ kind: 'event', from: event.at, until: event.until ?? event.at, event });
  }
  #absent(absence: Absence): void {
    this.#absences.push(absence);
    this.#unsaved.push({ kind: 'absence', from: absence.from, until: absence.to, absence });
  }

  // ------------------------------------------------------------------------------------------------------ the file

  #take(entry: Entry): void {
    if (entry.kind === 'event') this.#events.put(entry.event);
    if (entry.kind === 'slice') this.#slices.push(entry.slice);
    if (entry.kind === 'absence') this.#absences.push(entry.absence);
  }

  #age(now: number): void {
    this.#agedAt = now;
    this.#events.age(now);
    this.#slices = aged(this.#slices, now);
    this.#absences = this.#absences.filter(({ to }) => now - to < keptMs).slice(-maxAbsences);
  }

  #save(): void {
    if (this.#away) return;
    const now = this.#now();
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
    const now = this.#now();
    this.#age(now);
    this.#unsaved = [];
    const { file, nodeId } = this.#options;
    if (!file) return;
    const livedAt = this.#away?.from ?? now; // Until the node serves, keep the previous run's last marker.
    const entries: Entry[] = [
      ...this.#events.all.map(
        (event): Entry => ({ kind: 'event', from: event.at, until: event.until ?? event.at, event }),
      ),
      ...this.#slices.map((slice): Entry => ({ kind: 'slice', from: slice.from, until: slice.from, slice })),
      ...this.#absences.map((absence): Entry => ({ kind: 'absence', from: absence.from, until: absence.to, absence })),
      { kind: 'sign', from: livedAt, until: livedAt },
    ];
    const text = headerOf(nodeId) + entries.map(lineOf).join('');
    this.#savedBytes = text.length;
    this.#grownBytes = 0;
    file.replace(text);
  }
}
