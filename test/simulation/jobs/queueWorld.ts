/** The queue `q` in a simulated cluster, with the requests of its producers, workers and operators. */

import { deadJobIn } from '../../../database/decide/jobs/letters.ts';
import { countsOf } from '../../../database/reading/jobState.ts';
import type { Position, Receipt } from '../../../database/schema/groupRows.ts';
import type { ActionRequest } from '../../../database/schema/jobRequests.ts';
import { type AppendRequest, keptAppend, noMessage, type StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { World } from '../namedStreamsWorld.ts';

export const noCleanup = { keepSeconds: null, keepStreams: null };
export const step = (head: StreamRequest, ...values: unknown[]): Step<StreamRequest> => ({
  head,
  messages: values.map((value) => Buffer.from(JSON.stringify(value))),
});

export interface JobOptions {
  readonly sequence?: string | undefined;
  readonly afterMs?: number | undefined;
  readonly unique?: AppendRequest['unique'] | undefined;
}

/** The appends of a job, in the documented layout. */
export function jobSteps(
  id: string,
  value: unknown,
  { sequence, afterMs, unique }: JobOptions = {},
): Step<StreamRequest>[] {
  const job = { value, id: sequence && id, sequence, unique: unique?.key };
  const timers = afterMs
    ? [{ name: sequence ? id : 'run', value: JSON.stringify(job), ms: afterMs, isDelay: true }]
    : [];
  const record = keptAppend(`jobs/q/${id}`, { expected: noMessage, ...(unique && { unique }) });
  if (!sequence) return [step(afterMs ? { ...record, finish: noCleanup, timers } : record, job)];
  const line = keptAppend(`jobs/q/sequences/${sequence}`, { timers });
  return [step({ ...record, finish: noCleanup }, job), afterMs ? step(line) : step(line, job)];
}

/** A batch that adds plain jobs, each with its id as its value. */
export const batchOf = (...ids: string[]): Step<StreamRequest> =>
  step(
    { kind: 'addJobs', jobs: ids.map((id) => ({ name: `jobs/q/${id}`, routing: null })) },
    ...ids.map((value) => ({ value })),
  );

/** An append to the steps of a job. */
export const toSteps = (id: string, ...entries: unknown[]): Step<StreamRequest> =>
  step(keptAppend(`jobs/q/steps/${id}`), ...entries);

/** The append with which a sleep begins. */
export function sleepOf(id: string, name: string, ms: number): Step<StreamRequest> {
  const timers = [{ name, value: JSON.stringify({ step: name }), ms, isDelay: true }];
  return step(keptAppend(`jobs/q/steps/${id}`, { timers }), { wait: name });
}

export const ownReceiptOf = ({ stream, lease, offset, count }: Position): Receipt => ({
  stream,
  lease: lease!.number,
  offset,
  count,
});

export class QueueWorld extends World {
  /** The node that takes all calls. */
  readonly at = 1;

  get table() {
    return this.view(this.at).table;
  }
  get group() {
    return this.table.groups.named('q')!;
  }
  get counts() {
    return Object.fromEntries(Object.entries(countsOf(this.table, this.group)).filter(([, count]) => count > 0));
  }

  ask(...steps: Step<StreamRequest>[]): Promise<string> {
    return this.written(this.at, ...steps);
  }
  declare(isRestoring: boolean | null = null, keepSeconds = 3_600): Promise<string> {
    return this.ask(step({ kind: 'putQueue', name: 'q', keep: { keepSeconds, keepStreams: null }, isRestoring }));
  }

  async claim(knowsSteps = false): Promise<Position | undefined> {
    const claim = step({ kind: 'claim', group: this.group.row.id, worker: 'w', max: 1, knowsSteps });
    const outcome = await this.until(this.write(this.at, [claim]));
    const head = outcome.kind === 'done' ? outcome.steps?.[0]?.head : undefined;
    return head?.kind === 'position' ? head.position : undefined;
  }
  async #receiptOf({ stream, lease, letter, offset, count }: Position): Promise<Receipt> {
    const row = this.table.get(stream);
    const read = row && !letter ? await this.read(this.at, row.name, offset) : [];
    return {
      stream,
      lease: lease!.number,
      offset: letter?.offset ?? (Number(read[0]?.[0]) || 0),
      count: count + 1,
    };
  }
  async complete(position: Position): Promise<string> {
    const receipt = await this.#receiptOf(position);
    return this.ask(
      step({ kind: 'ack', group: position.group, receipt }),
      step({ kind: 'complete' }, { state: 'done' }),
    );
  }
  async completeMany(positions: readonly Position[]): Promise<string> {
    const receipts: Receipt[] = [];
    for (const position of positions) receipts.push(await this.#receiptOf(position));
    return this.ask(step({ kind: 'completeJobs', queue: 'q', receipts }, ...receipts.map(() => ({ state: 'done' }))));
  }
  fail({ group, stream, lease, offset, count }: Position, isPermanent = false, tries?: number): Promise<string> {
    const receipt = { stream, lease: lease!.number, offset, count };
    return this.ask(step({ kind: 'fail', group, receipt, error: 'no', isPermanent, tries }));
  }

  /** Renews a lease, and makes these appends under it. */
  store(position: Position, ...appends: Step<StreamRequest>[]): Promise<string> {
    return this.ask(
      step({ kind: 'renewAndAppend', group: position.group, receipt: ownReceiptOf(position) }),
      ...appends,
    );
  }
  park(position: Position, wakeCount: number, ...appends: Step<StreamRequest>[]): Promise<string> {
    return this.ask(
      step({ kind: 'park', group: position.group, receipt: ownReceiptOf(position), wakeCount }),
      ...appends,
    );
  }

  act(action: ActionRequest['action'], fields: Partial<ActionRequest>): Promise<string> {
    const nothing = { state: null, upTo: 0, jobs: [], letters: [], cursor: null };
    return this.ask(step({ kind: 'actOnJobs', group: this.group.row.id, action, ...nothing, ...fields }, 'the call'));
  }
  async openLetters() {
    const cut = this.table.named('dead/q')?.cut;
    const read = cut ? ((await this.read(this.at, 'dead/q', cut.offset)) as [number, string][]) : [];
    return read
      .map(([offset, text], i) => ({ offset, count: cut!.count + i + 1, record: 0, contents: Buffer.from(text) }))
      .filter(({ count, contents }) => this.group.letters.isOpen(count) && deadJobIn('q', contents));
  }
  /** Replays letters as a node does in a group that is no queue. */
  replayPlainly(letters: Awaited<ReturnType<QueueWorld['openLetters']>>): Promise<string> {
    const taken = letters.map(({ offset, count, contents }) => ({
      offset,
      count,
      origin: JSON.parse(`${contents}`).stream,
    }));
    return this.ask(
      step({
        kind: 'takeLetters',
        group: this.group.row.id,
        stream: this.table.named('dead/q')?.id ?? 0,
        letters: taken,
      }),
    );
  }
}
