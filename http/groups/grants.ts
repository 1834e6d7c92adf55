/**
 * The first half of a claim: it waits for its turn, and asks the leader for leases (R52, R80).
 *
 * If the worker stops waiting while its claim is at the leader, the node withdraws the claim. The worker can also end the wait at
 * another node. An operation that changes no row then carries its request here through the log.
 */

import { HttpError } from '../../api/errors.ts';
import { isShutOut } from '../../database/reading/jobSteps.ts';
import type { ClaimRequest } from '../../database/schema/groupRequests.ts';
import type { Position } from '../../database/schema/groupRows.ts';
import type { Operation } from '../../database/schema/operations.ts';
import type { Group } from '../../database/table/groups/group.ts';
import { type Task, wait } from '../../protocol/task.ts';
import { giveBackOf } from '../leases/leases.ts';
import type { ClaimOptions, ClaimPorts } from './claimPorts.ts';

/** How long a claim waits to learn whether it was granted before the leader got its withdrawal. */
const withdrawalMs = 1000;
const limitedPauseMs = 200;

/** `flatMap` is several times as slow as this loop. */
function leasesIn(logged: readonly Operation[] | HttpError): Position[] {
  const leases: Position[] = [];
  if (logged instanceof HttpError) return leases;
  for (const head of logged) if (head.kind === 'position') leases.push(head.position);
  return leases;
}

export class Grants {
  readonly #ports: ClaimPorts;
  readonly #options: ClaimOptions;
  readonly #until: AbortSignal;
  /** Once the leader has turned the claim away, it waits at this node. */
  #isTurnedAway = false;
  #hasMetLimit = false;

  /** The claim stops waiting when `until` aborts. */
  constructor(ports: ClaimPorts, options: ClaimOptions, until: AbortSignal) {
    this.#ports = ports;
    this.#options = options;
    this.#until = until;
  }

  /** Returns the positions with the committed leases. There may be none, and the claim can then ask again. */
  *next(group: Group): Task<Position[] | HttpError> {
    const { queue, view } = this.#ports;
    const { worker, max, leases = 1, isShared = false, knowsSteps = false, timeoutMs } = this.#options;
    const now = view();
    if (now.kind === 'view' && isShutOut(now.table, group, this.#options)) {
      yield* queue.whileShutOut(group.row.id, this.#until);
      return [];
    }
    const isSupervised = this.#options.isSupervised === true;
    const slots = isSupervised ? this.#options.slots : undefined;
    const terms = { isShared, isSupervised, slots, ...(knowsSteps && { knowsSteps }) };
    const request: ClaimRequest = { kind: 'claim', group: group.row.id, worker, max, ...terms };
    const mayWaitAtLeader = timeoutMs > 0 && !this.#isTurnedAway && !this.#until.aborted;
    const wish = { worker, leases, mayWaitAtLeader, hasMetLimit: this.#hasMetLimit };
    const granted = yield* queue.inTurn(group.row.id, wish, this.#until, (turn) =>
      turn === 'atLeader'
        ? this.#waitAtLeader({ ...request, leases, waits: true })
        : this.#ask({ ...request, leases: turn }),
    );
    const isRefused = Array.isArray(granted) && granted.length === 0;
    this.#hasMetLimit = isRefused && now.kind === 'view' && group.isLimited(now.streamClock());
    // A claim that cannot wait at the leader would otherwise ask again at once, and each refusal is an entry in the log.
    if (this.#hasMetLimit && !mayWaitAtLeader && !this.#until.aborted)
      yield* wait<void>((resume) => void this.#ports.clock.setTimeout(resume, Math.min(timeoutMs, limitedPauseMs)));
    return granted ?? [];
  }

  *#ask(head: ClaimRequest): Task<Position[] | HttpError> {
    const logged = yield* this.#ports.write([{ head, messages: [] }]);
    return logged instanceof HttpError ? logged : leasesIn(logged);
  }

  /** If the leader cannot be reached, the claim ends without the outcome. Leases that turn up later are released. */
  *#waitAtLeader(head: ClaimRequest): Task<Position[]> {
    const ports = this.#ports;
    const until = this.#until;
    const waiting = { until, timeoutMs: this.#options.timeoutMs };
    if (until.aborted) return [];
    const logged = yield* wait<readonly Operation[] | HttpError>((resume) => {
      let isAbandoned = false;
      let timer: unknown;
      const abandon = (): void => {
        isAbandoned = true;
        resume([]);
      };
      const abandonSoon = (): void => {
        timer = ports.clock.setTimeout(abandon, withdrawalMs);
      };
      function* claim(): Task {
        const outcome = yield* ports.write([{ head, messages: [] }], waiting);
        until.removeEventListener('abort', abandonSoon);
        if (timer !== undefined) ports.clock.clearTimeout(timer);
        if (!isAbandoned) return resume(outcome);
        for (const position of leasesIn(outcome)) ports.spawn(ports.write(giveBackOf(position)));
      }
      until.addEventListener('abort', abandonSoon);
      ports.spawn(claim());
    });
    this.#isTurnedAway = logged instanceof HttpError;
    return leasesIn(logged);
  }
}
