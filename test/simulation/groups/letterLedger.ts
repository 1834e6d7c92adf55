/** Follows dead letters through the committed log, with a model of its own (I37). */

import type { GroupId } from '../../../database/schema/groupRows.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import type { StreamId } from '../../../database/schema/rows.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { Lamport } from '../../../protocol/epoch.ts';
import type { Invariants } from '../../support/invariants.ts';
import type { Logging } from './ledger.ts';

/** The message that a letter or a result is about. */
function subjectOf(json: Buffer): string {
  const { stream, offset } = JSON.parse(`${json}`);
  return `${stream} ${Number.parseInt(offset, 10)}`;
}

export class LetterLedger {
  readonly counts = { lettersReplayed: 0, lettersDiscarded: 0 };
  readonly #invariants: Pick<Invariants, 'report' | 'gaps'>;
  readonly #subjects = new Map<Lamport, string>();
  /** For each letter that a group has taken, the stream in which it waits, or 0 once it is finished. */
  readonly #waiting = new Map<`${GroupId} ${Lamport}`, StreamId>();
  /** The last truncated letter in each stream, and the stream of each group's letters. */
  readonly #cuts = new Map<StreamId, Lamport>();
  readonly #streams = new Map<GroupId, StreamId>();

  constructor(invariants: Pick<Invariants, 'report' | 'gaps'>) {
    this.#invariants = invariants;
  }

  observe({ head, messages }: Step<Operation>, { at, steps }: Logging): void {
    const wrong = (words: string): void => this.#invariants.report('I37', `at ${at}, the letter ${words}`);
    if (head.kind === 'append' && head.name.startsWith('dead/'))
      for (const [i, message] of messages.entries()) this.#subjects.set(at + 1 + i, subjectOf(message));
    if (head.kind === 'delete')
      for (const [key, waitsIn] of this.#waiting) if (waitsIn === head.id) this.#waiting.delete(key);
    if (head.kind === 'truncate') this.#cuts.set(head.id, head.cut.offset);
    if (head.kind === 'letters') this.#streams.set(head.group, head.stream);
    if (head.kind === 'letters')
      for (const { offset, waitsIn } of head.taken) {
        if (this.#waiting.has(`${head.group} ${offset}`)) wrong(`${offset} is taken twice`);
        this.#waiting.set(`${head.group} ${offset}`, waitsIn);
        if (waitsIn === 0) this.counts.lettersDiscarded++;
      }
    if (head.kind !== 'position' || !head.finished) return;
    const [{ offset }, { group, stream }] = [head.finished, head.position];
    if (this.#waiting.get(`${group} ${offset}`) !== stream) wrong(`${offset} is handled, but was not waiting for that`);
    this.#waiting.set(`${group} ${offset}`, 0);
    this.counts.lettersReplayed++;
    const outcomes = steps.flatMap(({ messages }) => messages).map(subjectOf);
    const isTruncated = offset <= (this.#cuts.get(this.#streams.get(group) ?? 0) ?? 0);
    const mayBeLost = outcomes.length === 0 && (isTruncated || this.#invariants.gaps.length > 0); // R42, R77
    if (outcomes.join() !== this.#subjects.get(offset) && !mayBeLost)
      wrong(`${offset} is about ${this.#subjects.get(offset)}, but its result or new letter about [${outcomes}]`);
  }
}
