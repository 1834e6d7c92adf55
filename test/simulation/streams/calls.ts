/**
 * Makes and records calls to named streams. It sends the same events as the facade, with callbacks instead of promises, and reads
 * with the `StreamReader` of the HTTP layer.
 */

import type { Appended, RequestError, StreamsView } from '../../../actors/facade.ts';
import { Leading } from '../../../actors/replication/leader/leading.ts';
import type { Pipeline } from '../../../actors/replication/pipeline.ts';
import { HttpError } from '../../../api/errors.ts';
import { cutOf, type StreamRange } from '../../../database/reading/reading.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import { requestCodec } from '../../../database/schema/requests.ts';
import type { StreamRow } from '../../../database/schema/rows.ts';
import { StreamReader } from '../../../http/streams/reader.ts';
import { bodyHashOf } from '../../../protocol/dedup/keys.ts';
import type { Lamport, NodeId } from '../../../protocol/epoch.ts';
import type { ReadOutcome, StreamMessage, StreamStep, WriteOutcome } from '../../history/streamHistory.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import type { ClientRequests } from '../questions.ts';
import { StreamLedger } from './ledger.ts';
import { type RecordedWrite, StreamRecorder } from './recorder.ts';
import { outcomeOf, requestOf, signatureOf } from './writes.ts';

export interface Surroundings {
  readonly cluster: SimulatedCluster;
  readonly requests: ClientRequests;
  /** Adds a line to the event trace. */
  readonly note: (node: NodeId, words: string) => void;
}

/** Makes one attempt to send a write. */
export type Send = (node: NodeId, timeoutMs: number, then: (outcome: WriteOutcome) => void) => void;

export interface ReadWish {
  readonly stream: string;
  readonly after: Lamport;
  readonly linearizable: boolean;
  /** How long to follow the stream once the reader is up to date. */
  readonly followMs: number;
}

const readTimeoutMs = 3000;

export class StreamCalls {
  readonly ledger: StreamLedger;
  readonly recorder = new StreamRecorder();
  readonly #cluster: SimulatedCluster;
  readonly #requests: ClientRequests;
  readonly #note: Surroundings['note'];

  constructor({ cluster, requests, note }: Surroundings) {
    this.ledger = new StreamLedger(cluster.invariants, () => cluster.clock.now());
    this.#cluster = cluster;
    this.#requests = requests;
    this.#note = note;
  }

  /** Returns the node's view if it serves streams. Every view that a node gives out is checked (I26). */
  view(node: NodeId): StreamsView | undefined {
    const view = this.#cluster.serves(node) ? this.#cluster.node(node).facade.streams.view() : undefined;
    if (view?.kind !== 'view') return undefined;
    this.ledger.checkTable(`the table of node ${node}`, view);
    return view;
  }

  /** I26. Once all its writes are committed, the leader's draft must equal the committed table. */
  checkDraft(node: NodeId, { table, commitIndex }: StreamsView): void {
    const { role, core } = this.#cluster.node(node).root.system.get('pipeline').getSnapshot().context as Pipeline;
    const hasDraft = role instanceof Leading && role.leader.established && core.configuration.tableFrom > 0;
    const draft = hasDraft && role.leader.decider.writer.table;
    if (draft && draft.appliedTo === table.appliedTo)
      this.ledger.checkTable(`the draft of node ${node}`, { table: draft, commitIndex });
  }

  /** Records a new write, and returns the function that sends it. */
  write(steps: readonly StreamStep[], keyed?: { readonly since: Lamport | undefined }): Send {
    const { clock } = this.#cluster;
    const number = this.recorder.writes.length + 1;
    const key = keyed && `stream key ${number}`;
    const signature = signatureOf(steps[0] as StreamStep, number);
    const write: RecordedWrite = { steps, signature, attempts: [], ...(key && { key }) };
    this.recorder.writes.push(write);
    const requests = steps.map((step) => requestOf(step, number));
    const contents = requestCodec.encode(requests);
    const options = {
      ...(key && { key: { key, bodyHash: bodyHashOf(contents) } }),
      ...(keyed?.since !== undefined && { keySince: keyed.since }),
    };
    const what = steps.map(({ kind, stream }) => `${kind} ${stream}`).join(', ');
    return (node, timeoutMs, then) => {
      const request = { contents, timeoutMs, isStreams: true as const, ...options };
      const attempt = { node, beganAt: clock.now(), endedAt: Number.POSITIVE_INFINITY, outcome: outcomeOf(null) };
      write.attempts.push(attempt);
      this.#requests.ask<Appended | RequestError>(
        node,
        what,
        timeoutMs,
        (settle) => this.#cluster.ask(node, 'ingress', { type: 'write.requested', request, settle }),
        (answer) => {
          const outcome = outcomeOf(answer);
          Object.assign(attempt, { endedAt: clock.now(), outcome });
          this.#note(node, `${what}: ${Object.values(outcome).join(' ')}`);
          then(outcome);
        },
      );
    };
  }

  /** `then` receives null if the read failed, in which case it is not recorded. */
  read(node: NodeId, wish: ReadWish, then: (outcome: ReadOutcome | null) => void): void {
    const { clock } = this.#cluster;
    const { stream, after, linearizable } = wish;
    const beganAt = clock.now();
    const request = { linearizable, lamportTime: linearizable ? 0 : after, timeoutMs: readTimeoutMs };
    this.#requests.point(node, request, (point) => {
      const view = point && this.view(node);
      if (!view || after > view.commit) return then(null);
      const end = (outcome: ReadOutcome | null): void => {
        const call = { node, beganAt, endedAt: clock.now(), stream, after, linearizable, asOf: view.commit };
        if (outcome) this.recorder.reads.push({ ...call, outcome });
        then(outcome);
      };
      const row = view.table.named(stream);
      if (!row || row.isDeleted) return end({ kind: row ? 'deleted' : 'notFound' });
      if (row.settings.ttlSeconds !== null) this.#touch(node, row);
      this.#follow(node, view, row, wish, end);
    });
  }

  #touch(node: NodeId, { id }: StreamRow): void {
    const contents = requestCodec.encode([{ head: { kind: 'touch', id }, messages: [] }]);
    const request = { contents, timeoutMs: readTimeoutMs, isStreams: true as const };
    this.#cluster.ask(node, 'ingress', { type: 'write.requested', request, settle: () => undefined });
  }

  /** Reads the stream to its tail, and then whatever is committed within `followMs`. */
  #follow(node: NodeId, view: StreamsView, row: StreamRow, wish: ReadWish, end: (outcome: ReadOutcome | null) => void) {
    const cluster = this.#cluster;
    if (!cluster.serves(node)) return end(null);
    const life = cluster.node(node);
    const reader = new StreamReader(life.facade.streams, view, row, wish.after);
    const isWholeKept = row.settings.keep && wish.after === cutOf(view.table, row);
    const shown: StreamMessage[] = [];
    const until = cluster.clock.now() + wish.followMs;
    let lastAsOf: number | undefined;
    /** Set while the reader waits for a commit. */
    let wake: (() => void) | undefined;
    const unwatch = wish.followMs > 0 ? reader.watch(() => wake?.()) : undefined;
    const isAlive = (): boolean => this.#requests.lives(node, life) && cluster.serves(node);

    const finish = (failure?: HttpError | 'lost'): void => {
      if (isAlive()) unwatch?.();
      const isGone = failure instanceof HttpError && failure.code === 'OFFSET_GONE';
      if (isWholeKept && (isGone || !failure)) {
        const read = { id: row.id, after: wish.after, tail: reader.row.tail, asOf: view.commit };
        this.ledger.checkKept(node, read, isGone ? 'gone' : shown);
      }
      if (failure && shown.length === 0) return end(isGone ? { kind: 'gone' } : null);
      const { offset: next, isUpToDate, isAtEnd: isClosed } = reader;
      end({ kind: 'messages', id: row.id, shown, next, isUpToDate, isClosed, lastAsOf });
    };
    const readOn = (): void => {
      if (!reader.isUpToDate) return advance(reader.reading(), []);
      if (reader.isAtEnd || cluster.clock.now() >= until) return finish();
      const timer = cluster.clock.setTimeout(() => wake?.(), until - cluster.clock.now());
      wake = () => {
        wake = undefined;
        cluster.clock.clearTimeout(timer);
        cluster.clock.setTimeout(refresh, 0); // A commit's listeners must not call into the node.
      };
    };
    const refresh = (): void => {
      const failure = isAlive() ? reader.refresh() : 'lost';
      if (failure) return finish(failure);
      lastAsOf = this.view(node)?.commit;
      readOn();
    };
    const advance = (reading: ReturnType<StreamReader['reading']>, found: readonly StreamChunk[]): void => {
      const step = reading.next(found);
      if (!step.done)
        return this.fetch(node, step.value, (chunks) =>
          chunks && !('kind' in chunks) ? advance(reading, chunks) : finish('lost'),
        );
      if (step.value instanceof HttpError) return finish(step.value);
      shown.push(...step.value.map(({ offset, value }) => ({ offset, text: value.toString() })));
      if (wish.followMs > 0) refresh();
      else readOn();
    };
    readOn();
  }

  /** `then` receives null if the node does not answer, or cannot reach the archive. */
  fetch(node: NodeId, range: StreamRange, then: (chunks: readonly StreamChunk[] | RequestError | null) => void): void {
    this.#requests.ask<readonly StreamChunk[] | RequestError>(
      node,
      `a read of stream ${range.id}`,
      10_000,
      (reply) => this.#cluster.readHistory(node, { type: 'stream.read', range, reply }),
      then,
    );
  }
}
