/**
 * Collects this node's measurements and its peers' vitals. At each heartbeat, it works out the agreed time (R101), the pace of the
 * disks (R110) and this node's symptom (R100) from them. It reads no clock; the ballot passes the time in.
 */
import type { NodeId } from '../epoch.ts';
import type { Vitals } from '../formats/vitals.ts';
import {
  type AgreedTime,
  agreeOnTime,
  type ClockReading,
  clockToleranceMs,
  type Decides,
  isSettled,
} from './agreedTime.ts';
import { type DiskReading, paceOf, reportedWriteMs, type SlowDisks, slowDisksAmong } from './diskPace.ts';
import { type Fitness, fitnessOf, type Symptom, symptomIn } from './fitness.ts';
import { Lapses } from './lapses.ts';
import type { PeerTable } from './peerTable.ts';
import { RecentPauses, RecentWrites } from './recent.ts';

interface Report {
  readonly vitals: Vitals;
  readonly clock: ClockReading | undefined;
  readonly at: number;
  /** A peer that has just started needs a moment to learn the agreed time. Until then, it means nothing that it knows none. */
  readonly learnsUntil: number | undefined;
}

/** How long this node's oldest unfinished write and read have been waiting. */
export interface DiskWaits {
  readonly waitingMs: number;
  readonly readingMs: number;
}

/** What a peer has reported counts for this long. */
const reportMs = 3000;
/** A symptom must last this long before it counts, and so must its end. Clocks that jump together need a moment to find that out. */
const confirmMs = 1000;

/** A finding that changes only once the signs have contradicted it for a while. */
class Confirmed<Finding> {
  finding: Finding | null = null;
  #doubtedSince: number | null = null;

  note(found: Finding | null, now: number): void {
    const isChange = (found === null) !== (this.finding === null);
    this.#doubtedSince = isChange ? (this.#doubtedSince ?? now) : null;
    if (this.#doubtedSince !== null && now - this.#doubtedSince < confirmMs) return;
    this.#doubtedSince = null;
    this.finding = found;
  }
}

export class Checkup {
  readonly lapses: Lapses;
  readonly writes = new RecentWrites();
  readonly pauses = new RecentPauses();
  /** It is null while there is no other clock to compare with. */
  time: AgreedTime | null = null;
  /** The result of the last examination. */
  own: Omit<Vitals, 'wallMs' | 'lapses'> = { aheadMs: null, writeMs: null, pauseMs: 0, symptom: null };
  /** The median of this node's recent writes, or null if there were too few. */
  medianWriteMs: number | null = null;
  /** How long a majority of the voters takes for a write, or 0 if their disks are quick. */
  paceMs = 0;

  readonly #table: PeerTable;
  readonly #stableMs: number;
  readonly #reports = new Map<NodeId, Report>();
  readonly #decides: Decides = (is) => this.#table.decides(is);
  /** The origin of the last time that a majority confirmed. It is null once that is disputed, and undefined before there was one. */
  #remembered: number | null | undefined;
  #examinedAt = 0;
  readonly #symptom = new Confirmed<Symptom>();
  readonly #slowDisks = new Confirmed<SlowDisks>();

  constructor(table: PeerTable, stableMs: number) {
    this.#table = table;
    this.#stableMs = stableMs;
    this.lapses = new Lapses(stableMs);
  }

  /** `roundTripMs` is negative if the ping has none. Returns whether it says something new about the peer's clock. */
  noteVitals(id: NodeId, vitals: Vitals, roundTripMs: number, now: number): boolean {
    this.lapses.merge(vitals.lapses, now);
    const last = this.#reportOf(id, now);
    const known = last?.clock;
    const reading = roundTripMs < 0 ? undefined : readingOf(id, vitals, roundTripMs, now);
    const isNews =
      !!reading && (!known || Math.abs(reading.origin - known.origin) > clockToleranceMs + roundTripMs / 2);
    // A ping that was held up says little about the time.
    const clock = isNews || (reading && roundTripMs <= clockToleranceMs) ? reading : known;
    const learnsUntil =
      vitals.aheadMs !== null ? now : (last?.learnsUntil ?? (reading && now + confirmMs + roundTripMs));
    this.#reports.set(id, { vitals, clock, at: now, learnsUntil });
    return isNews;
  }
  forget(id: NodeId): void {
    this.#reports.delete(id);
  }
  /** It is undefined for a peer that is silent. */
  vitalsOf(id: NodeId, now: number): Vitals | undefined {
    return this.#reportOf(id, now)?.vitals;
  }
  #reportOf(id: NodeId, now: number): Report | undefined {
    const report = this.#reports.get(id);
    return report && now - report.at <= reportMs ? report : undefined;
  }
  #votersReports(now: number): Report[] {
    return this.#table.voters.flatMap((id) => this.#reportOf(id, now) ?? []);
  }

  fitnessOf(id: NodeId, now: number): Fitness {
    const symptom = (id === this.#table.self ? this.own : this.vitalsOf(id, now))?.symptom ?? null;
    return fitnessOf(symptom, this.lapses.of(id, now), this.#stableMs);
  }

  /** The disks that slow down the whole cluster, if this node's is one of them. */
  get slowDisks(): SlowDisks | null {
    return this.#slowDisks.finding;
  }

  /** `wallMs` is this node's wall clock, or null if all nodes share it. */
  compareClocks(wallMs: number | null, now: number): void {
    const { self } = this.#table;
    const theirs = this.#votersReports(now).flatMap((report) => clockIn(report, now) ?? []);
    // A node that has just started takes the agreed time from a peer.
    if (this.#remembered === undefined)
      this.#remembered = theirs.find(({ believed }) => typeof believed === 'number')?.believed;
    const remembered = this.#remembered ?? null;
    const isAlone = this.#decides((id) => id === self) || (theirs.length === 0 && remembered === null);
    if (wallMs === null || isAlone) {
      this.time = null;
      return;
    }
    this.time = agreeOnTime([{ id: self, origin: wallMs - now, roundTripMs: 0 }, ...theirs], this.#decides, remembered);
    if (this.time.isConfirmed) this.#remembered = this.time.earliest;
    else if (remembered !== null && !isSettled(this.time)) this.#remembered = null;
  }

  /** Runs at each heartbeat. */
  examine(wallMs: number | null, waits: DiskWaits, now: number): void {
    this.compareClocks(wallMs, now);
    const { time } = this;
    const isKnown = wallMs !== null && time !== null && isSettled(time);
    const clock = isKnown ? { aheadMs: wallMs - now - time.earliest, toleranceMs: time.toleranceMs } : null;
    this.medianWriteMs = this.writes.medianMs(now);
    const disk = { ...waits, medianMs: this.medianWriteMs, lastMs: this.writes.lastMs(now) };
    const writeMs = reportedWriteMs(disk);
    const others = this.#othersDisks(now);
    const paceMs = paceOf([{ id: this.#table.self, writeMs: writeMs ?? 0 }, ...others], this.#decides);
    // The pace falls gradually, because slow writes may still be under way when the first disks are quick again.
    this.paceMs = Math.max(paceMs, this.paceMs - (now - this.#examinedAt));
    this.#examinedAt = now;
    const othersWriteMs = this.#votersReports(now).flatMap(({ vitals }) =>
      hangs(vitals) ? [] : (vitals.writeMs ?? []),
    );

    const had = this.#symptom.finding;
    this.#symptom.note(symptomIn({ ...disk, clock, othersWriteMs, paceMs: this.paceMs }, had), now);
    const symptom = this.#symptom.finding;
    if (had && !symptom) this.lapses.noteRecovery(this.#table.self, had.cause, now);
    this.own = { aheadMs: clock?.aheadMs ?? null, writeMs, pauseMs: this.pauses.recurringMs(now), symptom };
    this.#slowDisks.note(this.#findSlowDisks(others, now), now);
  }

  /** A voter that reports no write time counts as quick. */
  #othersDisks(now: number): DiskReading[] {
    const table = this.#table;
    const reporting = table.voters.filter((id) => table.up(id, now, reportMs));
    return reporting.map((id) => ({ id, writeMs: this.vitalsOf(id, now)?.writeMs ?? 0 }));
  }

  /** Only a median tells slow disks from one slow write, so a node needs its own as evidence. A disk that hangs is reported as that. */
  #findSlowDisks(others: readonly DiskReading[], now: number): SlowDisks | null {
    const { self } = this.#table;
    if (hangs(this.own) || !this.#table.configuration.ids.includes(self)) return null;
    const working = others.filter(({ id }) => !hangs(this.vitalsOf(id, now)));
    const disks = [{ id: self, writeMs: this.medianWriteMs ?? 0 }, ...working];
    const slow = slowDisksAmong(disks, this.#decides, this.slowDisks);
    return slow?.nodes.includes(self) ? slow : null;
  }
}

const hangs = (vitals: Pick<Vitals, 'symptom'> | undefined): boolean => vitals?.symptom?.cause === 'hungDisk';

function readingOf(id: NodeId, { wallMs, aheadMs }: Vitals, roundTripMs: number, now: number): ClockReading {
  const origin = wallMs + roundTripMs / 2 - now;
  return { id, origin, roundTripMs, believed: aheadMs === null ? null : origin - aheadMs };
}

const clockIn = ({ clock, learnsUntil = 0 }: Report, now: number): ClockReading | undefined =>
  clock?.believed === null && now < learnsUntil ? { ...clock, believed: undefined } : clock;
