/**
 * What the shops of a torture run observe. A shop is an application with a queue, a schedule and a workflow. All times are Unix
 * milliseconds by this machine's clock, which no fault touches.
 */

export const scheduleEveryMs = 2_000;

/** What a shop's clients and its worker need to know. */
export interface ShopSettings {
  readonly shop: string;
  /** The clients begin at the first of these nodes. */
  readonly urls: readonly string[];
  /** The release whose library they use. Default: the current build. */
  readonly release: string | undefined;
  readonly leaseMs: number;
  /** How long each handler and task takes. */
  readonly workMs: number;
}

/** A job or an instance of the workflow, as its client has seen it. */
export interface Order {
  readonly shop: string;
  readonly id: string;
  readonly kind: 'job' | 'workflow';
  readonly delayMs: number;
  /** A patient order is due so late that nobody waits for its result. */
  readonly isPatient: boolean;
  readonly sentAt: number;
  isAcknowledged: boolean;
  endedAt?: number;
  /** The tokens of the runs whose results were stored: one for a job, and two for an instance. */
  result?: readonly string[];
  error?: string;
}

/** One call of a handler, or of one of the workflow's two tasks. */
export interface WorkRun {
  readonly shop: string;
  readonly id: string;
  readonly kind: 'job' | 'schedule' | 'reserve' | 'ship';
  /** The run returns this, so a stored result tells which run it came from. */
  readonly token: string;
  readonly at: number;
  /** The earliest time at which a timer, delay or schedule may let it begin. */
  readonly dueAt?: number | undefined;
}

export interface ShopHistory {
  /** The shops whose workers are never killed, and the node at which the clients of each began. */
  readonly homes: readonly { readonly shop: string; readonly node: number }[];
  readonly leaseMs: number;
  readonly openedAt: number;
  /** When the last fault had been repaired, and when the clients stopped waiting for results. */
  readonly healedAt: number;
  readonly closedAt: number;
  readonly orders: readonly Order[];
  readonly runs: readonly WorkRun[];
  /** The runs during which their worker was killed. */
  readonly killed: readonly WorkRun[];
}

/** For each job and instance that a node has, by `keyOf`, the tokens of all its stored results. */
export type StoredResults = ReadonlyMap<string, readonly string[]>;

export const keyOf = ({ shop, id }: Pick<Order, 'shop' | 'id'>): string => `${shop}/${id}`;
