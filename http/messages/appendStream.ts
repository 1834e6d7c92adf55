/**
 * An append stream: receives frames of messages and sends acknowledgement lines, as fast as the log accepts writes.
 *
 *   frames --gather--> writes --append--> in flight, oldest first --settled--> one line per range of consecutive messages
 *
 * - Frames are written and acknowledged in order, each once. The first failure is the last line, and ends the stream.
 * - Memory is bounded by backpressure: the stream stops reading when it reaches its limit of frames, bytes or unsent
 *   acknowledgements, and while the node is overloaded. One frame always gets through, with any others from the same socket read.
 *   That is a lot for a thousand streams, so a frame that does not fit into the node's memory for waiting calls ends its stream.
 * - A stream submits and acknowledges at most once per turn of the event loop, and submits a bounded amount. There is no timer or
 *   promise per frame. Messages that arrive in one turn are joined into writes, or into runs if the stream has a session.
 * - Large frames take turns with large request bodies to be read and parsed. Whatever follows such a frame waits behind it.
 */
import { type Appended, isError, type RequestError, type RunOutcomes } from '../../actors/facade.ts';
import { type ErrorCode, HttpError, refusalOf } from '../../api/errors.ts';
import { maxMessageBytes } from '../../api/messageShapes.ts';
import { checkMessageBytes } from '../../api/parsing/text.ts';
import { bodyHashOf, keyIn } from '../../protocol/dedup/keys.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { maxMessagesInWrite } from '../../protocol/formats/write.ts';
import { bytesUnderWay } from '../connections/liveness.ts';
import type { ServerSocket } from '../connections/upgrades.ts';
import type { Edge } from '../edge.ts';
import type { Holding } from '../load/callMemory.ts';
import { largeBodyBytes } from '../request/body.ts';
import { checkForReplacedLog } from '../request/lamportTime.ts';
import { parseBatch } from './requests.ts';

export type AppendStreamNeeds = Pick<
  Edge,
  'node' | 'log' | 'limits' | 'metrics' | 'eventLoop' | 'incidentHistory' | 'turns' | 'bodyRoom'
>;

export interface StreamSettings {
  /** `text`: a frame is a message. `ndjson`: a frame is a batch, and one write. */
  readonly format: 'text' | 'ndjson';
  /** Timeout for each write, measured from the arrival of its first frame. */
  readonly timeoutMs: number;
  /** If set, each frame is a write with its own idempotency key. */
  readonly session: string | undefined;
  /** Number of the first frame. */
  readonly from: number;
  /** Frames up to `upTo` may have been sent before. `since` is the Lamport time that the client knew at that point. */
  readonly resent: { readonly upTo: number; readonly since: Lamport } | undefined;
  readonly lamportTime: Lamport | undefined;
}

/** Frames `first` to `last`, which become one write, or one run. */
interface Gathered {
  readonly first: number;
  last: number;
  readonly contents: Buffer[];
  bytes: number;
  readonly arrivedAt: number;
}

/** A write that has been submitted to the node, which now owns its messages. */
interface SubmittedWrite {
  readonly first: number;
  readonly last: number;
  readonly bytes: number;
  readonly arrivedAt: number;
  outcome: Appended | RequestError | undefined;
}

/** How the stream ends at frame `n`, once all earlier frames are acknowledged. */
interface Ending {
  readonly n: number;
  readonly refusal: HttpError | undefined;
}

const joinedBytesMax = 48 * 1024;
/** The memory that a buffered message takes in addition to its bytes. */
const messageOverheadBytes = 128;
const overloadRecheckMs = 4;
/** With a session, each frame can become a write of its own. Thousands in one turn would keep the node from serving its peers. */
const maxWritesInTurn = 256;

export class AppendStream {
  readonly closed: Promise<void>;
  /** Why the stream ended, if it failed. */
  refusal: HttpError | undefined;
  readonly #edge: AppendStreamNeeds;
  readonly #webSocket: ServerSocket;
  readonly #holding: Holding;
  readonly #settings: StreamSettings;
  #next: number;
  #gathered: Gathered[] = [];
  #asked: SubmittedWrite[] = [];
  #frames = 0;
  #bytes = 0;
  #lamportTime: Lamport | undefined;
  #ending: Ending | undefined;
  #ended = false;
  #turnIsDue = false;
  /** How many steps are waiting for a turn of the large bodies. */
  #deferred = 0;
  #lookAgain: NodeJS.Timeout | undefined;
  #stopping: NodeJS.Timeout | undefined;

  constructor(edge: AppendStreamNeeds, webSocket: ServerSocket, holding: Holding, settings: StreamSettings) {
    this.#edge = edge;
    this.#webSocket = webSocket;
    this.#holding = holding;
    this.#settings = settings;
    this.#next = settings.from;
    this.#lamportTime = settings.lamportTime;
    webSocket.on('message', (data: Buffer) => {
      if (data.length > largeBodyBytes || this.#deferred > 0) this.#inTurn(() => this.#take(data));
      else this.#take(data);
    });
    webSocket.on('error', (error) => this.#inOrder(() => this.refuse(this.#refusalOfBroken(error))));
    webSocket.onLast = () => this.#inOrder(() => this.#endAt({ n: this.#next, refusal: undefined }));
    this.closed = new Promise((resolve) => {
      webSocket.on('close', () => {
        this.#end();
        resolve();
      });
    });
  }

  /** Ends the stream with this error after the frames received so far have been acknowledged. */
  refuse(refusal: HttpError): void {
    this.#endAt({ n: this.#next, refusal });
  }

  /** Called when the node stops. Submitted writes are still acknowledged, and the rest are refused. */
  end(): void {
    if (this.#ended) return;
    const refusal = new HttpError('STOPPING');
    const [waiting] = this.#gathered;
    if (waiting) this.#ending = { n: waiting.first, refusal };
    this.#dropGathered();
    this.refuse(refusal);
  }
  /** If writes are still in flight after `ms`, ends the stream and reports their outcome as unknown. */
  endWithin(ms: number): void {
    if (this.#ended) return;
    this.#stopping = setTimeout(() => {
      const { first } = this.#asked[0] ?? {};
      if (first !== undefined) this.#endNow({ n: first, refusal: unknown('STOPPING') });
    }, ms);
  }

  // ------------------------------------------------------------------------------------------------- frames in

  /** Called after each read from the connection. In the middle of a large frame, it gives way once the turn is used up. */
  noteRead(): void {
    if (this.#deferred === 0 && (bytesUnderWay(this.#webSocket) ?? 0) > largeBodyBytes) this.#inTurn(() => {});
  }

  #inOrder(step: () => void): void {
    if (this.#deferred > 0) this.#inTurn(step);
    else step();
  }
  #inTurn(step: () => void): void {
    const later = this.#edge.bodyRoom.turns.run(() => this.#ended || step());
    if (!later) return;
    this.#deferred++;
    this.#webSocket.pause();
    later.then(() => {
      this.#deferred--;
      this.#turnSoon();
    }, this.#endForBug);
  }

  #take(data: Buffer): void {
    if (this.#ending) return;
    this.#edge.metrics.framesReceived++;
    const refusal = this.#settings.format === 'text' ? this.#gatherMessage(data) : this.#gatherBatch(data);
    if (refusal) return this.refuse(refusal);
    this.#next++;
    this.#frames++;
    if (this.#isFull) this.#webSocket.pause();
    this.#turnSoon();
  }

  #gatherMessage(frame: Buffer): HttpError | undefined {
    const data = checkMessageBytes(frame);
    if (data instanceof HttpError) return data;
    if (data.length > maxMessageBytes) return new HttpError('MESSAGE_TOO_LARGE', `it has ${data.length} bytes`);
    const bytes = data.length + messageOverheadBytes;
    const refusal = this.#hold(bytes);
    if (refusal) return refusal;
    // A run has a single `keySince`, so resent frames and new frames must not share one.
    const open = this.#next - 1 === this.#settings.resent?.upTo ? undefined : this.#gathered.at(-1);
    if (open && open.bytes + bytes <= joinedBytesMax && open.contents.length < maxMessagesInWrite) {
      open.contents.push(data);
      open.last = this.#next;
      open.bytes += bytes;
    } else this.#gather([data], bytes);
    return undefined;
  }

  #gatherBatch(data: Buffer): HttpError | undefined {
    const contents = parseBatch('ndjson', data);
    if (contents instanceof HttpError) return contents;
    const bytes = data.length + contents.length * messageOverheadBytes;
    const refusal = this.#hold(bytes);
    if (refusal) return refusal;
    this.#gather(contents as Buffer[], bytes);
    return undefined;
  }

  #hold(bytes: number): HttpError | undefined {
    const refusal = this.#holding.tryToAdd(bytes);
    if (!refusal) this.#bytes += bytes;
    return refusal;
  }

  #gather(contents: Buffer[], bytes: number): void {
    const n = this.#next;
    const arrivedAt = this.#edge.eventLoop.arrivedAt(performance.now(), this);
    this.#edge.incidentHistory.waits.writes.begin(arrivedAt);
    this.#gathered.push({ first: n, last: n, contents, bytes, arrivedAt });
  }

  #dropGathered(): void {
    for (const { bytes } of this.#gathered) this.#holding.release(bytes);
    this.#gathered = [];
  }

  get #isFull(): boolean {
    const { maxStreamFrames, maxStreamBytes, maxStreamAnswerBytes } = this.#edge.limits;
    return (
      this.#frames >= maxStreamFrames ||
      this.#bytes >= maxStreamBytes ||
      this.#lookAgain !== undefined ||
      this.#deferred > 0 ||
      this.#webSocket.bufferedAmount > maxStreamAnswerBytes
    );
  }

  // -------------------------------------------------------------------------------------------------- the turn

  /** Schedules one submit-and-acknowledge pass for the end of this turn of the event loop. */
  #turnSoon = (): void => {
    if (this.#turnIsDue) return;
    this.#turnIsDue = true;
    this.#edge.turns.runSoon(this.#turn);
  };

  readonly #turn = (): void => {
    this.#turnIsDue = false;
    if (this.#ended) return;
    this.#submit();
    this.#answer();
    if (this.#ending && this.#asked.length === 0 && this.#gathered.length === 0) this.#endNow(this.#ending);
    else if (this.#webSocket.isPaused && !this.#isFull) this.#webSocket.resume();
  };

  /** Checks for overload before each write and waits, because a write that the node refused would end the stream. */
  #submit(): void {
    let count = 0;
    let writes = 0;
    for (const write of this.#gathered) {
      if (writes >= maxWritesInTurn) {
        this.#turnSoon();
        break;
      }
      const failure = this.#edge.node.writeRefusal(write.bytes);
      const leftMs = this.#settings.timeoutMs - (performance.now() - write.arrivedAt);
      if (failure?.code === 'OVERLOADED' && leftMs > 0) {
        this.#waitForNode();
        break;
      }
      this.#append(write, Math.max(1, Math.ceil(leftMs)));
      count++;
      writes += this.#settings.session === undefined ? 1 : write.last - write.first + 1;
    }
    if (count > 0) this.#gathered.splice(0, count);
  }

  #waitForNode(): void {
    this.#webSocket.pause();
    this.#lookAgain ??= setTimeout(() => {
      this.#lookAgain = undefined;
      this.#turnSoon();
    }, overloadRecheckMs);
  }

  #append({ first, last, contents, bytes, arrivedAt }: Gathered, timeoutMs: number): void {
    const { node } = this.#edge;
    const { session, resent, format } = this.#settings;
    const asked: SubmittedWrite = { first, last, bytes, arrivedAt, outcome: undefined };
    this.#asked.push(asked);
    const lamportTime = this.#lamportTime;
    const keySince = resent && first <= resent.upTo ? resent.since : undefined;
    if (session !== undefined && format === 'text') {
      node
        .appendRun({ contents, timeoutMs, lane: this, lamportTime, keySince, session, first })
        .then((outcomes) => this.#settled(asked, outcomes), this.#endForBug);
      return;
    }
    const key =
      session === undefined ? undefined : { key: keyIn({ session, first }, 0), bodyHash: bodyHashOf(contents) };
    node
      .append({ contents, timeoutMs, lane: this, lamportTime, keySince, key })
      .then((outcome) => this.#settled(asked, [outcome]), this.#endForBug);
  }

  /** If the frames of a run have separate outcomes, the run is split as if each frame had been submitted alone. */
  #settled(asked: SubmittedWrite, outcomes: RunOutcomes): void {
    this.#holding.release(asked.bytes);
    if (this.#ended) return;
    if (outcomes.length === 1) asked.outcome = outcomes[0];
    else {
      const { first, bytes, arrivedAt } = asked;
      const parts = outcomes.map((outcome, i) => ({
        first: first + i,
        last: first + i,
        bytes: i === 0 ? bytes : 0,
        arrivedAt,
        outcome,
      }));
      for (let more = parts.length - 1; more > 0; more--) this.#edge.incidentHistory.waits.writes.begin(arrivedAt);
      this.#asked.splice(this.#asked.indexOf(asked), 1, ...parts);
    }
    this.#turnSoon();
  }

  // --------------------------------------------------------------------------------------------- responses out

  /** Sends one acknowledgement line for each group of writes that are consecutive in the log. */
  #answer(): void {
    if (this.#asked[0]?.outcome === undefined) return;
    let lines = '';
    let [last, firstId, firstLamport, count] = [0, 0, 0, 0];
    let place = 0;
    const now = performance.now();
    for (; place < this.#asked.length; place++) {
      const asked = this.#asked[place] as SubmittedWrite;
      const { outcome } = asked;
      if (outcome?.kind !== 'done') break;
      this.#frames -= asked.last - asked.first + 1;
      this.#bytes -= asked.bytes;
      this.#edge.incidentHistory.waits.writes.end(asked.arrivedAt, now, true);
      if (count > 0 && (outcome.firstId !== firstId + count || outcome.firstLamport !== firstLamport + count)) {
        lines += lineOf(last, firstId, count, firstLamport);
        count = 0;
      }
      if (count === 0) ({ firstId, firstLamport } = outcome);
      count += outcome.count;
      last = asked.last;
    }
    if (place > 0) {
      this.#lamportTime = undefined; // The node has reached this time, so later writes need not wait for it.
      this.#asked.splice(0, place);
      this.#edge.eventLoop.answered(now, this);
      this.#edge.metrics.framesSent++;
      this.#webSocket.send(lines + lineOf(last, firstId, count, firstLamport), this.#taken);
    }
    const failed = this.#asked[0];
    if (isError(failed?.outcome)) this.#endFor(failed.first, failed.outcome);
  }

  #endFor(n: number, failure: RequestError): void {
    const end = (known: RequestError): void => this.#endNow({ n, refusal: this.#refusalOfFailed(known) });
    if (failure.code === 'LOG_NOT_CAUGHT_UP')
      void checkForReplacedLog(this.#edge.node, this.#lamportTime, failure).then(end);
    else end(failure);
  }

  /** Called when acknowledgements have been flushed, which may allow reading to resume. */
  readonly #taken = (): void => {
    if (this.#webSocket.isPaused) this.#turnSoon();
  };

  /** The error covers all later frames too, so it is `not_done` only if every write in flight is known to be. */
  #refusalOfFailed(failure: RequestError): HttpError {
    const isSure = this.#asked.every(({ outcome }) => isError(outcome) && outcome.outcome === 'not_done');
    return refusalOf(isSure ? failure : { ...failure, outcome: 'unknown' });
  }

  #refusalOfBroken(error: Error & { code?: string }): HttpError {
    if (!error.code?.endsWith('PAYLOAD_LENGTH') && !error.code?.endsWith('MESSAGE_LENGTH')) {
      return new HttpError('MALFORMED_REQUEST', error.message);
    }
    return new HttpError(this.#settings.format === 'text' ? 'MESSAGE_TOO_LARGE' : 'BATCH_TOO_LARGE', error.message);
  }

  // ---------------------------------------------------------------------------------------------------- the end

  #endAt(ending: Ending): void {
    this.#ending ??= ending;
    this.#turnSoon();
  }

  readonly #endForBug = (bug: unknown): void => {
    const error = bug instanceof Error ? bug : new Error(String(bug));
    this.#edge.log.write('error', 'http_bug', error.message, { stack: error.stack ?? '', path: '/append' });
    const n = this.#asked[0]?.first ?? this.#next;
    this.#endNow({ n, refusal: unknown('INTERNAL') });
  };

  #endNow({ n, refusal }: Ending): void {
    if (this.#ended) return;
    this.refusal = refusal;
    this.#end();
    if (!refusal) return this.#webSocket.end(1000, '');
    // With a session, frames have idempotency keys, so a retry is always safe.
    const isRetrySafe = this.#settings.session !== undefined || refusal.outcome === 'not_done';
    this.#edge.metrics.framesSent++;
    this.#webSocket.send(`{"n":${n},${refusal.toJson(isRetrySafe).slice(1)}\n`);
    this.#webSocket.end(closeCodeOf(refusal), refusal.code);
  }

  #end(): void {
    this.#ended = true;
    this.#ending ??= { n: this.#next, refusal: undefined };
    const now = performance.now();
    // Client errors are not the node's failures. If the client disconnected instead, its pending writes count as failed.
    const isFault = (this.refusal?.status ?? 499) < 499;
    for (const { arrivedAt } of [...this.#asked, ...this.#gathered])
      this.#edge.incidentHistory.waits.writes.end(arrivedAt, now, isFault ? null : false);
    this.#dropGathered();
    this.#asked = [];
    clearTimeout(this.#lookAgain);
    clearTimeout(this.#stopping);
  }
}

const lineOf = (n: number, firstId: number, count: number, firstLamport: Lamport): string =>
  `{"n":${n},"first_id":${firstId},"count":${count},"lamport_timestamp":${firstLamport}}\n`;

const unknown = (code: ErrorCode): HttpError => new HttpError(code, undefined, undefined, { outcome: 'unknown' });

/** RFC 6455 §7.4.1; 1013 is registered as "try again later". */
function closeCodeOf({ code, status }: HttpError): number {
  if (code === 'STOPPING') return 1001;
  if (code === 'INTERNAL') return 1011;
  if (status === 413) return 1009;
  return status >= 500 ? 1013 : 1008;
}
