/**
 * Collects this node's measurements and its peers' vitals. At each heartbeat, it works out the agreed time (R101) and this node's
 * symptom (R100) from them. It reads no clock; the ballot passes the time in.
 */
import type { NodeId } from '../epoch.ts';
import type { Vitals } from '../formats/vitals.ts';
import { type AgreedTime, agreeOnTime, type ClockReading, clockToleranceMs, isSettled } from './agreedTime.ts';
import { type Fitness, fitnessOf, type Symptom, symptomIn } from './fitness.ts';
import { Lapses } from './lapses.ts';
import type { PeerTable } from './peerTable.ts';
import { RecentPauses, RecentWrites } from './recent.ts';

interface Report {
  readonly vitals: Vitals;
  readonly clock: ClockReading | undefined;
  readonly at: number;
}

/** What a peer has reported counts for this long. */
const reportMs = 3000;
/** A symptom must last this long before it counts, and so must its end. Clocks that jump together need a moment to find that out. */
const confirmMs = 1000;

export class Checkup {
  readonly lapses: Lapses;
  readonly writes = new RecentWrites();
  readonly pauses = new RecentPauses();
  /** It is null while there is no other clock to compare with. */
  time: AgreedTime | null = null;
  /** The result of the last examination. */
  own: Omit<Vitals, 'wallMs' | 'lapses'> = { aheadMs: null, writeMs: null, pauseMs: 0, symptom: null };

  readonly #table: PeerTable;
  readonly #stableMs: number;
  readonly #reports = new Map<NodeId, Report>();
  /** The origin of the last time that was settled. */
  #remembered: number | null = null;
  /** Since when the signs have contradicted the verdict. */
  #doubtedSince: number | null = null;

  constructor(table: PeerTable, stableMs: number) {
    this.#table = table;
    this.#stableMs = stableMs;
    this.lapses = new Lapses(stableMs);
  }

  /** `roundTripMs` is negative if the ping has none. Returns whether it says something new about the peer's clock. */
  noteVitals(id: NodeId, vitals: Vitals, roundTripMs: number, now: number): boolean {
    this.lapses.merge(vitals.lapses, now);
    const known = this.#reportOf(id, now)?.clock;
    const reading = roundTripMs < 0 ? undefined : { id, origin: vitals.wallMs + roundTripMs / 2 - now, roundTripMs };
    const isNews =
      !!reading && (!known || Math.abs(reading.origin - known.origin) > clockToleranceMs + roundTripMs / 2);
    // A ping that was held up says little about the time.
    const clock = isNews || (reading && roundTripMs <= clockToleranceMs) ? reading : known;
    this.#reports.set(id, { vitals, clock, at: now });
    return isNews;
  }
  forget(id: NodeId): void {
    this.#reports.delete(id);
  }
  /** It is undefined for a peer that is silent, or whose release has no vitals. */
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

  /** `wallMs` is this node's wall clock, or null if all nodes share it. */
  compareClocks(wallMs: number | null, now: number): void {
    const table = this.#table;
    const reports = this.#votersReports(now);
    const theirs = reports.flatMap(({ clock }) => clock ?? []);
    const isAlone = table.decides((id) => id === table.self) || (theirs.length === 0 && this.#remembered === null);
    if (wallMs === null || isAlone) {
      this.time = null;
      return;
    }
    const clocks = [{ id: table.self, origin: wallMs - now, roundTripMs: 0 }, ...theirs];
    this.time = agreeOnTime(clocks, (is) => table.decides(is), this.#remembered ?? rememberedIn(reports));
    if (isSettled(this.time)) this.#remembered = this.time.earliest;
  }

  /** Runs at each heartbeat. `waitingMs` is how long this node's oldest unfinished write has been waiting. */
  examine(wallMs: number | null, waitingMs: number, now: number): void {
    this.compareClocks(wallMs, now);
    const { time } = this;
    const isKnown = wallMs !== null && time !== null && isSettled(time);
    const clock = isKnown ? { aheadMs: wallMs - now - time.earliest, toleranceMs: time.toleranceMs } : null;
    const writeMs = this.writes.medianMs(now);
    const othersWriteMs = this.#votersReports(now).flatMap(({ vitals }) => vitals.writeMs ?? []);
    const found = symptomIn({ clock, writeMs, othersWriteMs, waitingMs }, this.own.symptom);
    const symptom = this.#confirmed(found, now);
    this.own = { aheadMs: clock?.aheadMs ?? null, writeMs, pauseMs: this.pauses.recurringMs(now), symptom };
  }

  #confirmed(found: Symptom | null, now: number): Symptom | null {
    const had = this.own.symptom;
    const isChange = (found === null) !== (had === null);
    this.#doubtedSince = isChange ? (this.#doubtedSince ?? now) : null;
    if (this.#doubtedSince !== null && now - this.#doubtedSince < confirmMs) return had;
    this.#doubtedSince = null;
    if (had && !found) this.lapses.noteRecovery(this.#table.self, had.cause, now);
    return found;
  }
}

/** A node that has just started takes the agreed time from a peer. */
function rememberedIn(reports: readonly Report[]): number | null {
  for (const { clock, vitals } of reports) if (clock && vitals.aheadMs !== null) return clock.origin - vitals.aheadMs;
  return null;
}
