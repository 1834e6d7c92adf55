/** A claim reaches the node and time only through these ports, so the HTTP route (claimRoute.ts) and the simulator run the same code. */

import type { RangeResult, StreamsFacade } from '../../actors/facade.ts';
import type { Clock } from '../../actors/ports.ts';
import type { HttpError } from '../../api/errors.ts';
import type { StreamRange } from '../../database/reading/reading.ts';
import type { ClaimRequest } from '../../database/schema/groupRequests.ts';
import type { Operation } from '../../database/schema/operations.ts';
import type { StreamRequest } from '../../database/schema/requests.ts';
import type { Step } from '../../database/schema/steps.ts';
import type { Group } from '../../database/table/groups/group.ts';
import type { Task } from '../../protocol/task.ts';
import type { ClaimQueue } from './claimQueue.ts';

export interface ClaimPorts extends Pick<StreamsFacade, 'view'> {
  readonly clock: Clock;
  /** All claims at a node share it. */
  readonly queue: ClaimQueue;
  /** Finds the claim's group, if the worker may read its streams. */
  findGroup(linearizable: boolean): Task<Group | HttpError>;
  /** Returns what was logged. A claim that waits at the leader says for how long, and is withdrawn when `until` aborts. */
  write(
    steps: readonly Step<StreamRequest>[],
    waiting?: { readonly timeoutMs: number; readonly until: AbortSignal },
  ): Task<readonly Operation[] | HttpError>;
  /** Reads as many of the first ranges as suits it, and at least one. A read from the archive fails after `archiveWaitMs`. */
  read(ranges: readonly StreamRange[], archiveWaitMs: number): Task<readonly RangeResult[]>;
  /** Runs a task beside the current one. */
  spawn(task: Task<unknown>): void;
  /** Whether the worker has disconnected, or may no longer get the group's messages. */
  isWorkerGone(): boolean;
}

export interface ClaimOptions
  extends Pick<ClaimRequest, 'worker' | 'max' | 'isShared' | 'isSupervised' | 'slots' | 'knowsSteps'> {
  /** How long to wait for a message. Each read and write on the claim's way has its own timeout on top of that. */
  readonly timeoutMs: number;
  /** The most leases to return. If it is given, the response lists those after the first in `more`. */
  readonly leases?: number | undefined;
  /** Responds with one job of a queue, instead of a lease with its messages. */
  readonly asJob?: boolean;
}
