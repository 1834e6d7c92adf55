/** Limits and types for WATCH, VIEW and RECALLED. This file has no imports, so that browser code can use it. */

/** The maximum size of a node's view as JSON text. */
export const maxViewBytes = 128 * 1024;
/** The maximum size of the incident history in one answer. It is sent in parts of up to `maxPartBytes`. */
export const maxPastBytes = 128 * 1024;
export const maxPartBytes = 16 * 1024;
export const maxQuestionBytes = 200;
/** The sparsest sampling for traces: one in this many frames that carry messages. */
export const maxOneOf = 1_000_000_000;

/** What a viewer wants to see. The requests of several viewers are merged. */
export interface Wanted {
  readonly trace: boolean;
  readonly actors: boolean;
  /** A frame that carries messages is traced if its Lamport time is divisible by this, so both ends sample the same frames. */
  readonly oneOf: number;
}
