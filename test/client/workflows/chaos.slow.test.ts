/** Workflows while their workers and leaders die. */
import { isDeepStrictEqual } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyEventObject, assign, fromPromise, setup } from 'xstate';
import type { Log } from '../../../client/node.ts';
import { foldWith } from '../../../client/workflows/fold.ts';
import { History } from '../../../client/workflows/history.ts';
import { type Task, taskOf, workflows } from '../../../client/xstate.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { heavy, seeds } from '../../support/seeds.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { until, untilTrue } from '../../support/waiting.ts';
import { all } from '../outcomes.ts';
import { type World, withClients } from '../world.ts';

const Chaos = suite('workflows in chaos');

const options = { version: 'v1' };
const leaseMs = 5_000;

/** Returns the client of a worker, and a function that ends it as kill -9 would: it sends nothing more. */
function aMortal({ client }: World): [Log<string>, () => void] {
  let isDead = false;
  const { log } = client({ fetch: (url, init) => (isDead ? Promise.reject(new Error('dead')) : fetch(url, init)) });
  const kill = (): void => {
    isDead = true;
    void log.close({ timeoutMs: 0 });
  };
  return [log, kill];
}

const rounds = 3;
const restMs = 500;
interface Context {
  readonly id: string;
  readonly timeoutMs: number;
  readonly timeoutsLeft: number;
  /** It counts the visits to both states. */
  readonly visit: number;
  /** For each result, the visit that took it and the visit that asked for it. */
  readonly results: readonly (readonly number[])[];
}

/**
 * Works twice, rests, works and rests. If the work takes too long, it begins again, and the earlier visit's result comes late. A timer comes
 * late if the worker that should cancel it has died.
 */
const shiftsWith = (run: (name: string, task: Task) => Promise<void>) =>
  setup({
    types: { context: {} as Context, input: {} as Pick<Context, 'id' | 'timeoutMs' | 'timeoutsLeft'> },
    delays: { timeout: ({ context }) => context.timeoutMs },
    actions: {
      count: assign({ visit: ({ context }) => context.visit + 1 }),
      take: assign({ results: ({ context, event }) => [...context.results, [context.visit, event.output]] }),
      report: (args) => run(`report ${args.context.id} ${args.context.visit}`, taskOf(args)),
    },
    actors: {
      work: fromPromise<number, Context>(async (args) => {
        await run(`work ${args.input.id} ${args.input.visit}`, taskOf(args));
        return args.input.visit;
      }),
    },
  }).createMachine({
    context: ({ input }) => ({ ...input, visit: 0, results: [] }),
    initial: 'working',
    states: {
      working: {
        entry: 'count',
        invoke: {
          src: 'work',
          input: ({ context }) => context,
          onDone: [
            { guard: ({ context }) => context.results.length === 0, target: 'working', reenter: true, actions: 'take' },
            { target: 'resting', actions: 'take' },
          ],
        },
        after: {
          timeout: {
            guard: ({ context }) => context.timeoutsLeft > 0,
            actions: assign({ timeoutsLeft: ({ context }) => context.timeoutsLeft - 1 }),
            target: 'working',
            reenter: true,
          },
        },
      },
      resting: {
        entry: ['count', 'report'],
        after: {
          [restMs]: [
            { guard: ({ context }) => context.results.length < rounds, target: 'working' },
            { target: 'done' },
          ],
        },
      },
      done: { type: 'final' },
    },
    output: ({ context }) => context.results,
  });

/** Checks an instance's timers and outcomes against the times in its stream. Returns how many of them changed nothing. */
async function checkEvents(log: Log<string>, id: string): Promise<number> {
  const machine = shiftsWith(async () => {});
  const messages = await all(log.stream<AnyEventObject>(`shifts/${id}`).read());
  const causes = messages.flatMap(({ value }) => value.cause ?? []);
  assert.equal(causes, [...new Set(causes)], `a timer or an outcome of ${id} is in its stream twice`);
  const history = new History(foldWith(() => machine));
  let [enteredAt, late] = [0, 0];
  for (const message of messages) {
    const { value, time } = message;
    const before = history.current?.actors[0];
    history.add(message);
    if (!value.type) continue;
    const [root] = history.current?.actors ?? [];
    if (before && isDeepStrictEqual([before.state, before.context], [root?.state, root?.context])) {
      late += Number(value.type.startsWith('xstate.done.actor.'));
      continue;
    }
    const delayMs = before?.state === 'resting' ? restMs : Number(asRecord(before?.context).timeoutMs);
    if (value.type.startsWith('xstate.after.'))
      assert.ok(Number(time) >= enteredAt + delayMs, `${id} took an earlier visit's timer`);
    enteredAt = Number(time);
  }
  return late;
}

/** Starts an instance whose first result is held up until its visit has timed out. Faults alone cause that often, but not always. */
async function startWithLateResult({ client, cluster }: World, id: string): Promise<void> {
  let isHeld = false;
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const { log } = client({
    fetch: async (url, init) => {
      // The machine's published structure names this event too.
      isHeld ||= `${url}`.includes('/ack') && `${init?.body}`.includes('xstate.done.actor');
      if (isHeld) await released;
      return fetch(url, init);
    },
  });
  const shifts = workflows(
    log,
    'shifts',
    shiftsWith(async () => {}),
    options,
  );
  await shifts.start(id, { id, timeoutMs: 10_000, timeoutsLeft: 1 });
  const pool = shifts.work();
  await untilTrue('the first result', () => isHeld);
  const stopped = pool.stop();
  await cluster.advance(10_100);
  release();
  await stopped;
}

async function survive(world: World, random: SeededRandom): Promise<void> {
  const { log, cluster } = world;
  const ids = Array.from({ length: 24 }, (_, i) => `${i}`);
  /** The key of each run, by task. */
  const keys = new Map<string, string[]>();
  const running = new Set<() => void>();
  let [runs, leadersKilled] = [0, 0];

  const kills: (() => void)[] = [];
  function replaceWorker(slot: number): void {
    kills[slot]?.();
    const [own, kill] = aMortal(world);
    kills[slot] = kill;
    const machine = shiftsWith((name, { key }) => {
      keys.set(name, [...(keys.get(name) ?? []), key]);
      // Faults follow the progress, so a slow computer gets no more of them.
      if (++runs % 25 === 0 && kills[slot] === kill) replaceWorker(slot);
      return new Promise((resolve) => running.add(resolve));
    });
    workflows(own, 'shifts', machine, options).work({ leaseMs, crashes: 100 });
  }
  await startWithLateResult(world, '0');
  for (const slot of [0, 1, 2]) replaceWorker(slot);

  const shifts = workflows(
    log,
    'shifts',
    shiftsWith(async () => {}),
    options,
  );
  await Promise.all(ids.map((id, i) => shifts.start(id, { id, timeoutMs: 1_000 + 100 * i, timeoutsLeft: i % 4 })));
  let isOver = false;
  const results = Promise.all(ids.map((id) => shifts.result(id))).finally(() => (isOver = true));
  results.catch(() => {}); // It is awaited below.
  let faultAt = 10;
  await untilTrue(
    'all instances to finish',
    async () => {
      for (const finish of running) if (random.chance(0.3) && running.delete(finish)) finish();
      await cluster.advance(200);
      if (runs < faultAt) return isOver;
      faultAt += 10 + random.int(20);
      const down = cluster.nodes.find(({ isRunning }) => !isRunning);
      if (random.chance(0.5)) replaceWorker(random.int(kills.length));
      if (down) await down.start();
      else {
        await cluster.leader.kill();
        leadersKilled++;
      }
      await cluster.settle();
      return isOver;
    },
    180_000,
  );

  for (const [i, taken] of ((await results) as Context['results'][]).entries()) {
    assert.is(new Set(taken.map(([visit]) => visit)).size, rounds);
    for (const [visit, askedIn] of taken) {
      assert.is(askedIn, visit, `${i} took an earlier visit's result`);
    }
    for (const [visit = 0] of taken.slice(1))
      assert.ok(keys.has(`report ${i} ${visit + 1}`), `${i} has skipped an action`);
  }
  const late = await Promise.all(ids.map((id) => checkEvents(log, id)));
  for (const [name, own] of keys) assert.is(new Set(own).size, 1, `${name} has had several keys`);
  assert.is(new Set([...keys.values()].flat()).size, keys.size, 'two tasks have shared a key');
  assert.ok(runs > keys.size, 'no task was repeated');
  assert.ok(late[0], 'the result that was held up did not come late');
  assert.ok(leadersKilled > 1, 'too few leaders were killed');
}

for (const seed of seeds(10))
  heavy(Chaos)(
    `every instance finishes, and takes each timer and result once and in its own visit (seed ${seed})`,
    () => withTestCluster({}, (cluster) => withClients(cluster, (world) => survive(world, new SeededRandom(seed)))),
  );

Chaos('a task that keeps crashing its worker fails with TaskCrashed, and those that died with it finish', () =>
  withTestCluster({}, (cluster) =>
    withClients(cluster, async (world) => {
      const ids = ['guilty', 'a', 'b', 'c'];
      const machineWith = (run: (id: string) => Promise<void>) =>
        setup({
          types: { context: {} as { id: string; outcome: string }, input: {} as string },
          actors: { task: fromPromise<void, string>(({ input }) => run(input)) },
        }).createMachine({
          context: ({ input }) => ({ id: input, outcome: 'finished' }),
          initial: 'running',
          states: {
            running: {
              invoke: {
                src: 'task',
                input: ({ context }) => context.id,
                onDone: 'over',
                onError: { target: 'over', actions: assign({ outcome: ({ event }) => (event.error as Error).name }) },
              },
            },
            over: { type: 'final' },
          },
          output: ({ context }) => context.outcome,
        });
      const jobs = workflows(
        world.log,
        'jobs',
        machineWith(async () => {}),
        options,
      );
      for (const id of ids) await jobs.start(id, id);
      let outcomes: unknown[] | undefined;
      Promise.all(ids.map((id) => jobs.result(id).catch((error) => error))).then((all) => (outcomes = all));

      let crashes = 0;
      while (!outcomes) {
        const [log, kill] = aMortal(world);
        const begun = new Set<string>();
        let hasCrashed = false;
        // The first two crashes take all tasks with them. After that, only the guilty one crashes, in the end alone.
        const machine = machineWith(async (id) => {
          begun.add(id);
          if (crashes >= 2 && id !== 'guilty') return;
          hasCrashed = crashes >= 2 || begun.size === ids.length;
          if (hasCrashed) kill();
          await new Promise(() => {});
        });
        workflows(log, 'jobs', machine, options).work({ leaseMs: 20_000, crashes: 3 });
        await until('a crash or the end', () => outcomes ?? (hasCrashed || undefined));
        if (!hasCrashed) break;
        assert.ok(++crashes <= 5, 'the task ran too often');
        // A real kill ends the open claims at once. One that stayed would get a lease that nobody runs, which counts as a crash too.
        await log.close({ timeoutMs: 0 });
        await cluster.advance(26_000); // The leases run out, and the back-offs end.
      }
      assert.equal([outcomes, crashes], [['TaskCrashed', 'finished', 'finished', 'finished'], 5]);
    }),
  ),
);

Chaos.run();
