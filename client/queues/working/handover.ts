/**
 * Hands a worker's queue over to the nodes as soon as the log format allows it, which may be while the worker runs. Until then, the
 * worker records the queue's deaths itself.
 */
import { formatOfQueues } from '../../common/limits.ts';
import type { Signal } from '../../runtime/waiting.ts';
import { lacksRight } from '../../streams/calls.ts';
import { GroupCalls } from '../../workers/groupCalls.ts';
import type { GroupWork, WorkerSet } from '../../workers/plan.ts';
import type { WorkerContext } from '../context.ts';
import { askQueue } from '../requests.ts';
import { declareWithLimits } from './cleanup.ts';
import { reportCrashes } from './crashes.ts';

export class Handover {
  isDone = false;
  /** It is set while the queue is being declared. A job that finished before that would miss the worker's `keepFinished`. */
  pending: Promise<unknown> | undefined;
  readonly #context: WorkerContext;
  readonly #deaths: GroupWork;
  #stopDeaths: (() => void) | undefined;

  constructor(context: WorkerContext, deaths: GroupWork) {
    this.#context = context;
    this.#deaths = deaths;
  }

  noteFormat(format: number, workerSet: WorkerSet): Promise<unknown> | undefined {
    if (this.isDone) return undefined;
    if (format < formatOfQueues) this.#stopDeaths ??= workerSet.add(this.#deaths);
    else
      this.pending ??= this.#declare(workerSet).finally(() => {
        this.pending = undefined;
      });
    return this.pending;
  }

  async #declare(workerSet: WorkerSet): Promise<void> {
    const context = this.#context;
    const { signal, warn, fail } = workerSet;
    try {
      const { ready } = await declareWithLimits(context, workerSet);
      await this.#putDeathsGroup(signal);
      // This read waits a moment for the nodes to classify the existing jobs. A try that begins before that stores no stack.
      if (!ready) await askQueue(context, { route: '' }, { signal }).catch(() => {});
    } catch (error) {
      // This node may not have learned of the upgrade yet. The next claim brings another try.
      if (Object(error).code === 'FORMAT_TOO_OLD') this.#stopDeaths ??= workerSet.add(this.#deaths);
      else fail(error);
      return;
    }
    this.isDone = true;
    this.#stopDeaths?.();
    reportCrashes(context, warn, signal, this.#deaths.options.leaseMs).catch(fail);
  }

  /** Programs of 0.10.0 can name the group QUEUE.dead, so it still exists. The nodes keep it drained, and the queue works without it. */
  async #putDeathsGroup(signal: Signal): Promise<void> {
    const { group, options } = this.#deaths;
    try {
      await new GroupCalls(this.#context.source(), group, signal, signal).put(options);
    } catch (error) {
      if (!lacksRight(error) && !['GROUP_DIFFERS', 'GROUP_LIMIT'].includes(Object(error).code)) throw error;
    }
  }
}
