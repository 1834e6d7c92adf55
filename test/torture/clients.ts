/**
 * Clients that continuously write, read and pass Lamport tokens to each other, and record what they observe.
 *
 * - A client makes one call at a time, and keeps a connection to each node. It switches nodes at random, and when a call fails.
 * - Its Lamport token is the newest one that it got from a node or another client. Some calls omit the token, and then get no
 *   session guarantees.
 * - A write without an idempotency key is sent once. A write with a key is retried at other nodes until it is acknowledged, at
 *   most `triesMax` times. Sometimes it is repeated even after that, and the responses must agree.
 */
import { Agent } from 'node:http';
import { runClient } from '../../command/shared/closedLoop.ts';
import type { Append, Outcome } from '../history/history.ts';
import { failureOf } from '../support/httpCall.ts';
import { now, type Target } from '../support/loadClient.ts';
import { call, type HttpAnswer, type HttpCall, pause } from '../support/realCluster.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import { type CallKind, drawnText, type Recorder } from './recorder.ts';

/** What all clients share. */
export interface SharedClientState {
  readonly targets: readonly Target[];
  readonly recorder: Recorder;
  /** The average pause after a call. */
  readonly thinkMs: number;
  stopping: boolean;
  /** Each client's newest Lamport token, which other clients can pick up. */
  readonly tokens: number[];
}

const triesMax = 8;
/** The `timeout` values that are passed to the nodes. */
const timeoutsMs = [300, 1_000, 2_000, 4_000];
/** A client waits this much longer than the timeout before it considers the connection dead. */
const graceMs = 1_500;

type Done = Extract<Outcome, { kind: 'done' }>;

/** One attempt at a write that was actually sent. */
interface Try {
  readonly outcome: Outcome;
  readonly token?: number;
}

/** The request for a write. Every attempt sends the same one. */
interface WriteRequest {
  readonly kind: CallKind;
  readonly path: string;
  readonly options: HttpCall;
  readonly count: number;
}

const tokenOf = ({ headers }: HttpAnswer): number | undefined => {
  const token = headers['lamport-time'];
  return typeof token === 'string' ? Number(token) : undefined;
};
/** Whether a fault can explain this error status. Any other status is a bug in the node or in this client. */
const isExpected = (status: number): boolean => status === 503 || status === 507;

export class Client {
  readonly #number: number;
  readonly #crowd: SharedClientState;
  readonly #random: SeededRandom;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  #at: number;
  #newestId = 0;
  #written = 0;

  constructor(number: number, crowd: SharedClientState, random: SeededRandom) {
    this.#number = number;
    this.#crowd = crowd;
    this.#random = random;
    this.#at = number % crowd.targets.length;
    crowd.tokens[number] = 0;
  }

  run(): Promise<void> {
    return runClient({
      call: () => this.#call(),
      isDone: () => this.#crowd.stopping,
      pauseMs: () => this.#random.between(0, 2 * this.#crowd.thinkMs),
      close: () => this.#agent.destroy(),
    });
  }

  async #call(): Promise<void> {
    if (this.#random.chance(0.3)) this.#goOn();
    const luck = this.#random.next();
    if (luck < 0.45) await this.#append();
    else if (luck < 0.95) await this.#read();
    else this.#hear();
  }

  get #target(): Target {
    return this.#crowd.targets[this.#at] as Target;
  }
  get #token(): number {
    return this.#crowd.tokens[this.#number] ?? 0;
  }
  #learn(token: number | undefined, newestId: number): void {
    if (token !== undefined && token > this.#token) this.#crowd.tokens[this.#number] = token;
    this.#newestId = Math.max(this.#newestId, newestId);
  }
  /** Switches to another node, if there is one. */
  #goOn(): void {
    const { length } = this.#crowd.targets;
    if (length > 1) this.#at = (this.#at + 1 + this.#random.int(length - 1)) % length;
  }

  /** Rejects if no complete response arrives. */
  #ask(path: string, options: HttpCall, timeoutMs: number): Promise<HttpAnswer> {
    // Occasionally disconnect early, so that the node has to finish a call whose client is gone.
    const withinMs = this.#random.chance(0.02) ? 1 + this.#random.int(100) : timeoutMs + graceMs;
    const separator = path.includes('?') ? '&' : '?';
    return call(this.#target.port, `${path}${separator}timeout=${timeoutMs}`, {
      ...options,
      withinMs,
      agent: this.#agent,
    });
  }

  /** Picks up another client's Lamport token, as if the two had communicated out of band. */
  #hear(): void {
    const { tokens, recorder } = this.#crowd;
    const by = this.#random.int(tokens.length);
    const token = tokens[by] ?? 0;
    if (by === this.#number || token === 0) return;
    recorder.event({ kind: 'told', client: this.#number, by, at: now(), token });
    this.#learn(token, 0);
  }

  // ------------------------------------------------------------------------------------------------------- writes

  async #append(): Promise<void> {
    const { recorder } = this.#crowd;
    const count = this.#random.chance(0.3) ? 1 + this.#random.int(20) : 0;
    const name = `c${this.#number}-${this.#written++}`;
    const drawn = Array.from({ length: Math.max(1, count) }, (_, i) => drawnText(this.#random, `${name}-${i}`));
    const key = this.#random.chance(0.4) ? name : undefined;
    const token = this.#token > 0 && this.#random.chance(0.7) ? this.#token : undefined;
    const request = this.#requestOf(
      drawn.map(({ sent }) => sent),
      count > 0,
      { key, token },
    );
    const beganAt = now();
    const tries = await this.#try(request, key !== undefined);
    if (tries.length === 0) return; // Never sent.
    const answers = tries.filter((each): each is Try & { outcome: Done } => each.outcome.kind === 'done');
    const [first, ...again] = answers.map(({ outcome }) => outcome);
    const doubt = tries.find(({ outcome }) => outcome.kind === 'unknown')?.outcome;
    const outcome = first ?? doubt ?? (tries.at(-1) as Try).outcome;
    const tokenAfter = answers[0]?.token;
    const event: Append = {
      kind: 'append',
      client: this.#number,
      node: this.#target.id,
      beganAt,
      endedAt: now(),
      texts: drawn.map(({ kept }) => kept),
      outcome,
      ...(key !== undefined && { key }),
      ...(token !== undefined && { token }),
      ...(tokenAfter !== undefined && { tokenAfter }),
      ...(again.length > 0 && { repeats: again }),
    };
    recorder.event(event);
    this.#learn(tokenAfter, first ? first.firstId + drawn.length - 1 : 0);
    if (outcome.kind !== 'done') {
      this.#goOn();
      await pause(this.#random.between(5, 50));
    }
  }

  #requestOf(
    texts: readonly string[],
    isBatch: boolean,
    { key, token }: { key: string | undefined; token: number | undefined },
  ): WriteRequest {
    const headers = {
      ...(key !== undefined && { 'Idempotency-Key': key }),
      ...(token !== undefined && { 'Lamport-Time': `${token}` }),
    };
    if (!isBatch) {
      const body = JSON.stringify({ message: texts[0] });
      return { kind: 'append', path: '/', options: { body, headers }, count: 1 };
    }
    const asLines = this.#random.chance(0.5);
    const body = asLines ? texts.map((text) => `${JSON.stringify(text)}\n`).join('') : JSON.stringify(texts);
    const type = asLines ? 'application/x-ndjson' : 'application/json';
    const options = { body, headers: { 'Content-Type': type, ...headers } };
    return { kind: 'batch', path: '/messages', options, count: texts.length };
  }

  async #try(request: WriteRequest, hasKey: boolean): Promise<Try[]> {
    const tries: Try[] = [];
    for (let n = 0; n < triesMax; n++) {
      if (n > 0) {
        this.#goOn();
        await pause(this.#random.between(5, 100));
      }
      const made = await this.#send(request);
      if (made === undefined) {
        if (this.#crowd.stopping && tries.length === 0) break;
        continue;
      }
      tries.push(made);
      const isDone = made.outcome.kind === 'done';
      // One acknowledgement is enough, but occasionally repeat the write to check that the response is the same.
      if (!hasKey || (isDone && (tries.length > 3 || this.#random.chance(0.8)))) break;
    }
    return tries;
  }

  async #send({ kind, path, options, count }: WriteRequest): Promise<Try | undefined> {
    const { recorder } = this.#crowd;
    const beganAt = now();
    const node = this.#target.id;
    let answer: HttpAnswer;
    try {
      answer = await this.#ask(path, options, this.#random.pick(timeoutsMs));
    } catch (error) {
      const { code, isUnsent } = failureOf(error);
      recorder.call(kind, node, beganAt, isUnsent ? 'unsent' : 'unknown', code);
      return isUnsent ? undefined : { outcome: { kind: 'unknown', code } };
    }
    const { status, json } = answer;
    if (status === 200) {
      recorder.call(kind, node, beganAt, 'acknowledged');
      const token = tokenOf(answer);
      if (token === undefined) recorder.complain(`node ${node} acknowledged a write without a Lamport-Time header`);
      return { outcome: this.#doneOf(json, kind, count), ...(token !== undefined && { token }) };
    }
    const code = `${status} ${json.code}`;
    if (!isExpected(status)) recorder.complain(`node ${node} answered a write with ${code}: ${json.detail}`);
    const isNotDone = json.outcome === 'not_done';
    if (!isNotDone && json.outcome !== 'unknown') recorder.complain(`node ${node} answered ${code} without an outcome`);
    recorder.call(kind, node, beganAt, isNotDone ? 'refused' : 'unknown', code);
    return { outcome: { kind: isNotDone ? 'not_done' : 'unknown', code } };
  }

  #doneOf(json: Readonly<Record<string, unknown>>, kind: CallKind, count: number): Done {
    if (kind === 'append') {
      return { kind: 'done', firstId: json.id as number, firstLamport: json.lamport_timestamp as number };
    }
    const messages = json.messages as readonly { readonly id: number; readonly lamport_timestamp: number }[];
    const firstId = json.first_id as number;
    const firstLamport = messages[0]?.lamport_timestamp ?? 0;
    const isRow = messages.every((each, i) => each.id === firstId + i && each.lamport_timestamp === firstLamport + i);
    if (json.count !== count || messages.length !== count || !isRow) {
      this.#crowd.recorder.complain(
        `a batch of ${count} messages did not get consecutive positions: ${JSON.stringify(json)}`,
      );
    }
    return { kind: 'done', firstId, firstLamport };
  }

  // -------------------------------------------------------------------------------------------------------- reads

  async #read(): Promise<void> {
    const linearizable = this.#random.chance(0.3);
    const withToken = this.#random.chance(0.6);
    const luck = this.#random.next();
    // Mostly read recent messages, sometimes from the middle of the log, and rarely the whole log.
    let afterId = Math.max(0, this.#newestId - this.#random.int(30));
    let limit = this.#random.chance(0.4) ? 1 + this.#random.int(40) : undefined;
    if (luck < 0.1) {
      afterId = this.#random.int(this.#newestId + 1);
      limit ??= 1 + this.#random.int(100);
    } else if (luck < 0.11 && this.#newestId < 5_000) {
      [afterId, limit] = [0, undefined];
    }
    // Read a page and sometimes the following ones, possibly from different nodes.
    for (let page = 0; page < 3 && !this.#crowd.stopping; page++) {
      const lastId = await this.#list({ linearizable, withToken, afterId, limit });
      if (lastId === undefined) return;
      afterId = lastId;
      if (this.#random.chance(0.3)) this.#goOn();
    }
  }

  /** Reads one page. If it is full, and so may be followed by another, returns its last id. */
  async #list(wanted: {
    readonly linearizable: boolean;
    readonly withToken: boolean;
    readonly afterId: number;
    readonly limit: number | undefined;
  }): Promise<number | undefined> {
    const { recorder } = this.#crowd;
    const { linearizable, withToken, afterId, limit } = wanted;
    const kind = linearizable ? 'linearizable' : 'read';
    const token = withToken && this.#token > 0 ? this.#token : undefined;
    const asLines = this.#random.chance(0.5);
    const headers = {
      Accept: asLines ? 'application/x-ndjson' : 'application/json',
      ...(token !== undefined && { 'Lamport-Time': `${token}` }),
    };
    const consistency = linearizable ? '&consistency=linearizable' : '';
    const path = `/messages?after=${afterId}${limit === undefined ? '' : `&limit=${limit}`}${consistency}`;
    const node = this.#target.id;
    const beganAt = now();
    let answer: HttpAnswer;
    try {
      answer = await this.#ask(path, { headers }, this.#random.pick(timeoutsMs));
    } catch (error) {
      const { code, isUnsent } = failureOf(error);
      recorder.call(kind, node, beganAt, isUnsent ? 'unsent' : 'unknown', code);
      this.#goOn();
      return undefined;
    }
    if (answer.status !== 200) {
      const { code, detail } = answer.json;
      if (!isExpected(answer.status)) recorder.complain(`node ${node} answered ${path} with ${code}: ${detail}`);
      recorder.call(kind, node, beganAt, 'refused', `${answer.status} ${code}`);
      this.#goOn();
      return undefined;
    }
    const shown = asLines
      ? recorder.ndjson(answer.body)
      : (answer.json as unknown as readonly unknown[]).map((each) => recorder.message(each));
    const tokenAfter = tokenOf(answer);
    recorder.call(kind, node, beganAt, 'acknowledged');
    recorder.event({
      kind: 'read',
      client: this.#number,
      node,
      beganAt,
      endedAt: now(),
      linearizable,
      afterId,
      shown,
      complete: limit === undefined || shown.length < limit,
      ...(token !== undefined && { token }),
      ...(tokenAfter !== undefined && { tokenAfter }),
    });
    const lastId = shown.at(-1)?.id;
    this.#learn(tokenAfter, lastId ?? 0);
    return limit !== undefined && shown.length === limit ? lastId : undefined;
  }
}
