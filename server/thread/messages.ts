/** What a worker thread (answerCalls.ts) and the thread that has started it (thread.ts) say to each other. */

/** The functions that a thread offers. Their arguments and results must survive a structured clone. */
export type Calls = Readonly<Record<string, (...args: never[]) => Promise<unknown>>>;

export interface ToThread {
  /** It is missing if nobody waits for the result. */
  readonly id?: number;
  readonly name: string;
  readonly args: readonly unknown[];
}

export type FromThread =
  | { readonly kind: 'done'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'failed'; readonly id: number; readonly error: unknown }
  /** The thread reports something that nobody has asked for. */
  | { readonly kind: 'notice'; readonly notice: unknown };
