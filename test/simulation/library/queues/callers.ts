/** Cancels jobs and asks about them. Each answer must have been true of the log at some time during its call (L21). */
import { isDeepStrictEqual } from 'node:util';
import { LogError } from '../../../../client/errors.ts';
import type { JobStatus } from '../../../../client/types.ts';
import { type AppProcess, ampleMs } from '../machine.ts';
import type { Standing } from './ledger.ts';
import type { QueueWorld } from './world.ts';

export class Callers {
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
    const answer = await process.call('cancel()', process.random.pick([500, ampleMs]), (options) =>
      job.cancel(options),
    );
    if (answer === false) journal.counts.queueCancelsTooLate++;
    if (answer instanceof LogError) return this.#compareError('cancel()', id, at, answer);
    this.#compare(
      `cancel() says ${answer}`,
      id,
      at,
      ({ outcome }) => !!outcome && (outcome.state === 'cancelled') === answer,
    );
  }

  /** It has no timeout, so a call that never ends keeps `isIdle` false. */
  async result(process: AppProcess, id: string): Promise<void> {
    const at = this.#world.journal.now;
    try {
      const result = await this.#world.queueOf(process).job(id).result();
      const words = `result() says ${JSON.stringify(result)}`;
      this.#compare(
        words,
        id,
        at,
        ({ outcome }) => outcome?.state === 'done' && isDeepStrictEqual(outcome.result, result),
      );
    } catch (error) {
      if (!/^JOB_/.test(Object(error).code)) throw error;
      this.#compareError('result()', id, at, error as LogError);
    }
  }

  async status(process: AppProcess, id: string): Promise<void> {
    const at = this.#world.journal.now;
    const job = this.#world.queueOf(process).job(id);
    const status = await process.call('status()', process.random.pick([500, ampleMs]), (options) =>
      job.status(options),
    );
    if (status instanceof LogError) return this.#compareError('status()', id, at, status);
    this.#compare(`status() says ${JSON.stringify(status)}`, id, at, (standing) => fits(status, standing));
  }

  #compareError(call: string, id: string, at: number, { code, message }: LogError): void {
    const words = `${call} fails with ${code}`;
    if (code === 'JOB_NOT_FOUND') this.#compare(words, id, at, ({ entry }) => !entry);
    else if (code === 'JOB_CANCELLED') this.#compare(words, id, at, ({ outcome }) => outcome?.state === 'cancelled');
    else if (code === 'JOB_DEAD')
      this.#compare(words, id, at, ({ outcome }) => outcome?.state === 'dead' && message.endsWith(`${outcome.error}`));
    else if (/^(STREAM|OFFSET|GROUP)_/.test(code)) this.#world.journal.report('L21', `${words} for ${id}: ${message}`);
  }

  #compare(words: string, id: string, since: number, holds: (standing: Standing) => boolean): void {
    const { ledger, journal } = this.#world;
    const standings = ledger.standingsOf(id, since);
    journal.counts.queueAnswers++;
    if (standings.some(holds)) return;
    const states = standings.map(({ entry, outcome }) => outcome?.state ?? (entry ? 'unfinished' : 'unknown'));
    journal.report('L21', `${words} of ${id}, which was ${states.join(', then ')}`);
  }
}

function fits(status: JobStatus, { entry, outcome }: Standing): boolean {
  if (status.state === 'unknown') return !entry;
  if (status.state === 'done') return isDeepStrictEqual(outcome?.result, status.result);
  if (status.state === 'dead' || status.state === 'cancelled') return outcome?.state === status.state;
  return !!entry && (!outcome || (outcome.state === 'dead' && !!entry.isReplayed));
}
