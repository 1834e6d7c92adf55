/**
 * Simulated clients. They write, read, follow live tails and pass tokens to each other, and record the responses in a History.
 *
 * - A client makes one call at a time. Each call is one record, which for a write with a key covers all its attempts.
 * - If a response is lost, a write is recorded as unknown and a read is not recorded (questions.ts).
 * - Writes still open at the end are recorded as unknown, so every message in a log has its append in the history.
 */
import type { AppendRequest, ReadPoint, ReadRequest } from '../../actors/facade.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Append, Event, Outcome, ShownMessage } from '../history/history.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { SimulatedCluster } from '../support/simulatedCluster.ts';
import type { ClientPlan } from './plan.ts';
import { ClientRequests } from './questions.ts';
import { ResumedStream } from './resumedStream.ts';

interface Client {
  readonly number: number;
  readonly kind: 'writer' | 'reader' | 'tail' | 'stream' | 'resumer';
  readonly keepsSession: boolean;
  token: number;
  /** The highest Lamport time that the client has received, whether or not it sends that back as a token. */
  heard: number;
  /** The highest id that the client has read. */
  lastId: number;
  /** The client's preferred node. */
  near: NodeId;
  isIdle: boolean;
}

type Done = Extract<Outcome, { kind: 'done' }>;
type Mutable<T> = { -readonly [K in keyof T]: T[K] };

const timeoutsMs = [300, 1000, 3000, 10_000] as const;

export class SimulatedClients {
  readonly events: Event[] = [];
  readonly counted = {
    acknowledged: 0,
    notDone: 0,
    unknown: 0,
    reads: 0,
    linearizable: 0,
    tails: 0,
    shown: 0,
    told: 0,
  };
  /** The open requests at each node. The caller must notify it when a node stops. */
  readonly questions: ClientRequests;
  readonly #cluster: SimulatedCluster;
  readonly #random: SeededRandom;
  readonly #plan: ClientPlan;
  readonly #note: (node: NodeId, words: string) => void;
  readonly #clients: Client[] = [];
  /** The last client number used. Each write of a stream gets its own number, because a client makes one call at a time. */
  #numbers = 0;
  /** Callbacks that record the calls still open at the end of the run. */
  readonly #open = new Set<() => void>();
  #texts = 0;
  #isStopping = false;

  constructor(
    cluster: SimulatedCluster,
    random: SeededRandom,
    plan: ClientPlan,
    note: (node: NodeId, words: string) => void,
  ) {
    this.questions = new ClientRequests(cluster, random);
    this.#cluster = cluster;
    this.#random = random;
    this.#plan = plan;
    this.#note = note;
    const kinds = [
      ...Array<'writer'>(plan.writers).fill('writer'),
      ...Array<'reader'>(plan.readers).fill('reader'),
      ...Array<'tail'>(plan.tails).fill('tail'),
      ...Array<'stream'>(plan.streams).fill('stream'),
      ...Array<'resumer'>(plan.resumers).fill('resumer'),
    ];
    for (const kind of kinds)
      this.#clients.push({
        number: ++this.#numbers,
        kind,
        keepsSession: random.chance(plan.sessions),
        token: 0,
        heard: 0,
        lastId: 0,
        near: random.pick(cluster.nodes),
        isIdle: true,
      });
  }

  start(): void {
    for (const client of this.#clients) this.#thinkThen(client);
  }
  /** Starts no further calls. Calls in progress finish normally. */
  stop(): void {
    this.#isStopping = true;
  }
  /** Records all calls that are still open. */
  finish(): void {
    for (const close of [...this.#open]) close();
  }

  /** Sends one more write, without a key, as soon as the node is serving. Returns a function that gives its current outcome. */
  writeOnce(node: NodeId): () => Outcome['kind'] | 'open' {
    const before = this.events.length;
    const number = ++this.#numbers;
    const client: Client = {
      number,
      kind: 'writer',
      keepsSession: false,
      token: 0,
      heard: 0,
      lastId: 0,
      near: node,
      isIdle: true,
    };
    this.#clients.push(client);
    const ask = (): void => {
      if (this.#cluster.serves(node)) this.#write(client, node, true);
      else this.#cluster.clock.setTimeout(ask, 50);
    };
    ask();
    return () => {
      const record = this.events.slice(before).find((event) => event.kind === 'append' && event.client === number);
      return record?.kind === 'append' ? record.outcome.kind : 'open';
    };
  }

  /** Writes `count` messages of `bytes` each, one after the other, and then calls `done`. */
  preload(node: NodeId, count: number, bytes: number, done: () => void): void {
    if (count === 0) return done();
    const { clock } = this.#cluster;
    const client = ++this.#numbers;
    const texts = [`${client}-${++this.#texts}`.padEnd(bytes, '.')];
    const beganAt = clock.now();
    this.questions.write(node, texts, { timeoutMs: 1000 }, (answer) => {
      const outcome: Outcome =
        answer?.kind === 'done'
          ? { kind: 'done', firstId: answer.firstId, firstLamport: answer.firstLamport }
          : { kind: answer?.outcome ?? 'unknown', code: answer?.code ?? 'NO_ANSWER' };
      this.#record({ kind: 'append', client, node, beganAt, endedAt: clock.now(), texts, outcome });
      this.preload(node, count - 1, bytes, done);
    });
  }

  // -------------------------------------------------------------------------------------------------- scheduling

  #thinkThen(client: Client): void {
    const [from, to] = this.#plan.thinkMs;
    client.isIdle = true;
    // A stream has many writes. Without a longer pause, streams would dominate the workload.
    const share = client.kind === 'stream' || client.kind === 'resumer' ? 15 : 1;
    this.#cluster.clock.setTimeout(() => this.#act(client), this.#random.between(from, to * share));
  }

  #act(client: Client): void {
    if (this.#isStopping) return;
    const node = this.#choose(client);
    if (node === null) {
      this.#thinkThen(client);
      return;
    }
    client.isIdle = false;
    if (client.kind === 'writer' && this.#random.chance(0.85)) this.#write(client, node);
    else if (client.kind === 'tail') this.#tail(client, node);
    else if (client.kind === 'stream') this.#stream(client, node);
    else if (client.kind === 'resumer') this.#resume(client);
    else this.#read(client, node);
  }

  #choose(client: Client): NodeId | null {
    const { nodes } = this.#cluster;
    if (this.#random.chance(0.3)) client.near = this.#random.pick(nodes);
    if (this.#cluster.serves(client.near)) return client.near;
    const serving = nodes.filter((id) => this.#cluster.serves(id));
    if (serving.length === 0) return null;
    client.near = this.#random.pick(serving);
    return client.near;
  }

  /** Notes a Lamport time that the client received. Only a client with a session keeps it as its token. */
  #learn(client: Client, token: number): void {
    client.heard = Math.max(client.heard, token);
    if (client.keepsSession) client.token = Math.max(client.token, token);
  }

  /** Occasionally passes the client's Lamport token to another client. */
  #tellSomebody(client: Client): void {
    if (!client.keepsSession || client.token === 0 || !this.#random.chance(0.08)) return;
    const other = this.#random.pick(this.#clients);
    if (other === client || !other.isIdle || !other.keepsSession) return;
    const { token } = client;
    this.counted.told++;
    this.events.push({ kind: 'told', client: other.number, by: client.number, at: this.#cluster.clock.now(), token });
    other.token = Math.max(other.token, token);
  }

  #next(client: Client): void {
    this.#tellSomebody(client);
    this.#thinkThen(client);
  }

  // ----------------------------------------------------------------------------------------------------- writing

  #write(client: Client, first: NodeId, isPatient = false): void {
    const { clock, nodes } = this.#cluster;
    const random = this.#random;
    const texts = this.#makeTexts(client);
    const key = !isPatient && random.chance(this.#plan.keyed) ? `key ${this.#texts}` : undefined;
    const token = client.token > 0 ? client.token : undefined;
    const beganAt = clock.now();
    const dones: Done[] = [];
    let running = 0;
    let isUnknown = false;
    let code = 'NO_ANSWER';
    let node = first;

    const close = (): void => {
      if (!this.#open.delete(close)) return;
      const [outcome, ...repeats] = dones;
      const last = outcome ? outcome.firstLamport + texts.length - 1 : 0;
      const append: Append = {
        kind: 'append',
        client: client.number,
        node,
        beganAt,
        endedAt: clock.now(),
        ...(token !== undefined && { token }),
        ...(outcome && { tokenAfter: Math.max(token ?? 0, last) }),
        texts,
        ...(key !== undefined && { key }),
        outcome: outcome ?? { kind: isUnknown || running > 0 ? 'unknown' : 'not_done', code },
        ...(repeats.length > 0 && { repeats }),
      };
      this.#record(append);
      this.#learn(client, append.tokenAfter ?? 0);
      this.#next(client);
    };
    const request: Partial<AppendRequest> = {
      ...(token !== undefined && { lamportTime: token }),
      ...(key !== undefined && { key: { key, bodyHash: Buffer.alloc(16, texts.length) } }),
      ...(this.#plan.saysSince && key !== undefined && { keySince: client.heard }),
    };
    const attempt = (at: NodeId, left: number): void => {
      node = at;
      running++;
      const timeoutMs = isPatient ? 10_000 : random.pick(timeoutsMs);
      this.questions.write(at, texts, { ...request, timeoutMs }, (answer) => {
        running--;
        if (answer?.kind === 'done') {
          dones.push({ kind: 'done', firstId: answer.firstId, firstLamport: answer.firstLamport });
        } else {
          code = answer?.code ?? 'NO_ANSWER';
          isUnknown ||= answer?.outcome !== 'not_done';
        }
        this.#note(at, `${texts[0]?.replace(/\.+$/, '')} ${answer?.kind === 'done' ? `= ${answer.firstId}` : code}`);
        if (dones.length === 0 && key !== undefined && left > 0) again(left - 1);
        else if (running === 0) close();
      });
    };
    const again = (left: number): void => {
      running++;
      clock.setTimeout(
        () => {
          running--;
          attempt(random.pick(nodes), left);
        },
        random.between(5, 300),
      );
    };
    this.#open.add(close);
    if (key !== undefined && random.chance(0.3)) again(0); // Send a duplicate without waiting for the response.
    attempt(first, random.int(4));
  }

  /** Pipelines writes in one lane, and stops sending after the first failure. */
  #stream(client: Client, node: NodeId): void {
    const { clock } = this.#cluster;
    const random = this.#random;
    const lane = {};
    const name = `${client.number}-${++this.#texts}`;
    const count = 2 + random.int(20);
    const everyMs = random.pick([0, 2, 15]);
    let places = 0;
    let open = 0;
    let hasFailed = false;
    const send = (): void => {
      open++;
      this.#writeInLane(node, lane, { name, place: ++places }, (isDone) => {
        open--;
        hasFailed ||= !isDone;
        if (open === 0 && (hasFailed || places === count)) this.#next(client);
      });
      if (!hasFailed && places < count) clock.setTimeout(goOn, random.between(0, everyMs));
    };
    const goOn = (): void => {
      if (!hasFailed) send();
    };
    send();
  }

  #writeInLane(node: NodeId, lane: object, place: Append['lane'] & object, then: (isDone: boolean) => void): void {
    const { clock } = this.#cluster;
    const number = ++this.#numbers;
    const texts = this.#makeTexts({ number });
    const beganAt = clock.now();
    const timeoutMs = this.#random.pick(timeoutsMs);
    const close = (outcome: Outcome): void => {
      if (!this.#open.delete(never)) return;
      const [done] = outcome.kind === 'done' ? [outcome] : [];
      this.#record({
        kind: 'append',
        client: number,
        node,
        beganAt,
        endedAt: clock.now(),
        ...(done && { tokenAfter: done.firstLamport + texts.length - 1 }),
        texts,
        lane: place,
        outcome,
      });
      then(outcome.kind === 'done');
    };
    const never = (): void => close({ kind: 'unknown', code: 'NO_ANSWER' });
    this.#open.add(never);
    this.questions.write(node, texts, { timeoutMs, lane }, (answer) => {
      if (answer?.kind !== 'done')
        return close({ kind: answer?.outcome ?? 'unknown', code: answer?.code ?? 'NO_ANSWER' });
      const { firstId, firstLamport } = answer;
      close({ kind: 'done', firstId, firstLamport });
    });
  }

  #resume(client: Client): void {
    const close = (): void => {
      if (!this.#open.delete(close)) return;
      for (const record of stream.records) this.#record({ ...record, client: ++this.#numbers });
      this.#next(client);
    };
    const world = { cluster: this.#cluster, questions: this.questions, random: this.#random };
    const since = Math.max(...this.#clients.map(({ heard }) => heard));
    const stream = new ResumedStream(world, `${client.number}-${++this.#texts}`, since, close);
    this.#open.add(close);
  }

  #record(append: Append): void {
    const { kind } = append.outcome;
    this.events.push(append);
    this.counted[kind === 'not_done' ? 'notDone' : kind === 'done' ? 'acknowledged' : 'unknown']++;
  }

  #makeTexts({ number }: Pick<Client, 'number'>): readonly string[] {
    const count = this.#random.chance(this.#plan.several) ? 2 + this.#random.int(6) : 1;
    return Array.from({ length: count }, () => {
      const name = `${number}-${++this.#texts}`;
      return name.padEnd(name.length + this.#random.int(this.#plan.textBytes), '.');
    });
  }

  // ----------------------------------------------------------------------------------------------------- reading

  #read(client: Client, node: NodeId): void {
    const { clock } = this.#cluster;
    const random = this.#random;
    const token = client.token > 0 ? client.token : undefined;
    const linearizable = random.chance(0.3);
    // Read the whole log only rarely, because the cost grows with its length.
    const wantedAfter = random.chance(0.05) ? 0 : Math.max(0, client.lastId - random.int(20));
    const limit = random.chance(0.25) ? 1 + random.int(15) : Number.POSITIVE_INFINITY;
    const beganAt = clock.now();
    const timeoutMs = random.pick(timeoutsMs);
    const request: Partial<ReadRequest> = {
      timeoutMs,
      linearizable,
      ...(token !== undefined && { lamportTime: token }),
    };
    this.questions.point(node, request, (point) => {
      if (!point || !this.#cluster.serves(node)) return this.#next(client);
      const afterId = this.questions.firstIdAfter(node, wantedAfter) - 1;
      const upTo = Math.min(point.lastId, afterId + limit);
      this.questions.page(node, afterId, upTo, [], (shown) => {
        if (shown) {
          const complete = upTo === point.lastId;
          const newest = complete ? point.lastLamport : (shown.at(-1)?.lamport ?? 0);
          const tokenAfter = Math.max(token ?? 0, newest);
          this.events.push({
            kind: 'read',
            client: client.number,
            node,
            beganAt,
            endedAt: clock.now(),
            ...(token !== undefined && { token }),
            tokenAfter,
            linearizable,
            afterId,
            shown,
            complete,
          });
          this.counted.reads++;
          if (linearizable) this.counted.linearizable++;
          this.#show(client, shown);
          this.#learn(client, tokenAfter);
        }
        this.#next(client);
      });
    });
  }

  #show(client: Client, shown: readonly ShownMessage[]): void {
    this.counted.shown += shown.length;
    client.lastId = Math.max(client.lastId, shown.at(-1)?.id ?? 0);
  }

  // ----------------------------------------------------------------------------------------------------- tailing

  #tail(client: Client, node: NodeId): void {
    const { clock } = this.#cluster;
    const token = client.token > 0 ? client.token : undefined;
    const timeoutMs = 3000;
    const beganAt = clock.now();
    this.questions.point(node, { timeoutMs, ...(token !== undefined && { lamportTime: token }) }, (point) => {
      if (!point || !this.#cluster.serves(node)) return this.#next(client);
      this.#follow(client, node, point, { beganAt, token });
    });
  }

  #follow(
    client: Client,
    node: NodeId,
    point: ReadPoint,
    { beganAt, token }: { readonly beganAt: number; readonly token: number | undefined },
  ): void {
    const { clock } = this.#cluster;
    const life = this.#cluster.node(node);
    const afterId = this.questions.firstIdAfter(node, client.lastId) - 1;
    const shown: ShownMessage[] = [];
    const tail: Mutable<{ last: number; upTo: number; isReading: boolean }> = {
      last: afterId,
      upTo: point.lastId,
      isReading: false,
    };
    const close = (): void => {
      if (!this.#open.delete(close)) return;
      forget();
      clock.clearTimeout(timer);
      if (this.questions.lives(node, life) && this.#cluster.serves(node))
        this.#cluster.ask(node, 'sessions', { type: 'commit.unwatched', listener });
      this.events.push({
        kind: 'tail',
        client: client.number,
        node,
        beganAt,
        endedAt: clock.now(),
        ...(token !== undefined && { token }),
        tokenAfter: Math.max(token ?? 0, point.lastLamport),
        afterId,
        shown,
      });
      this.counted.tails++;
      this.#show(client, shown);
      this.#learn(client, shown.at(-1)?.lamport ?? 0);
      this.#next(client);
    };
    const pump = (): void => {
      if (tail.isReading || tail.last >= tail.upTo) return;
      tail.isReading = true;
      this.questions.page(node, tail.last, tail.upTo, [], (more) => {
        tail.isReading = false;
        if (!this.#open.has(close)) return;
        if (!more) return close();
        shown.push(...more);
        tail.last = more.at(-1)?.id ?? tail.last;
        pump();
      });
    };
    const listener = ({ lastId }: ReadPoint): void => {
      if (!this.questions.lives(node, life) || !this.#open.has(close)) return;
      tail.upTo = Math.max(tail.upTo, lastId);
      pump();
    };
    const timer = clock.setTimeout(close, this.#random.between(500, 8000));
    const forget = this.questions.tail(node, close);
    this.#open.add(close);
    this.#cluster.ask(node, 'sessions', { type: 'commit.watched', listener });
    pump();
  }
}
