/** Draws the jobs of one process. */
import type { JobOptions } from '../../../../client/types.ts';
import type { AppProcess } from '../machine.ts';
import type { Token } from '../nodes.ts';
import { type Draft, notesStream, prefix } from './calls.ts';

/** It cannot declare the queue, and may add only jobs that have no sequence, and whose ids begin with `web`. */
export const narrowToken: Token = {
  name: 'narrow',
  may: [`write:${prefix}web`, `write=${notesStream}`],
};

export const kinds = ['plain', 'named', 'twin', 'delayed', 'ordered', 'unique', 'replacing', 'refused'] as const;
export type Kind = (typeof kinds)[number];

/** No run lasts as long, so a delayed job is never copied. */
const delayMs = 3_600_000;
/** `addAll` finds the first two before it writes. It leaves an option that is an object to the nodes, so that list is added in part. */
const flaws = [{ id: 'x'.repeat(300) }, { priority: 99 }, { tenant: {} }, { priority: {} }] as readonly JobOptions[];

export class Drafts {
  readonly #process: AppProcess;
  readonly #isNarrow: boolean;
  readonly #ids: string[] = [];

  constructor(process: AppProcess, isNarrow: boolean) {
    this.#process = process;
    this.#isNarrow = isNarrow;
  }

  draw(kind: Kind, bytes = 0): Draft {
    const { random } = this.#process;
    const options = { ...(this.#isNarrow && { id: this.#newId() }), ...this.#optionsOf(kind) };
    if (kind !== 'refused') return { options, bytes };
    if (this.#isNarrow) return { options: { id: 'forbidden' }, bytes, refusal: 'RIGHT_MISSING' };
    // A refused job may be in a sequence too, where the jobs behind it must keep their order.
    const ordered = random.chance(0.3) && { sequence: this.#drawSequence() };
    return { options: { ...ordered, ...random.pick(flaws) }, bytes, refusal: 'PARAMETER_INVALID' };
  }

  #optionsOf(kind: Kind): JobOptions {
    const { random, name } = this.#process;
    switch (kind) {
      case 'named':
        return { id: this.#newId() };
      case 'twin':
        return { id: this.#ids.length > 0 ? random.pick(this.#ids.slice(-20)) : this.#newId() };
      case 'delayed':
        return { afterMs: delayMs };
      case 'ordered':
        return this.#isNarrow ? {} : { sequence: this.#drawSequence() };
      case 'unique':
        // A job with a unique key cannot have an id, which the narrow token needs.
        return this.#isNarrow ? {} : { unique: `${name}-kept-${random.int(5)}` };
      case 'replacing':
        return this.#isNarrow ? {} : { unique: `${name}-replaced-${random.int(2)}`, replace: true };
      default:
        return {};
    }
  }

  #drawSequence(): string {
    return `${this.#process.name}-${this.#process.random.int(2)}`;
  }

  #newId(): string {
    const id = `${this.#process.name}-${this.#ids.length}`;
    this.#ids.push(id);
    return id;
  }
}
