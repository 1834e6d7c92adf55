/** The ports through which the protocol makes the leader's own writes, and reads the messages that these need. */
import type { Lamport } from '../../../protocol/epoch.ts';
import type { Task } from '../../../protocol/task.ts';
import type { StreamMessage } from '../../reading/reading.ts';
import { nameError, type StreamLimits, type StreamSizes } from '../../schema/limits.ts';
import type { AppendOperation, Operation } from '../../schema/operations.ts';
import type { AppendRequest } from '../../schema/requests.ts';
import type { StreamId } from '../../schema/rows.ts';
import type { StreamTable } from '../../table/table.ts';
import { decide } from './decide.ts';
import type { DecisionContext } from './lifetime.ts';

/** The end of the batch that the leader is forming. A batch is committed as a whole, so all that is logged here is atomic. */
export interface Journal {
  /** The table with all that has been logged so far. */
  readonly table: StreamTable;
  /** The context of the next operation. */
  readonly moment: DecisionContext;
  readonly limits: StreamLimits;
  log(head: Operation, messages?: readonly Buffer[]): void;
}

/** The operation for an append that would come next, or undefined if a client's would be refused. */
export function appendIn(
  { table, moment, limits }: Omit<Journal, 'log'>,
  head: AppendRequest,
  messages: readonly Buffer[],
): AppendOperation | undefined {
  if (!table.named(head.name) && nameError(head.name)) return undefined;
  const operation = decide(table, [{ head, messages }], moment, limits)[0]?.head;
  return operation?.kind === 'append' ? operation : undefined;
}

/** Yields about `maxBytes` of a stream's committed messages after an offset. There are none if the next one is not in the local log. */
export type ReadMessages = (id: StreamId, after: Lamport, maxBytes: number) => Task<readonly StreamMessage[]>;

/** What a *background task* can do. That is work of the leader for which it must read messages, and which so takes several turns. */
export interface BackgroundTaskPorts {
  readonly committed: StreamTable;
  readonly sizes: StreamSizes;
  readonly limits: StreamLimits;
  readonly read: ReadMessages;
  wallNow(): number;
  /** Calls `write` when the next batch is formed, and waits until the log is committed up to there. */
  write(write: (journal: Journal) => void): Task;
  /** Gives peers and clients a turn (R76). */
  pause(ms: number): Task;
}
