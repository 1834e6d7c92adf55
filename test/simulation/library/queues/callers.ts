/** Cancels jobs and asks about them. Each answer must have been true in the model at some time during its call (L21, L33). */
import { isDeepStrictEqual } from 'node:util';
import { LogError } from '../../../../client/common/errors.ts';
import { errorCode } from '../../../../protocol/unknown.ts';
import { type AppProcess, ampleMs } from '../machine.ts';
import type { PromiseId } from '../promises.ts';
import type { View } from './model/job.ts';
import { describeStatus, describeViews, isExact, isJoinedFrom } from './statusChecks.ts';
import type { QueueWorld } from './world.ts';

export class Callers {
  /** The ids for which `cancel()` has been called. A call that has timed out can take effect much later. */
  readonly cancelledIds = new Set<string>();
  readonly #world: QueueWorld;
  readonly #pending = new Set<Promise<void>>();

  constructor(world: QueueWorld) {
    this.#world = world;
  }

  /** Makes a call in the background, after a delay. */
  later(process: AppProcess, ms: number, call: 'cancel' | 'result' | 'status', id: string): void {
    const calling = process.host.sleep(ms).then(() => this[call](process, id));
    this.#pending.add(calling);
    void calling.then(() => this.#pending.delete(calling));
  }
  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  async cancel(process: AppProcess, id: string): Promise<void> {
    const { journal } = this.#world;
    const at = journal.now;
    const job = this.#world.queueOf(process).job(id);
    this.cancelledIds.add(id);
    const answer = await process.call('cancel()', process.random.pick([500, ampleMs]), (options) =>
      job.cancel(options),
    );
    if (answer === false) journal.counts.queueCancelsTooLate++;
    if (answer instanceof LogError) return this.#compareError(process, 'cancel()', id, at, answer);
    this.#compare(`cancel() says ${answer}`, id, at, (view) =>
      answer
        ? view?.status.state === 'cancelled'
        : view?.status.state === 'done' || this.#errorOfDead(at, view) !== undefined,
    );
  }

  /** It has no timeout, so a call that never ends keeps `isIdle` false. */
  async result(process: AppProcess, id: string): Promise<void> {
    const at = this.#world.journal.now;
    try {
      const result = await this.#world.queueOf(process).job(id).result();
      const words = `result() says ${JSON.stringify(result)}`;
      this.#compare(words, id, at, (view) => isDeepStrictEqual(view?.status, { state: 'done', result }));
    } catch (error) {
      if (!/^JOB_/.test(errorCode(error))) throw error;
      this.#compareError(process, 'result()', id, at, error as LogError);
    }
  }

  async status(process: AppProcess, id: string): Promise<void> {
    const at = this.#world.journal.now;
    const job = this.#world.queueOf(process).job(id);
    const status = await process.call('status()', process.random.pick([500, ampleMs]), (options) =>
      job.status(options),
    );
    if (status instanceof LogError) return this.#compareError(process, 'status()', id, at, status);
    const fits = this.#joins(at) ? isJoinedFrom : isExact;
    const isRight = (view: View | undefined): boolean => fits(this.#world, status, view, at);
    this.#compare(`status() of ${process.name} says ${describeStatus(status)}`, id, at, isRight, 'L33');
  }

  /** Whether a call that began then may have joined its answer from several reads, instead of asking the nodes for it. */
  #joins(at: number): boolean {
    return at <= this.#world.model.ownedAt;
  }

  /** The error with which a call may say that the job is dead. */
  #errorOfDead(at: number, view: View | undefined): string | undefined {
    if (this.#joins(at) && view?.outcome) return view.outcome.error;
    return view?.status.state === 'dead' ? view.status.error : undefined;
  }

  #compareError(process: AppProcess, call: string, id: string, at: number, { code, message }: LogError): void {
    const words = `${call} of ${process.name} fails with ${code}`;
    if (code === 'JOB_NOT_FOUND') this.#compare(words, id, at, (view) => !view);
    else if (code === 'JOB_CANCELLED') this.#compare(words, id, at, (view) => view?.status.state === 'cancelled');
    else if (code === 'JOB_DEAD')
      this.#compare(words, id, at, (view) => message.endsWith(`${this.#errorOfDead(at, view)}`));
    else if (/^(STREAM_|OFFSET_|GROUP_|QUEUE_NOT_FOUND|FORMAT_)/.test(code))
      this.#world.journal.report('L21', `${words} for ${id}: ${message}`);
  }

  #compare(
    words: string,
    id: string,
    since: number,
    holds: (view: View | undefined) => boolean,
    promise: PromiseId = 'L21',
  ): void {
    const { model, journal } = this.#world;
    const views = model.viewsOf(id, since);
    journal.counts.queueAnswers++;
    if (!views.some(holds)) journal.report(promise, `${words} for ${id}, which was ${describeViews(views)}`);
  }
}
