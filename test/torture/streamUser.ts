/**
 * Users of named streams. All of them share a few streams, and each does three things at once:
 *
 * - Through the library, it appends, races conditional appends, appends to several streams atomically, and reads.
 * - It writes as an idempotent producer (streamProducer.ts).
 * - It follows one stream or prefix. At the end, it must reach the newest message that it has written there.
 */
import type { Append, CallOptions } from '../../client/node.ts';
import { runClient } from '../../command/shared/closedLoop.ts';
import type { Target } from '../support/loadClient.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { SharedClientState } from './clients.ts';
import { drawnText, type Recorder } from './recorder.ts';
import { StreamCaller } from './streamCaller.ts';
import { StreamProducer } from './streamProducer.ts';

/** Every append to this stream is conditional. It is also the kept stream. */
const contested = 'shared/contested';
const feed = 'shared/feed';
const accounts = ['bank/a', 'bank/b', 'bank/c'];
const streams = [contested, feed, ...accounts];
const readable = [feed, 'bank/*', contested, '*', ...accounts];

/** How long a follower may take to catch up. This limit only detects hangs. */
const catchUpMs = 60_000;
/** Stream users pause this many times longer than plain clients, because each has several calls in flight. */
const thinkTimeFactor = 8;

export class StreamUser {
  readonly #name: string;
  readonly #crowd: SharedClientState;
  readonly #random: SeededRandom;
  readonly #caller: StreamCaller;
  /** A second connection, whose conditional appends race with those of the first. */
  readonly #rival: StreamCaller;
  readonly #follower: StreamCaller;
  readonly #producer: StreamProducer;
  readonly #followed: string;
  /** The newest tail that this user knows of each stream. */
  readonly #tails = new Map<string, string>();
  /** How far this user has read each stream or prefix. */
  readonly #cursors = new Map<string, string | undefined>();
  #followedTo: string | undefined;
  #following = new AbortController();
  #written = 0;

  constructor(number: number, crowd: SharedClientState, random: SeededRandom) {
    const connection = (): StreamCaller => new StreamCaller(random.shuffle(crowd.targets), crowd.recorder);
    this.#name = `s${number}`;
    this.#crowd = crowd;
    this.#random = random;
    this.#caller = connection();
    this.#rival = connection();
    this.#follower = connection();
    this.#producer = new StreamProducer(`p${number}`, feed, crowd, random.fork('producer'));
    this.#followed = readable[number % readable.length] as string;
  }

  async run(): Promise<void> {
    const actions = [this.#append, this.#race, this.#race, this.#transfer, this.#read];
    await Promise.all([
      this.#often('calls', (random) => {
        const options = random.chance(0.4) ? { timeoutMs: random.pick([100, 500, 2_000, 5_000]) } : {};
        return random.pick(actions)(options);
      }).finally(() => this.#following.abort()),
      this.#often('producer', () => this.#producer.produce()),
      this.#often('follower', (random) => this.#follow(random.between(100, 15_000))),
    ]);
    // The faults are over, so even the shortest run makes each kind of call.
    for (const action of new Set(actions)) await action({});
    await this.#producer.produce();
    await this.#catchUp();
    await Promise.all([this.#caller, this.#rival, this.#follower].map((caller) => caller.close()));
  }

  async #often(label: string, act: (random: SeededRandom) => Promise<void>): Promise<void> {
    const random = this.#random.fork(label);
    await runClient({
      call: () => act(random),
      isDone: () => this.#crowd.stopping,
      pauseMs: () => random.between(0, 2 * thinkTimeFactor * this.#crowd.thinkMs),
    });
  }

  readonly #append = async (options: CallOptions): Promise<void> =>
    this.#learn(await this.#caller.append('streamAppend', [this.#appendTo(feed)], options));

  /** Sends two appends that expect the same tail, and then two more with the tail that those revealed. */
  readonly #race = async (options: CallOptions): Promise<void> => {
    for (let round = 0; round < 2; round++) {
      const racing = [this.#caller, this.#rival].map((caller) =>
        caller.append('conditional', [this.#appendTo(contested)], options),
      );
      for (const tails of await Promise.all(racing)) this.#learn(tails);
    }
  };

  /** Appends to several streams. If the contested one is among them, its conflict must also prevent the other appends. */
  readonly #transfer = async (options: CallOptions): Promise<void> => {
    const random = this.#random;
    const write = async (names: readonly string[]): Promise<void> => {
      const appends = random.shuffle(names).map((name) => this.#appendTo(name));
      this.#learn(await this.#caller.append('transaction', appends, options));
    };
    await write(random.shuffle(accounts).slice(random.int(2)));
    if (random.chance(0.5)) await write([random.pick(accounts), feed, contested]);
  };

  readonly #read = async (options: CallOptions): Promise<void> => {
    const name = this.#random.pick(readable);
    this.#cursors.set(name, (await this.#caller.read(name, this.#cursors.get(name), options)).newest);
  };

  async #follow(forMs: number, until?: string): Promise<void> {
    const following = new AbortController();
    this.#following = following;
    const timer = setTimeout(() => following.abort(), forMs);
    this.#followedTo = (await this.#follower.follow(this.#followed, this.#followedTo, following.signal, until)).newest;
    clearTimeout(timer);
  }

  async #catchUp(): Promise<void> {
    const prefix = this.#followed.replace('*', '');
    const tails = [...this.#tails].flatMap(([name, tail]) => (name.startsWith(prefix) ? [tail] : []));
    const newest = tails.sort().at(-1) ?? '';
    const isBehind = (): boolean => (this.#followedTo ?? '') < newest;
    if (isBehind()) await this.#follow(catchUpMs, newest);
    if (isBehind())
      this.#crowd.recorder.complain(`follow() of ${this.#followed} reached ${this.#followedTo}, but not ${newest}`);
  }

  #appendTo(stream: string): Append {
    const name = `${this.#name}-${this.#written++}`;
    const values = Array.from(
      { length: 1 + this.#random.int(3) },
      (_, i) => drawnText(this.#random, `${name}-${i}`).sent,
    );
    return { stream, values, ...(stream === contested && { keep: true, expected: this.#tails.get(stream) ?? '-1' }) };
  }

  #learn(tails: ReadonlyMap<string, string>): void {
    for (const [name, tail] of tails) if (tail > (this.#tails.get(name) ?? '')) this.#tails.set(name, tail);
  }
}

/**
 * Reads every stream from its beginning at every node, one by one and then all together, and adds the reads to the history. The
 * checkers learn from them which writes with an unknown outcome took effect.
 */
export async function readAllStreams(targets: readonly Target[], recorder: Recorder): Promise<void> {
  for (const target of targets) {
    const caller = new StreamCaller([target], recorder);
    for (const name of [...streams, '*']) {
      const { code } = await caller.read(name, undefined);
      // The checkers know whether the stream must exist.
      if (code && code !== 'STREAM_NOT_FOUND')
        throw new Error(`node ${target.id} did not return all of ${name}: ${code}`);
    }
    await caller.close();
  }
}
