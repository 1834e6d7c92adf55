/**
 * A web server that adds plain jobs in bursts, which the library sends in batches (R95). Some jobs are invalid, forbidden or aborted, or
 * repeat the id of a neighbour. Each must end as it would have alone (L39), and as its result says (L23).
 *
 * One process follows another. Each closes its client in the middle of its last burst, and some have a narrow token.
 */
import { LogError } from '../../../../client/common/errors.ts';
import type { JobOptions, Session } from '../../../../client/types.ts';
import { type AppProcess, ampleMs, type Machine } from '../machine.ts';
import type { Token } from '../nodes.ts';
import { type Draft, prefix, queueName, type RunId, type Value } from './drafts.ts';
import type { Producer } from './producer.ts';
import type { QueueWorld } from './world.ts';

const permittedIds = Array.from({ length: 60 }, (_, i) => `permitted-${i}`);
export const narrowToken: Token = { name: 'narrow', may: permittedIds.map((id) => `write=${prefix}${id}` as const) };

const kinds = ['plain', 'plain', 'plain', 'plain', 'plain', 'plain', 'twin', 'aborted', 'refused'] as const;

/** What the nodes refuse, with the code that they give to such a job. */
interface Flaw {
  readonly options: JobOptions;
  readonly code: string;
}
const invalid: readonly Flaw[] = [{ id: 'x'.repeat(300) }, { tenant: '' }, { priority: 99 }].map((options) => ({
  options,
  code: 'PARAMETER_INVALID',
}));
const forbidden: Flaw = { options: { id: 'forbidden' }, code: 'RIGHT_MISSING' };
const anyRefusal = /^(PARAMETER_|MALFORMED|STREAM_|OFFSET_|RIGHT_|TOKEN_|KEY_REUSED|FORMAT_|CLOSED)/;

/** A call ends within this time of its abort. */
const abortMs = 20;

interface Add {
  readonly draft: Draft;
  readonly flaw: Flaw | undefined;
  /** When the caller aborts. With 0 that is in the same tick, and so before the batch is sent. */
  readonly abortsAfterMs: number | undefined;
}

export class Bursts {
  isRunning = false;
  readonly #world: QueueWorld;
  readonly #producer: Producer;
  #permitsUsed = 0;

  constructor(world: QueueWorld, producer: Producer) {
    this.#world = world;
    this.#producer = producer;
  }

  start(machine: Machine, goesOn: () => boolean, isNarrow = false): void {
    const main = async (process: AppProcess): Promise<void> => {
      await this.#serve(process, goesOn, isNarrow);
      this.isRunning = goesOn();
      if (this.isRunning) this.start(machine, goesOn, process.random.chance(0.3));
    };
    this.isRunning = true;
    machine.start(main, { token: isNarrow ? narrowToken : undefined });
  }

  async #serve(process: AppProcess, goesOn: () => boolean, isNarrow: boolean): Promise<void> {
    const { host, random, log } = process;
    const sessions: Session<string>[] = [log, log, log.session()];
    const calls: Promise<void>[] = [];
    const burst = async (): Promise<void> => {
      const timeoutMs = random.pick([500, ampleMs, ampleMs]);
      const hasOneTick = random.chance(0.5);
      // A session that has just begun cannot share a batch with those that know the log.
      const fresh = log.session(random.pick(['', log.bookmark]));
      for (const add of this.#draw(process, isNarrow)) {
        if (!hasOneTick) await host.sleep(0);
        calls.push(this.#add(process, random.pick([...sessions, fresh]), add, timeoutMs));
      }
    };
    // The first job goes alone, so that the bursts find a client that has a socket.
    calls.push(this.#add(process, log, this.#draw(process, isNarrow)[0] as Add, ampleMs));
    for (let left = random.pick([1, 3, 6]); left > 0 && goesOn(); left--) {
      await host.sleep(random.pick([0, 2, 500, 1500]));
      await burst();
    }
    await host.sleep(500);
    await burst();
    await Promise.all([process.close(random.pick([0, 5, ampleMs])), ...calls]);
  }

  #draw(process: AppProcess, isNarrow: boolean): Add[] {
    const { random, machine } = process;
    const adds: Add[] = [];
    for (let left = random.pick([2, 5, 12]); left > 0; left--) {
      const kind = adds.length === 0 ? 'plain' : random.pick(kinds);
      const flaw = kind === 'refused' ? (isNarrow ? forbidden : random.pick(invalid)) : undefined;
      const ownIds = adds.flatMap(({ draft, flaw }) => (flaw ? [] : (draft.options.id ?? [])));
      const given = {
        ...(isNarrow && { id: permittedIds[this.#permitsUsed++ % permittedIds.length] }),
        ...(kind === 'twin' && ownIds.length > 0 && { id: random.pick(ownIds) }),
        ...flaw?.options,
      };
      const abortsAfterMs = random.pick([0, random.between(0, 2 * machine.link.shape.latencyMs + 5)]);
      const draft = this.#world.drafts.drawPlain(process, given);
      adds.push({ draft, flaw, abortsAfterMs: kind === 'aborted' ? abortsAfterMs : undefined });
    }
    return adds;
  }

  async #add(process: AppProcess, session: Session<string>, add: Add, timeoutMs: number): Promise<void> {
    const { journal, model, ledger, plan } = this.#world;
    const { draft, abortsAfterMs } = add;
    const queue = session.queue<Value, RunId>(queueName, { keepFinished: plan.keepFinished });
    const stop = new AbortController();
    const at = journal.now;
    const adding = this.#producer.add(process, draft, { queue, timeoutMs, signal: stop.signal });
    if (abortsAfterMs === 0) stop.abort();
    else if (abortsAfterMs) void process.host.sleep(abortsAfterMs).then(() => stop.abort());
    const answer = await adding;
    const report = (words: string): void => journal.report('L39', `the add of job ${draft.n} ${words}`);
    if (journal.now > at + (abortsAfterMs ?? Infinity) + abortMs) report('has outlasted its abort');
    if (answer instanceof LogError) {
      if (!this.#mayFail(process, add, answer, at)) report(`has failed with ${answer.code}: ${answer.message}`);
      return;
    }
    if (add.flaw) report(`has succeeded, instead of failing with ${add.flaw.code}`);
    // A stream's id is the Lamport time of its creation. The replay of a dead job may have created its record again.
    const record = ledger.entries.get(draft.n)?.letters === 0 ? model.jobs.get(draft.n)?.record : undefined;
    if (record && Number(session.bookmark.split('@')[1]) < record.id) report('is not among what its session has seen');
  }

  #mayFail({ name, machine }: AppProcess, { flaw, abortsAfterMs }: Add, { code }: LogError, since: number): boolean {
    const { journal } = this.#world;
    const { abortsAt = Infinity } = journal.lifeOf(name);
    if (anyRefusal.test(code)) return code === flaw?.code;
    // A deadline is measured in whole milliseconds.
    if (code === 'ABORTED') return abortsAfterMs !== undefined || journal.now >= abortsAt - 1;
    return journal.aftermaths(machine.name, since).length > 0;
  }
}
