/**
 * Logs when a node becomes sick, begins to recover, or is fit again (R100). Each node does so for all, as the sick one may be unable to.
 * It also logs when the clocks disagree and nothing tells which is right (R101), and when most disks are slow (R110).
 */

import type { AgreedTime } from '../../protocol/election/agreedTime.ts';
import type { SlowDisks } from '../../protocol/election/diskPace.ts';
import { type Fitness, fit } from '../../protocol/election/fitness.ts';
import { sayFitness, sayMs, saySlowDisks } from '../../protocol/election/fitnessWords.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { LogLines } from '../ports.ts';

/** Each further failure of an unsteady node is news too. */
const kindOf = (fitness: Fitness): string =>
  fitness.state !== 'sick' ? fitness.state : `${fitness.cause} ${'failures' in fitness ? fitness.failures : ''}`;
const events = { sick: 'node_sick', recovering: 'node_recovering', fit: 'node_fit' } as const;
/** Clocks that are set together disagree for a moment, which is not worth a line. */
const confirmMs = 1000;

export class FitnessLog {
  readonly #log: LogLines;
  readonly #logged = new Map<NodeId, Fitness>();
  #apartSince: number | null = null;
  #loggedApartMs = 0;
  #areDisksSlow = false;

  constructor(log: LogLines) {
    this.#log = log;
  }

  noteClocks(time: AgreedTime | null, now: number): void {
    const ms = time ? Math.round(time.latest - time.earliest) : 0;
    if (!time || ms <= time.toleranceMs) {
      if (this.#loggedApartMs > 0) this.#log.write('info', 'clocks_agree', 'The clocks no longer disagree.');
      this.#apartSince = null;
      this.#loggedApartMs = 0;
      return;
    }
    this.#apartSince ??= now;
    // A difference that has doubled is news again.
    if (now - this.#apartSince < confirmMs || ms < 2 * this.#loggedApartMs) return;
    this.#loggedApartMs = ms;
    const message = `The voters' clocks are ${sayMs(ms)} apart, and no majority of them agrees, so timers may be late by as much.`;
    this.#log.write('warn', 'clocks_disagree', message, { ms });
  }

  noteDisks(slow: SlowDisks | null): void {
    if (this.#areDisksSlow === (slow !== null)) return;
    this.#areDisksSlow = slow !== null;
    if (slow)
      this.#log.write('warn', 'disks_slow', saySlowDisks(slow), { nodes: slow.nodes, ms: Math.round(slow.writeMs) });
    else this.#log.write('info', 'disks_slow_ended', 'No recent commit has had to wait for a slow disk.');
  }

  note(about: NodeId, fitness: Fitness): void {
    if (kindOf(fitness) === kindOf(this.#logged.get(about) ?? fit)) return;
    this.#logged.set(about, fitness);
    const { state, ...figures } = fitness;
    const fields = Object.entries(figures).map(([name, value]) => [
      name.replace(/Ms$/, '_ms'),
      typeof value === 'number' ? Math.round(value) : value,
    ]);
    const level = state === 'sick' ? 'warn' : 'info';
    this.#log.write(level, events[state], sayFitness(about, fitness), { about, ...Object.fromEntries(fields) });
  }
}
