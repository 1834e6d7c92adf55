/** Checks that `snapshots/NAME/ID` gets the state of each step once, in order and with its offset, whoever reports it (L41). */

import type { Message } from '../../../../client/workflows/messages.ts';
import { offsetText } from '../../../../database/schema/envelopes.ts';
import type { LoggedWrite } from '../../../../database/table/committed.ts';
import type { Journal } from '../promises.ts';
import { workflowName } from './parcels.ts';

const prefix = 'snapshots/';
const isInstance = (stream: string): boolean => stream.startsWith(`${workflowName}/`) && !stream.includes('$machine');

export class States {
  readonly #journal: Journal;
  /** For each instance, the JSON of the states that have not been reported yet. */
  readonly #due = new Map<string, string[]>();

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  /** Call it for each committed write. */
  wrote({ steps, firstAt }: LoggedWrite): void {
    let at = firstAt;
    for (const { head, messages } of steps) {
      const name = head.kind === 'append' ? head.name : '';
      const reportedOf = name.startsWith(prefix) ? name.slice(prefix.length) : '';
      for (const [i, message] of messages.entries()) {
        if (isInstance(name)) this.#appended(name, JSON.parse(`${message}`), offsetText(at + 1 + i));
        else if (isInstance(reportedOf)) this.#reported(reportedOf, `${message}`);
      }
      at += 1 + messages.length;
    }
  }

  #appended(stream: string, { $step }: Message, offset: string): void {
    if (!$step) return;
    const { state, status, tasks, error } = $step;
    this.#due.set(stream, [...(this.#due.get(stream) ?? []), JSON.stringify({ offset, state, status, tasks, error })]);
  }

  #reported(stream: string, json: string): void {
    const expected = this.#due.get(stream)?.shift();
    this.#journal.counts.statesCompared++;
    if (json !== expected) this.#journal.report('L41', `the next state of ${stream} is ${expected}, and not ${json}`);
  }

  /** Call it when the group of the instances has no lag. */
  check(): void {
    for (const [stream, [json]] of this.#due)
      if (json) this.#journal.report('L41', `the state ${json} of ${stream} was never reported`);
  }
}
