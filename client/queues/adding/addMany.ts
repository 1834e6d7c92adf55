/** A client's use of the route `add-many` (R95). */

import { asRecord } from '../../../protocol/unknown.ts';
import { InvalidAnswer } from '../../common/errors.ts';
import { shortestTryMs } from '../../common/limits.ts';
import { Attempts } from '../../connection/attempts.ts';
import type { Nodes } from '../../connection/nodes.ts';
import { refusedForMs } from '../../runtime/batcher.ts';
import { ask, jsonType, keyFor, type StreamSource, tracked } from '../../streams/calls.ts';
import type { CallOptions } from '../../types.ts';
import type { OutgoingJob } from './outgoingJob.ts';

/** The response does not say why a job was left out. An append of it finds the reason. */
export type Verdict = 'added' | 'known' | 'left out';

export class AddMany {
  readonly #nodes: Nodes;
  #refusedUntil = 0;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** It is false for a while after the route has been refused. */
  get isAvailable(): boolean {
    return this.#refusedUntil === 0 || this.#nodes.runtime.monotonicNow() >= this.#refusedUntil;
  }

  /**
   * Resolves with the verdict on each job, or with undefined if the whole request has certainly been refused, for example by a proxy.
   * The client then avoids the route for a while.
   */
  send(
    source: StreamSource,
    queue: string,
    jobs: readonly OutgoingJob[],
    options: CallOptions,
  ): Promise<Verdict[] | undefined> {
    const body = `{"jobs":[${jobs.map(({ item }) => item)}]}`;
    const tries = new Attempts('write');
    return tracked(source, options, ({ deadline, signal }) =>
      ask(source, {
        deadline,
        signal,
        tries,
        key: keyFor(source),
        hasFallback: () => !tries.isDoubtful,
        call: (tryMs) => ({ path: `/v1/queues/${queue}/add-many?timeout=${tryMs}`, headers: jsonType, body }),
        read: async ({ response }) => readVerdicts(await response.json(), jobs.length),
      }).catch((error) => {
        if (error?.outcome !== 'not_done' || signal.aborted || deadline.leftMs <= shortestTryMs) throw error;
        this.#refusedUntil = source.runtime.monotonicNow() + refusedForMs;
        return undefined;
      }),
    );
  }
}

function readVerdicts(body: unknown, count: number): Verdict[] {
  const { known, left_out: leftOut } = asRecord(body);
  if (!Array.isArray(known) || !Array.isArray(leftOut)) throw new InvalidAnswer();
  const verdicts = new Array<Verdict>(count).fill('added');
  for (const place of known) verdicts[place] = 'known';
  for (const place of leftOut) verdicts[place] = 'left out';
  return verdicts;
}
