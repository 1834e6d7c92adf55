/** A committed lease at the node that claimed it: reads its messages, and encodes them for the worker or as a dead letter. */
import { isError, type RequestError, type StreamsFacade } from '../../actors/facade.ts';
import { Delivery, type LeasedMessage, type Outcome } from '../../actors/protocol/groups/delivery.ts';
import { crashesOf, mustRunAlone } from '../../actors/protocol/groups/failures.ts';
import { pointAfterLetter } from '../../actors/protocol/groups/leases.ts';
import {
  deadLettersOf,
  type GroupRow,
  limitsConcurrency,
  type Point,
  type Position,
  type Receipt,
} from '../../actors/protocol/groups/rows.ts';
import type { StreamChunk } from '../../actors/protocol/streams/chunks.ts';
import type { StreamRange } from '../../actors/protocol/streams/reading.ts';
import type { StreamRequest } from '../../actors/protocol/streams/requests.ts';
import type { StreamRow } from '../../actors/protocol/streams/rows.ts';
import type { Step } from '../../actors/protocol/streams/steps.ts';
import type { Task } from '../../actors/protocol/task.ts';
import { envelopeFieldsOf } from '../streams/values.ts';
import { letterOf, originalOf } from './letters.ts';
import { receiptText } from './receipts.ts';

/** The write that ends a lease which the worker never got. The stream of a shared lease keeps its place in the queue (R72). */
export function giveBackOf({ group, stream, lease, offset, count }: Position): Step<StreamRequest>[] {
  const receipt = { stream, lease: lease?.number ?? 0, offset, count };
  return [{ head: { kind: 'ack', group, receipt, keepsPlace: lease?.sharing === 'shared' }, messages: [] }];
}

export class GrantedLease {
  readonly #group: GroupRow;
  readonly #stream: StreamRow;
  readonly #position: Position;
  readonly #number: number;
  readonly #isShared: boolean;

  constructor(group: GroupRow, stream: StreamRow, position: Position) {
    this.#group = group;
    this.#stream = stream;
    this.#position = position;
    this.#number = position.lease?.number ?? 0;
    this.#isShared = position.lease?.sharing === 'shared';
  }

  /** Returns null if the stream has been deleted, which also ends its leases. */
  *read(
    streams: Pick<StreamsFacade, 'view'>,
    fetch: (range: StreamRange) => Task<readonly StreamChunk[] | RequestError>,
  ): Task<Outcome | RequestError | null> {
    const delivery = new Delivery(this.#group, this.#position);
    for (let failedAt = -1; ; ) {
      const view = streams.view();
      // A trim may overtake a read, so a failed read is repeated if the log's start has moved since.
      if (isError(view) || view.start === failedAt) return { kind: 'unreadable' };
      const own = view.table.get(this.#stream.id);
      if (!own || own.isDeleted) return null;
      const { letter } = this.#position;
      const group = view.table.groups.get(this.#group.id);
      if (letter && !group?.letters.isReplaying(letter)) return { kind: 'lost', upTo: this.#position };
      const row = (letter && view.table.get(group?.letters.stream ?? 0)) || own;
      const asked = { row, start: view.start };
      const range = delivery.nextRange(asked);
      const chunks = range.after < range.tail ? yield* fetch(range) : [];
      if ('kind' in chunks) return chunks;
      const outcome = delivery.take(chunks, asked);
      if (outcome?.kind === 'unreadable') failedAt = view.start;
      else if (outcome) return outcome;
    }
  }

  /** The members of the lease as JSON, without the braces around them. */
  fieldsWith(messages: readonly LeasedMessage[]): string {
    const receipt = (point: Point): string => `"receipt":"${receiptText(this.#receiptAt(point))}"`;
    const list = messages.map((message) => `{${this.#fieldsOf(message)},${receipt(this.#pointAfter(message))}}`);
    const group = this.#group;
    const position = this.#position;
    const { tenant } = this.#stream.settings;
    const rateMs = Math.min(group.limits?.limit.perMs || Infinity, group.limits?.tenantLimit.perMs || Infinity);
    const marks =
      (this.#isShared ? ',"shared":true' : '') +
      (position.lease?.isSupervised ? this.#supervisedMarks : '') +
      (mustRunAlone(group, position) ? ',"alone":true' : '') +
      (position.letter ? ',"replayed":true' : '') +
      (tenant === undefined ? '' : `,"tenant":${JSON.stringify(tenant)}`) +
      (rateMs < Infinity ? `,"rate_ms":${rateMs}` : '');
    const terms = `"lease_ms":${group.leaseMs}${marks}`;
    // Joining makes one flat string. A template would keep dozens of pieces alive until the answer is sent.
    return [
      `"lease":${this.#number}`,
      receipt(position),
      `"failures":${position.failures}`,
      terms,
      `"messages":[${list}]`,
    ].join();
  }

  get #supervisedMarks(): string {
    const crashes = crashesOf(this.#position);
    const isLimited = limitsConcurrency(this.#group, this.#stream.settings.tenant);
    return `,"supervised":true,"tries":${this.#group.tries}${crashes > 0 ? `,"crashes":${crashes}` : ''}${isLimited ? ',"limited":true' : ''}`;
  }

  giveBack(): Step<StreamRequest>[] {
    return giveBackOf(this.#position);
  }

  /** The write that ends the lease without moving the position, and sends the stream to the back of the queue. */
  release(): Step<StreamRequest>[] {
    return [this.#ack(this.#position)];
  }

  /** The write that extends the lease, or that gives it back and lets the stream rest because the archive is unavailable. */
  request(kind: 'renew' | 'postpone'): Step<StreamRequest>[] {
    return [{ head: { kind, group: this.#group.id, receipt: this.#receiptAt(this.#position) }, messages: [] }];
  }

  /** The write that moves past messages which no worker gets, and says so in the group's dead letters (R56, R57). */
  skip(outcome: Extract<Outcome, { readonly kind: 'dead' | 'lost' }>, keep: boolean): Step<StreamRequest>[] {
    const { count, failures, error } = this.#position;
    // Somebody has deleted the letter, so there is nothing to tell.
    if (outcome.kind === 'lost' && this.#position.letter) return [this.#ack(this.#pointAfter(outcome.upTo))];
    const letter =
      outcome.kind === 'dead'
        ? `{${this.#fieldsOf(outcome.message)},"failures":${failures},"error":${JSON.stringify(error)}}`
        : JSON.stringify({ stream: this.#stream.name, lost: outcome.upTo.count - count });
    const target = {
      name: deadLettersOf(this.#group.name),
      contentType: 'application/json',
      ifMissing: { keep },
    };
    const head = { kind: 'append', ...target, close: false, producer: null, seq: null, expected: null } as const;
    return [
      this.#ack(this.#pointAfter(outcome.kind === 'dead' ? outcome.message : outcome.upTo)),
      { head, messages: [Buffer.from(letter)] },
    ];
  }

  #receiptAt({ offset, count }: Point): Receipt {
    return { stream: this.#stream.id, lease: this.#number, offset, count };
  }
  #ack(point: Point): Step<StreamRequest> {
    return { head: { kind: 'ack', group: this.#group.id, receipt: this.#receiptAt(point) }, messages: [] };
  }
  #pointAfter(message: Point): Point {
    const { letter } = this.#position;
    return letter ? pointAfterLetter(this.#position, letter) : message;
  }
  #fieldsOf({ offset, count, time, due, value }: LeasedMessage): string {
    const message = { row: this.#stream, offset, count, time, due, value };
    return (this.#position.letter && originalOf(letterOf(message))) || envelopeFieldsOf(message);
  }
}
