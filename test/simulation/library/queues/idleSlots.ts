/** Checks that no slot of a worker stays empty for long while a job may run (L28). */
import { crashesBeforeAlone, crashesOfSuspect, type Lease, type Leases } from '../leases.ts';
import type { AppProcess } from '../machine.ts';
import type { Row } from './board.ts';
import { prefix } from './drafts.ts';
import type { QueueWorld } from './world.ts';

const maxIdleMs = 2_500;
/** A worker begins a job within this time, or releases it. A job that only goes back and forth is still waiting. */
const pickUpMs = 500;
/** No back-off, and no rest after a hold, is longer with our settings. Only suspects may wait longer. */
const maxBackoffMs = 1_300;

export class IdleSlots {
  readonly #world: QueueWorld;
  readonly #leases: Leases;
  /** For each stream whose next job may run: since when, and which message that is. */
  #waiting = new Map<Row, { readonly since: number; readonly passed: number }>();

  constructor(world: QueueWorld, leases: Leases) {
    this.#world = world;
    this.#leases = leases;
  }

  /** Call it several times a second. */
  check(workers: readonly AppProcess[]): void {
    const { board, journal } = this.#world;
    const before = this.#waiting;
    this.#waiting = new Map();
    for (const row of board.lagging) {
      if (!this.#mayRun(row)) continue;
      const known = before.get(row);
      this.#waiting.set(row, known?.passed === row.passed ? known : { since: journal.now, passed: row.passed });
    }
    const from = journal.now - maxIdleMs;
    const [row] = [...this.#waiting].find(([, { since }]) => since <= from) ?? [];
    if (!row) return;
    for (const worker of workers) {
      const empty = this.#emptySlots(worker, from);
      if (empty <= 0 || this.#isExcused(worker, from)) continue;
      journal.report('L28', `${empty} slots of ${worker.name} were empty for ${maxIdleMs} ms while ${row.name} waited`);
      this.#waiting.clear();
    }
  }

  /** Call it when a handler begins. */
  began(lease: Lease): void {
    const row = this.#world.board.rowOf(lease);
    if (row) this.#waiting.delete(row);
  }

  /** A cancelled job keeps its place under a limit only until its handler has ended. */
  released(lease: Lease): void {
    const { journal, runs } = this.#world;
    const { stream, worker, grantedAt, end } = lease;
    const { machine, killedAt, closedAt = Infinity } = journal.lifeOf(worker);
    const run = runs.under(lease);
    const dueAt = Math.max(end?.at ?? 0, run ? (run.endedAt ?? Infinity) : grantedAt);
    if (journal.now < dueAt + maxIdleMs || killedAt !== undefined || closedAt < dueAt) return;
    if (journal.aftermaths(machine, grantedAt).length === 0)
      journal.report('L28', `${stream} was cancelled, and has kept its place long after its handler had ended`);
  }

  #mayRun(row: Row): boolean {
    const { board, journal, runs } = this.#world;
    const { lease, backsOffSince = -Infinity } = row;
    if (board.pausedAt !== undefined || board.isHeld(row) || journal.now < backsOffSince + maxBackoffMs) return false;
    if (this.#leases.crashesIn(board.groupId, row.id) >= crashesOfSuspect || this.#waitsForReplay(row)) return false;
    const isTaken = lease && !lease.end && (journal.now > lease.grantedAt + pickUpMs || runs.under(lease));
    return !isTaken && board.hasRoomFor(row);
  }

  /** The jobs of a sequence wait for its replayed ones. */
  #waitsForReplay({ name }: Row): boolean {
    const entries = this.#world.ledger.sequences.get(name.slice(`${prefix}sequences/`.length)) ?? [];
    return entries.some(({ isReplayed, effect, cancelledAt }) => isReplayed && !effect && cancelledAt === undefined);
  }

  /** A handler takes up one slot. So at least this many slots have had no handler at any time since `from`. */
  #emptySlots(worker: AppProcess, from: number): number {
    const { runs, settings } = this.#world;
    const used = runs.all.filter(({ process, endedAt = Infinity }) => process === worker && endedAt > from);
    return settings.concurrency - used.length;
  }

  #isExcused({ name, machine, isAlive, isClosing }: AppProcess, from: number): boolean {
    const { journal } = this.#world;
    if (!isAlive || isClosing || journal.lifeOf(name).startedAt > from - pickUpMs) return true;
    const needsProcess = (lease: Lease): boolean =>
      lease.crashes >= crashesBeforeAlone && (lease.end?.at ?? Infinity) > from;
    return journal.aftermaths(machine.name, from).length > 0 || this.#leases.of(name).some(needsProcess);
  }
}
