/** Replicas in several processes that draw numbered tickets from one stream (L12). */
import { LogError } from '../../../client/common/errors.ts';
import type { Logic } from '../../../client/types.ts';
import type { AppProcess } from './machine.ts';
import type { Journal } from './promises.ts';

interface Draw {
  readonly ticket: number;
  readonly holder: string;
}

const stream = 'tickets';
/** The state lists the holders of the tickets. It would hide nothing: an event with a wrong number leaves a mark. */
const logic: Logic<readonly string[], Draw> = {
  initial: [],
  reduce: (holders, { ticket, holder }) => [...holders, ticket === holders.length ? holder : 'a wrong ticket'],
};

export class Replicas {
  readonly #journal: Journal;
  /** The outcome of each send, by its holder. */
  readonly #outcomes = new Map<string, string>();
  /** The longest state that any replica has had. */
  #longest: readonly string[] = [];

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  /** Draws tickets for as long as `goesOn`, and leaves its replica following. */
  async use(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { log, host, random } = process;
    const replica = await log.state(stream, logic).catch(() => undefined);
    replica?.subscribe(
      (state) => this.#compare(state, process),
      (error) => this.#journal.report('L12', `the replica of ${process.name} has failed: ${error.message}`),
    );
    while (replica && goesOn()) {
      const holder = `${process.name} ${this.#outcomes.size}`;
      this.#outcomes.set(holder, 'unknown');
      const state = await process.call('send()', random.pick([500, 5000]), (options) =>
        replica.send((holders) => ({ ticket: holders.length, holder }), options),
      );
      this.#outcomes.set(holder, state instanceof LogError ? (state.outcome ?? 'unknown') : 'done');
      if (!(state instanceof LogError) && state.at(-1) !== holder)
        this.#journal.report('L12', `a send of ${holder} has resolved with the state of ${state.at(-1)}`);
      await host.sleep(random.between(0, 500));
    }
  }

  async check(process: AppProcess): Promise<void> {
    const { state } = await process.log.state(stream, logic);
    this.#compare(state, process);
    this.#journal.counts.replicaEvents = state.length;
    if (state.length < this.#longest.length || state.some((holder) => !this.#outcomes.has(holder)))
      this.#journal.report('L12', `the final state is ${state}`);
    for (const [holder, outcome] of this.#outcomes) {
      const count = state.filter((each) => each === holder).length;
      if (count > Number(outcome !== 'not_done') || count < Number(outcome === 'done'))
        this.#journal.report('L12', `the send of ${holder} was ${outcome}, and is in the stream ${count} times`);
    }
  }

  #compare(state: readonly string[], { name }: AppProcess): void {
    if (state.some((holder, i) => holder !== (this.#longest[i] ?? holder)))
      this.#journal.report('L12', `the replica of ${name} differs from another`);
    if (state.length > this.#longest.length) this.#longest = state;
  }
}
