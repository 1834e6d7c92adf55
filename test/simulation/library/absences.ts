/**
 * One run of the world of long absences. An application makes one call of each kind after it has been idle for hours, or its machine
 * falls asleep during those calls. Meanwhile a neighbour writes and trims the log, so the nodes forget old idempotency keys.
 *
 * The log has three nodes, or one that runs on the application's machine and sleeps with it. Of the library's plan, this world takes
 * only the faults.
 */
import { assign, createMachine } from 'xstate';
import { LogError } from '../../../client/common/errors.ts';
import type { CallOptions, Session } from '../../../client/types.ts';
import { all } from '../../client/outcomes.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { messagesIn } from '../../support/simulatedCluster.ts';
import { healthyLink } from './faults.ts';
import { type AppProcess, Machine, type World } from './machine.ts';
import { Nodes } from './nodes.ts';
import { type AbsenceFaultName, absenceFaultsOf, type Plan } from './plan.ts';
import { Journal } from './promises.ts';
import { type LibraryOptions, type LibraryResult, resultOf } from './result.ts';

const rounds = 5;
const minuteMs = 60_000;
/** A trim forgets the keys that are older than this. */
const keysLastMs = 12 * minuteMs;
/** Some sleeps end just before or after the default timeout of 30 s. */
const sleepsMs = [5_000, 29_500, 29_950, 30_100, 40_000, 40_000, 4 * minuteMs, 180 * minuteMs, 180 * minuteMs];
/** Each write has a unique marker among its values, by which it is found in the log. */
const markPattern = /mark-\d+-/g;

/** Resolves with false if the answer is wrong. */
type Call = (mark: string, options: CallOptions) => Promise<unknown>;

const tally = { initial: 0, reduce: (count: number, _: string) => count + 1 };
const inbox = createMachine({ on: { note: { actions: assign({}) } } });

/** Each kind of call has a session of its own, because one response would bring a shared session up to date for all. */
async function callsOf({ log, workflows }: AppProcess): Promise<Record<string, Call>> {
  const inSession = <R>(make: (session: Session<string>) => R): R => make(log.session());
  const flow = workflows(log.session(), 'inboxes', inbox, { version: 'v1' });
  await flow.start('one');
  await log.stream('notes', { keep: true }).append(['the first note']);
  await log.queue('lone').add('the first job');
  const adding = (queue: string, more = {}): Call =>
    inSession((session) => async (mark, options) => {
      const { isNew } = await session.queue(queue).add(mark, { ...more, ...options });
      return isNew;
    });
  return {
    append: inSession((session) => (mark, options) => session.append(mark, options)),
    'an append to a stream': inSession((session) => (mark, options) => session.stream('notes').append([mark], options)),
    "an append with the caller's key": inSession(
      (session) => (key, options) => session.append(key, { key, ...options }),
    ),
    'a lone add': adding('lone'),
    'an add in a batch': adding('batched'),
    'another add in a batch': adding('batched'),
    'an add to a sequence': adding('ordered', { sequence: 'one' }),
    addAll: inSession((session) => (mark, options) => session.queue('bulk').addAll([mark, 'other'], {}, options)),
    pause: inSession((session) => (_, options) => session.queue('lone').pause(options)),
    'a send to a workflow': (mark, options) => flow.send('one', { type: 'note', mark }, options),
    'a read of the log': inSession((session) => (_, options) => all(session.read({ last: 1, ...options }))),
    'a read of a stream': inSession(
      (session) => (_, options) => all(session.stream('notes').read({ last: 1, ...options })),
    ),
    counts: inSession((session) => (_, options) => session.queue('bulk').counts(options)),
  };
}

export class AbsenceRun implements World {
  readonly nodes: Nodes;
  readonly journal: Journal;
  readonly #options: LibraryOptions;
  readonly #root: SeededRandom;
  readonly #random: SeededRandom;
  readonly #faults: Map<AbsenceFaultName, number>;
  readonly #isEmbedded: boolean;
  readonly #committed = new Set<string>();
  /** The writes that have failed with the outcome `not_done`. */
  readonly #refused: string[] = [];
  #marks = 0;

  constructor(options: LibraryOptions, plan: Plan, root: SeededRandom) {
    this.#options = options;
    this.#root = root;
    this.#random = root.fork('faults');
    this.#faults = new Map(absenceFaultsOf(plan).map((name) => [name, 0]));
    this.#isEmbedded = this.#random.chance(0.5);
    this.nodes = new Nodes(
      { seed: root.seed, segmentBytes: 1024 * 1024, ...(this.#isEmbedded && { voters: [1] }) },
      {
        granted: () => {},
        leaseEnded: () => {},
        ended: (id, how) => this.journal.report('L14', `node ${id} has ended by a ${how}`),
        appended: (batch) => {
          for (const { text } of messagesIn(batch)) this.#noteWrite(text);
        },
        wrote: ({ steps }) =>
          this.#noteWrite(steps.flatMap(({ head, messages }) => (head.kind === 'append' ? messages : [])).join()),
      },
    );
    this.journal = new Journal(this.nodes.cluster.clock, options.story ?? 0);
  }

  run(): Promise<LibraryResult> {
    this.journal.tell(`the log has ${this.nodes.urls.length} nodes, and the faults are ${[...this.#faults.keys()]}`);
    this.nodes.cluster.start();
    return resultOf(this.#options, this.#faults, this.#machine('neighbour'), (neighbour) => this.#play(neighbour));
  }

  #machine(name: string): Machine {
    const random = this.#root.fork(name);
    const socketRefusal = random.chance(0.3) ? 'forbids' : null;
    return new Machine(name, this, { ...healthyLink(random), socketRefusal }, random);
  }

  #noteWrite(text: string): void {
    for (const mark of new Set(text.match(markPattern))) {
      if (this.#committed.has(mark)) this.journal.report('L54', `${mark} is written twice`);
      this.#committed.add(mark);
    }
  }

  async #play(neighbour: AppProcess): Promise<void> {
    const random = this.#random;
    await neighbour.host.sleep(3000);
    const app = this.#machine('app').start(() => {});
    const calls = await app.run(() => callsOf(app));
    await this.#callAll(app, calls, () => false);
    for (let round = 0; round < rounds; round++) {
      const name = random.pick([...this.#faults.keys()]);
      this.#faults.set(name, (this.#faults.get(name) ?? 0) + 1);
      // Cuts hit requests and responses alike, so some repeats find their write in the log and others do not.
      let cuts = random.pick([0, 0, 1, 3]);
      app.machine.link.cutsAt = (bytes) => /mark-|lamport-time/i.test(`${bytes}`) && random.chance(0.3) && cuts-- > 0;
      await neighbour.host.sleep(0);
      if (name === 'idleHours') await this.#stayIdle(app, neighbour, calls);
      else await this.#fallAsleep(app, neighbour, calls);
    }
    await neighbour.host.sleep(5000);
    for (const mark of this.#refused)
      if (this.#committed.has(mark)) this.journal.report('L54', `${mark} was reported as not done, but is in the log`);
  }

  async #stayIdle(app: AppProcess, neighbour: AppProcess, calls: Record<string, Call>): Promise<void> {
    const ms = this.#random.pick([keysLastMs, 180 * minuteMs]);
    this.journal.tell(`the application is idle for ${ms} ms`);
    await this.#trimAfter(neighbour, ms);
    await this.#callAll(app, calls, () => false, 'L52');
  }

  async #fallAsleep(app: AppProcess, neighbour: AppProcess, calls: Record<string, Call>): Promise<void> {
    const random = this.#random;
    const { cluster } = this.nodes;
    const ms = random.pick(sleepsMs);
    const timeoutMs = random.chance(0.2) ? 10_000 : undefined;
    // Only a sleeper that leaves the nodes behind can miss a trim. Nobody can tell then what has become of its writes.
    const missesTrim = !this.#isEmbedded && ms > keysLastMs;
    const mayFail = ({ code }: LogError): boolean => timeoutMs !== undefined || (missesTrim && code === 'KEY_EXPIRED');
    // A replica follows its stream, so it is never idle.
    const replica = await app.run(() => app.log.session().state('tally', tally));
    const send: Call = (mark, options) => replica.send(mark, options);
    const calling = this.#callAll(app, { ...calls, 'a send to a replica': send }, mayFail, 'L53', timeoutMs);
    await neighbour.host.sleep(random.between(0, 6 * app.machine.link.shape.latencyMs + 2));
    // On some systems the monotonic clock stands still during sleep, so a whole machine sees only its wall clock jump.
    if (this.#isEmbedded && random.chance(0.5)) {
      this.journal.tell(`the machine sleeps for ${ms} ms, and so does its monotonic clock`);
      app.host.wallAheadMs += ms;
      cluster.jumpWall(1, ms);
    } else {
      this.journal.tell(`the machine sleeps for ${ms} ms`);
      app.pause(ms);
      if (missesTrim) await this.#trimAfter(neighbour, keysLastMs);
      if (this.#isEmbedded || missesTrim) await this.#skip(neighbour, missesTrim ? ms - 2 * keysLastMs : ms);
    }
    await calling;
    await app.run(async () => replica.close());
    await neighbour.host.sleep(5000);
  }

  /** Lets time pass for the nodes without their heartbeats, which would take most of a run's steps. */
  async #skip({ host }: AppProcess, ms: number): Promise<void> {
    const { cluster } = this.nodes;
    await host.sleep(0);
    for (const id of cluster.nodes) cluster.pause(id);
    await host.sleep(ms);
    for (const id of cluster.nodes) cluster.resume(id);
  }

  /** The neighbour writes, and removes all that has been written so far once this time has passed. */
  async #trimAfter(neighbour: AppProcess, ms: number): Promise<void> {
    const write = () => neighbour.log.session().append('news');
    // A node notes the age of its keys only every ten seconds.
    await neighbour.host.sleep(11_000);
    await write();
    await this.#skip(neighbour, ms);
    await neighbour.host.sleep(5000);
    const { id } = await write();
    await this.nodes.order({ first_id: id }, neighbour.host);
    this.journal.tell(`the neighbour has trimmed the log up to message ${id}`);
  }

  async #callAll(
    app: AppProcess,
    calls: Record<string, Call>,
    mayFail: (error: LogError) => boolean,
    promise: 'L8' | 'L52' | 'L53' = 'L8',
    timeoutMs?: number,
  ): Promise<void> {
    const { journal } = this;
    const make = async ([what, call]: [string, Call]): Promise<void> => {
      const mark = `mark-${++this.#marks}-`;
      const result = await (timeoutMs
        ? app.call(what, timeoutMs, (options) => call(mark, options))
        : call(mark, {}).catch((error) => (error instanceof LogError ? error : Promise.reject(error))));
      journal.counts.callsAfterAbsence++;
      if (result === false) journal.report('L54', `${what} has found its own job ${mark} known`);
      if (!(result instanceof LogError)) return;
      journal.counts.failuresAfterAbsence++;
      if (result.outcome === 'not_done') this.#refused.push(mark);
      if (!mayFail(result)) journal.report(promise, `${what} has failed: ${result.code} ${result.message}`);
    };
    await app.run(() => Promise.all(Object.entries(calls).map(make)));
  }
}
