/** Logs when a node becomes sick, begins to recover, or is fit again (R100). Each node does so for all, as the sick one may be unable to. */
import type { LogLines } from '../ports.ts';
import { type Fitness, fit } from '../protocol/election/fitness.ts';
import { sayFitness } from '../protocol/election/fitnessWords.ts';
import type { NodeId } from '../protocol/epoch.ts';

/** Each further failure of an unsteady node is news too. */
const kindOf = (fitness: Fitness): string =>
  fitness.state !== 'sick' ? fitness.state : `${fitness.cause} ${'failures' in fitness ? fitness.failures : ''}`;
const events = { sick: 'node_sick', recovering: 'node_recovering', fit: 'node_fit' } as const;

export class FitnessLog {
  readonly #log: LogLines;
  readonly #logged = new Map<NodeId, Fitness>();

  constructor(log: LogLines) {
    this.#log = log;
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
