/**
 * One user of the client library, with its own session. It makes calls and records their outcomes.
 *
 * - Some calls have a short deadline, and some are aborted by a signal. Every call must end on time (T8).
 * - A write with the user's own idempotency key is retried with that key, in a session resumed from the bookmark. The results
 *   must agree.
 * - If the library reports a write as done without giving its position, the write must still be in the log (T7).
 */
import { LogError } from '../../client/errors.ts';
import type { CallOptions, Log, Message, Position, ReadOptions, Session } from '../../client/types.ts';
import { errors } from '../../http/answer/errors.ts';
import type { Append, List, Outcome, Read, ShownMessage } from '../history/history.ts';
import { now } from '../support/loadClient.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import { type CallKind, drawnText, type Recorder } from './recorder.ts';

const triesMax = 4;
/** The library's default timeout. */
const usualMs = 30_000;

type Done = Extract<Outcome, { kind: 'done' }>;

/** The options for a call, and the time within which it must end. */
interface CallBounds {
  readonly options: CallOptions;
  readonly withinMs: number;
}

/** The error that a node of an earlier release returns for `last`. It reaches the user if no other node responds. */
const ofOlderNode = 'UNKNOWN_PARAMETER';
/** Whether a fault can explain this error code, which may come from a node or from the library itself. */
const isTrouble = (code: string): boolean =>
  code !== 'BUFFER_FULL' && (['REQUEST_TIMEOUT', ofOlderNode].includes(code) || (statusOf(code) ?? 503) >= 500);
const statusOf = (code: string): number | undefined =>
  (errors as Readonly<Record<string, { readonly status: number }>>)[code]?.status;

const gravity: readonly Outcome['kind'][] = ['not_done', 'unknown', 'done'];
const gravest = (outcomes: readonly Outcome[]): Outcome =>
  outcomes.reduce((most, each) => (gravity.indexOf(each.kind) > gravity.indexOf(most.kind) ? each : most));

export class LibraryUser {
  readonly random: SeededRandom;
  /** The highest id that this user has written or read. */
  newestId = 0;
  /** How often the library has retried or switched nodes by itself. The owner of the connection counts this. */
  retries = 0;
  readonly #number: number;
  readonly #log: Log<string>;
  readonly #recorder: Recorder;
  #session: Session<string>;
  #written = 0;

  constructor(number: number, log: Log<string>, recorder: Recorder, random: SeededRandom) {
    this.#number = number;
    this.#log = log;
    this.#recorder = recorder;
    this.random = random;
    this.#session = log.session();
  }

  // ------------------------------------------------------------------------------------------------------- writes

  /** Starts several appends concurrently. They must appear in the log in this order (per-producer ordering). */
  async appendAtOnce(count: number): Promise<void> {
    const name = `${this.#number}-${this.#written}`;
    await Promise.all(Array.from({ length: count }, (_, place) => this.append({ name, place })));
  }

  async append(lane?: Append['lane']): Promise<void> {
    const name = `l${this.#number}-${this.#written++}`;
    const random = this.random.fork(name);
    const count = random.chance(0.3) ? 1 + random.int(20) : 1;
    const drawn = Array.from({ length: count }, (_, i) => drawnText(random, `${name}-${i}`));
    const texts = drawn.map(({ sent }) => sent);
    const kept = drawn.map((text) => text.kept);
    const ownKey = random.chance(0.3) ? name : undefined;
    const token = this.#token;
    const beganAt = now();
    const outcomes = [await this.#append({ texts, kept, key: ownKey }, this.#limits(random))];
    // Retry with the user's own key, except for concurrent appends, because a retry would not keep their order.
    const mayRepeat = ownKey !== undefined && lane === undefined;
    while (mayRepeat && outcomes.length < triesMax && (outcomes.at(-1)?.kind !== 'done' || random.chance(0.1))) {
      this.#session = this.#log.session(this.#session.bookmark);
      outcomes.push(await this.#append({ texts, kept, key: ownKey }, this.#limits(random)));
    }
    const [first, ...repeats] = outcomes.filter((outcome): outcome is Done => outcome.kind === 'done');
    const lamport = first && first.firstLamport + count - 1;
    this.#recorder.event({
      ...this.#call(beganAt, token, lamport),
      kind: 'append',
      texts: kept,
      key: ownKey ?? 'of the library',
      outcome: first ?? gravest(outcomes),
      ...(lane && { lane }),
      ...(repeats.length > 0 && { repeats }),
    });
  }

  async #append(
    write: { readonly texts: readonly string[]; readonly kept: readonly string[]; readonly key: string | undefined },
    { options, withinMs }: CallBounds,
  ): Promise<Outcome> {
    const { texts, kept, key } = write;
    const beganAt = now();
    try {
      const ownKey = key === undefined ? {} : { key };
      const positions = await this.#session.appendBatch(texts, { ...options, ...ownKey });
      this.#recorder.call('libraryWrite', 0, beganAt, 'acknowledged', '', withinMs);
      return this.#doneOf(positions, texts.length);
    } catch (error) {
      const outcome = this.#failed('libraryWrite', error, beganAt, withinMs);
      if (outcome === 'done') this.#recorder.promises.push({ by: `client ${this.#number}`, texts: kept }); // For T7.
      return { kind: outcome === 'not_done' ? 'not_done' : 'unknown', code: codeOf(error) };
    }
  }

  #doneOf(positions: readonly Position[], count: number): Done {
    const { id = 0, lamport = 0 } = positions[0] ?? {};
    const isRow = positions.every((each, i) => each.id === id + i && each.lamport === lamport + i);
    if (positions.length !== count || !isRow)
      this.#recorder.complain(`the library answered ${count} messages with ${JSON.stringify(positions)}`);
    this.#saw(id + count - 1, lamport + count - 1);
    return { kind: 'done', firstId: id, firstLamport: lamport };
  }

  /** Appends a stream, and resumes it where it stopped after a failure. */
  async appendFrom(): Promise<void> {
    const name = `l${this.#number}-${this.#written++}`;
    const random = this.random.fork(name);
    const texts = Array.from({ length: 1 + random.int(300) }, (_, i) => `${name}-${i}`);
    const token = this.#token;
    const streamBeganAt = now();
    const retriesBefore = this.retries;
    const outcomes: Outcome[] = [];
    let next = 1;
    for (let tries = 0; next <= texts.length && tries < triesMax; tries++) {
      const { options, withinMs } = this.#limits(random);
      const beganAt = now();
      let answeredAt = beganAt;
      const progress = (done: { readonly next: number }): void => {
        next = done.next;
        answeredAt = now();
      };
      try {
        const from = next;
        const values = texts.slice(from - 1);
        const done = await this.#session.appendFrom(values, { ...options, session: name, from, progress });
        if (done.count !== values.length || done.next !== texts.length + 1)
          this.#recorder.complain(`${values.length} values from ${from} on ended with ${JSON.stringify(done)}`);
        this.#recorder.call('libraryWrite', 0, beganAt, 'acknowledged');
      } catch (error) {
        // The deadline applies to each acknowledgement, not to the whole stream.
        const outcome = this.#failed('libraryWrite', error, beganAt, answeredAt - beganAt + withinMs);
        outcomes.push({ kind: outcome === 'not_done' ? 'not_done' : 'unknown', code: codeOf(error) });
      }
    }
    const mayBeReordered = outcomes.length > 0 || this.retries > retriesBefore;
    this.#recorder.promises.push({ by: `client ${this.#number}`, texts: texts.slice(0, next - 1), mayBeReordered }); // For T7.
    for (const [i, text] of texts.entries())
      this.#recorder.event({
        ...this.#call(streamBeganAt, token),
        kind: 'append',
        texts: [text],
        key: `${name}:${i + 1}`,
        outcome: i < next - 1 ? { kind: 'unknown', code: 'done, at an id that was not told' } : gravest(outcomes),
      });
  }

  // -------------------------------------------------------------------------------------------------------- reads

  async read(): Promise<void> {
    const { random } = this;
    const luck = random.next();
    if (luck < 0.1 && this.newestId > 0) return this.#get(this.newestId);
    const linearizable = random.chance(0.3);
    const limit = random.chance(0.4) ? 1 + random.int(40) : undefined;
    const place = luck < 0.2 ? { last: 1 + random.int(30) } : { after: Math.max(0, this.newestId - random.int(30)) };
    const token = this.#token;
    const beganAt = now();
    const { options, withinMs } = this.#limits(random);
    const wanted = { ...options, ...place, linearizable, ...(limit !== undefined && { limit }) };
    const shown: ShownMessage[] = [];
    let complete = limit === undefined;
    let shownAt = beganAt; // The deadline applies to each step of the read.
    try {
      for await (const message of this.#session.read(wanted)) {
        shown.push(this.#shown(message));
        shownAt = now();
      }
      complete ||= shown.length < (limit ?? 0);
      this.#recorder.call('libraryRead', 0, beganAt, 'acknowledged', '', shownAt - beganAt + withinMs);
    } catch (error) {
      complete = false;
      this.#failed('libraryRead', error, beganAt, shownAt - beganAt + withinMs);
    }
    this.#list({ kind: 'read', linearizable, complete }, shown, { ...place, beganAt, token });
  }

  /** Gets a message that this session has already seen, so any node must return it. */
  async #get(id: number): Promise<void> {
    const token = this.#token;
    const beganAt = now();
    const { options, withinMs } = this.#limits(this.random);
    try {
      const message = await this.#session.get(id, options);
      this.#recorder.call('libraryRead', 0, beganAt, 'acknowledged', '', withinMs);
      if (message === undefined)
        this.#recorder.complain(`client ${this.#number} knows message ${id}, and has not got it`);
      else
        this.#list({ kind: 'read', linearizable: false, complete: false }, [this.#shown(message)], {
          after: id - 1,
          beganAt,
          token,
        });
    } catch (error) {
      this.#failed('libraryRead', error, beganAt, withinMs);
    }
  }

  /** Follows the log for `forMs`, or until `untilId` arrives. */
  async follow(forMs: number, untilId = Number.POSITIVE_INFINITY): Promise<void> {
    const { random } = this;
    const after = this.newestId;
    if (after >= untilId) return;
    const beganAt = now();
    const shown: ShownMessage[] = [];
    const options: ReadOptions = {
      after,
      signal: AbortSignal.timeout(Math.round(forMs)),
      ...(untilId === Number.POSITIVE_INFINITY && random.chance(0.3) && { timeoutMs: random.pick([500, 3_000]) }),
    };
    try {
      for await (const message of this.#session.follow(options)) {
        shown.push(this.#shown(message));
        if (message.id >= untilId) break;
      }
      if (this.newestId < untilId) this.#recorder.complain(`client ${this.#number} followed, and that ended by itself`);
      this.#recorder.call('libraryRead', 0, beganAt, 'acknowledged');
    } catch (error) {
      this.#failed('libraryRead', error, beganAt, forMs);
    }
    this.#list({ kind: 'tail' }, shown, { after, beganAt, token: undefined });
  }

  #shown(message: Message<string>): ShownMessage {
    const { id, text: content, lamport: lamport_timestamp, nodeId: node_id, seen } = message;
    this.#saw(id, lamport_timestamp);
    return this.#recorder.message({ id, content, lamport_timestamp, node_id, seen });
  }

  #list(
    list: Pick<Read, 'kind' | 'linearizable' | 'complete'> | { readonly kind: 'tail' },
    shown: readonly ShownMessage[],
    asked: { readonly after?: number; readonly beganAt: number; readonly token: number | undefined },
  ): void {
    // A read with `last` has no `after`, so derive it from the first message returned.
    const afterId = asked.after ?? (shown[0]?.id ?? 1) - 1;
    const call = this.#call(asked.beganAt, asked.token, shown.at(-1)?.lamport);
    this.#recorder.event({ ...call, ...list, afterId, shown } as List);
  }

  // ---------------------------------------------------------------------------------------------------- recording

  /** A lower bound on the Lamport token that this session sends with its next call. */
  get #token(): number | undefined {
    const [, time = ''] = this.#session.bookmark.split('@');
    return Number(time) || undefined;
  }

  /** Randomly gives a call a short deadline, an abort signal, or neither. */
  #limits(random: SeededRandom): CallBounds {
    const timeoutMs = random.chance(0.4) ? random.pick([100, 500, 2_000, 5_000]) : undefined;
    if (random.chance(0.04)) {
      const withinMs = random.int(100);
      return { options: { signal: AbortSignal.timeout(withinMs) }, withinMs };
    }
    return { options: timeoutMs === undefined ? {} : { timeoutMs }, withinMs: timeoutMs ?? usualMs };
  }

  #saw(id: number, lamport: number): void {
    this.newestId = Math.max(this.newestId, id);
    if ((this.#token ?? 0) < lamport)
      this.#recorder.complain(`client ${this.#number} knows ${lamport}, and its bookmark says ${this.#token}`);
  }

  #call(beganAt: number, token: number | undefined, newestLamport = 0) {
    const tokenAfter = Math.max(token ?? 0, newestLamport);
    return {
      client: this.#number,
      node: 0,
      beganAt,
      endedAt: now(),
      ...(token !== undefined && { token }),
      ...(tokenAfter > 0 && { tokenAfter }),
    };
  }

  /** Records a failed call, and returns the outcome that its error reports. */
  #failed(kind: CallKind, error: unknown, beganAt: number, withinMs: number): LogError['outcome'] {
    const { code, outcome } = error instanceof LogError ? error : new LogError('NO_LOG_ERROR', '');
    if (!(error instanceof LogError) || !isTrouble(code))
      this.#recorder.complain(
        `client ${this.#number} was told ${code}: ${error instanceof Error ? error.stack : error}`,
      );
    if (kind === 'libraryWrite' && outcome === undefined)
      this.#recorder.complain(`client ${this.#number} was told ${code} of a write, without an outcome`);
    const ended = outcome === 'done' ? 'acknowledged' : outcome === 'unknown' ? 'unknown' : 'refused';
    this.#recorder.call(kind, 0, beganAt, ended, code, withinMs);
    return outcome;
  }
}

const codeOf = (error: unknown): string => (error instanceof LogError ? error.code : String(error));
