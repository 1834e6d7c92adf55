/** Hands a job that goes alone straight to a worker of the same handle (R98), and its outcome straight to `result()`. Only the full client has this. */

import { ownWorkMs } from '../../common/limits.ts';
import { withinSignals } from '../../runtime/waiting.ts';
import type { StreamSource } from '../../streams/calls.ts';
import { mayTake, reserveIn, type Taker, withTake } from '../../streams/shortcuts.ts';
import type { CallOptions } from '../../types.ts';
import { parseJson } from '../../values/exact.ts';
import type { Ending } from '../ending.ts';
import type { PreparedJob } from '../types.ts';
import { addOne } from './adding.ts';

export class OwnJobs {
  readonly takers = new Set<Taker>();
  /** For each taken job that has not been settled, by its record: the JSON of its outcome, or undefined if it does not succeed here. */
  readonly outcomes = new Map<string, Promise<string | undefined>>();

  /** Like `addOne`, for a plain job. */
  async add(source: StreamSource, job: PreparedJob, options: CallOptions): Promise<boolean> {
    const take = mayTake(source, options) ? reserveIn(this.takers) : undefined;
    if (!take) return addOne(source, job, options, {});
    try {
      return await addOne(source, withTake(job, take), options, {});
    } finally {
      if (take.lease)
        this.outcomes.set(job.stream, new Promise((resolve) => (take.onSettled = this.#ending(job.stream, resolve))));
      take.end();
    }
  }

  /** If a worker here has the job, this returns a short wait for its success. That resolves with undefined if the nodes must be asked. */
  waitFor(
    { runtime, closing }: StreamSource,
    stream: string,
  ): ((bounds: CallOptions) => Promise<Ending | undefined>) | undefined {
    const outcome = this.outcomes.get(stream);
    if (!outcome) return undefined;
    return async ({ signal }) => {
      const json = await withinSignals(runtime, ownWorkMs, outcome, [signal, closing]);
      return json ? { state: 'done', ...parseJson(json) } : undefined;
    };
  }

  #ending(stream: string, resolve: (outcomeJson: string | undefined) => void): typeof resolve {
    return (outcomeJson) => {
      this.outcomes.delete(stream);
      resolve(outcomeJson);
    };
  }
}
