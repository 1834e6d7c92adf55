/**
 * XState is the reference for workflows. A generated machine takes the same steps in `createActor` and in a workflow, and both must agree
 * after each. Many machines run in the pure fold, which also gets late and repeated events. Fewer run on a node.
 */
import { deepStrictEqual } from 'node:assert';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type AnyEventObject,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createActor,
  SimulatedClock,
} from 'xstate';
import {
  type Effect,
  fold,
  type Instance,
  inProgress,
  startType,
  storedError,
} from '../../../client/workflows/fold.ts';
import { workflows } from '../../../client/xstate.ts';
import { oftenEnough, seed } from '../../fuzz/property.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { isSoak } from '../../support/seeds.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { until } from '../../support/waiting.ts';
import { withClients } from '../world.ts';
import { drawMachine, eventTypes, Outside } from './generatedMachines.ts';

const Reference = suite('workflows against XState');

/** Some machines do little but run actions, and those are costly on a node. */
const maxActions = 40;

const viewOf = (
  { value, context, status, output, error }: AnyMachineSnapshot,
  actions: unknown[],
  dueAt: number[],
) => ({
  ...{ value, context, status, output, error: error && `${error}` },
  ...{ actions, dueAt: dueAt.sort((a, b) => a - b) },
});
type View = ReturnType<typeof viewOf>;

/** A running instance. Its time starts at 0. */
interface Subject {
  send(event: AnyEventObject, isAccepted: boolean): unknown;
  setTime(ms: number): unknown;
  settle(promise: string, outcome: string | Error, isWanted: boolean): unknown;
  /** Throws unless the instance gets to this view, and these promises run. */
  expect(view: View, promises: readonly string[]): unknown;
  close?(): void;
}
type Start = (machine: AnyStateMachine, outside: Outside, input: object, random: SeededRandom) => Promise<Subject>;

function settle({ promises }: Outside, name: string, outcome: string | Error): void {
  if (outcome instanceof Error) promises.get(name)?.reject(outcome);
  else promises.get(name)?.resolve(outcome);
  promises.delete(name);
}

/** Runs one machine, and returns its last status. */
async function compare(number: number, start: Start): Promise<string> {
  const random = new SeededRandom(`${seed}/${number}`);
  const machineWith = drawMachine(random);
  const [outside, other, clock] = [new Outside(), new Outside(), new SimulatedClock()];
  const input = { hash: random.int(1_000), fuel: 6, entered: [] };
  const actor = createActor(machineWith(outside), { clock, input });
  actor.subscribe({ error: () => {} });
  actor.start();
  const timeouts: Map<number, { start: number; timeout: number }> = Reflect.get(clock, 'timeouts');
  const dueAt = () => [...timeouts.values()].map(({ start, timeout }) => start + timeout);
  const subject = await start(machineWith(other), other, input, random.fork('subject'));
  const steps: string[] = [];

  async function send(event: AnyEventObject): Promise<void> {
    steps.push(`send ${event.type}`);
    await subject.send(event, actor.getSnapshot().status === 'active' && actor.getSnapshot().can(event));
    actor.send(event);
  }

  try {
    for (let stepsLeft = 30; ; stepsLeft--) {
      await nextTurn(); // XState hears of a settled promise.
      while (dueAt().includes(clock.now())) clock.increment(0);
      const snapshot: AnyMachineSnapshot = actor.getSnapshot();
      const { status, context, children } = snapshot;
      if (context.isConfused) return 'confused';
      const running = Object.values(status === 'active' ? children : {}).flatMap(
        (child): string[] => Object(child).getSnapshot().input ?? [],
      );
      await subject.expect(viewOf(snapshot, outside.actions, dueAt()), running);
      if (stepsLeft === 0 || outside.actions.length > maxActions) return status;

      if (status !== 'active') stepsLeft = Math.min(stepsLeft, 3);
      const kind = random.pick(['event', 'time', outside.promises.size > 0 ? 'promise' : 'event']);
      if (context.fuel <= 0) await send({ type: 'refuel' });
      else if (kind === 'event') await send({ type: random.pick(eventTypes), n: random.int(100) });
      else if (kind === 'time') {
        // Time stops at the next timer, because SimulatedClock would count the delays that follow from the end of the jump.
        const ms = Math.min(clock.now() + random.pick([499, 1_000, 3_000]), ...dueAt());
        steps.push(`time ${ms}`);
        clock.set(ms);
        await subject.setTime(ms);
      } else {
        const name = random.pick(running.length > 0 && random.chance(0.6) ? running : [...outside.promises.keys()]);
        const outcome = random.chance(0.7) ? `${name} has succeeded` : new Error(`${name} has failed`);
        steps.push(`${outcome}`);
        settle(outside, name, outcome);
        await subject.settle(name, outcome, running.includes(name));
      }
    }
  } catch (cause) {
    throw new Error(`FUZZ_SEED=${seed}, machine ${number}, after [${steps.join(', ')}]: ${cause}`, { cause });
  } finally {
    subject.close?.();
  }
}

/** Plays the node and the workers. It never cancels a timer, repeats old outcomes, and is slow to run actions. */
const inFold: Start = async (machine, outside, input, random) => {
  let instance: Instance | null = null;
  let now = 0;
  const timers = new Map<string, { type: string; dueAt: number }>();
  const promises = new Map<unknown, Effect>();
  const outcomes: object[] = [];
  const isPending = (id: string) => inProgress(instance).some((effect) => effect.id === id);
  const perform = (effect: Effect) =>
    effect.kind === 'action' && effect.action.exec?.(effect.action.info, effect.action.params);

  function append(event: object): void {
    instance = fold(instance, JSON.parse(JSON.stringify(event)), () => machine);
    if ('cause' in event) outcomes.push(event);
    for (const effect of inProgress(instance)) {
      if (effect.kind === 'timer' && !timers.has(effect.id))
        timers.set(effect.id, { type: effect.event.type, dueAt: now + effect.delayMs });
      if (effect.kind === 'actor') promises.set(effect.input, effect);
    }
  }
  append({ type: startType, run: 'run', input });

  return {
    send: append,
    setTime: (ms) => (now = ms),
    settle(input, outcome) {
      const { id: cause, name } = promises.get(input) as Effect;
      if (outcome instanceof Error) append({ type: `xstate.error.actor.${name}`, cause, error: storedError(outcome) });
      else append({ type: `xstate.done.actor.${name}`, cause, output: outcome });
    },
    expect(view, running) {
      for (const [cause, { type, dueAt }] of timers) {
        if (dueAt > now) continue;
        timers.set(cause, { type, dueAt: Infinity });
        append({ type: type.startsWith('xstate.') ? type : `xstate.raise.${type}`, cause });
      }
      if (outcomes.length > 0) append(random.pick(outcomes));
      while (random.chance(0.7)) {
        const action = inProgress(instance).find(({ kind }) => kind === 'action');
        if (!action) break;
        perform(action);
        append({ type: 'xstate.done.action.note', cause: action.id });
      }
      const { snapshot, pending } = instance as Instance;
      const performed = outside.actions.length;
      pending.forEach(perform); // This shows the actions that still wait. They are taken back below.
      const dueAt = [...timers].flatMap(([id, timer]) => (isPending(id) ? [timer.dueAt] : []));
      deepStrictEqual(viewOf(snapshot, outside.actions, dueAt), view);
      deepStrictEqual(
        pending.flatMap((effect) => (effect.kind === 'actor' ? [effect.input] : [])).sort(),
        running.toSorted(),
      );
      outside.actions.length = performed;
    },
  };
};

Reference('the fold agrees with XState, whatever comes late or twice', async () => {
  const statuses: string[] = [];
  for (let i = 0; i < (isSoak ? 3_000 : 100); i++) statuses.push(await compare(i, inFold));
  const countOf = (status: string) => statuses.filter((each) => each === status).length;
  for (const status of ['active', 'done', 'error']) oftenEnough(countOf(status), statuses.length, 0.05);
  oftenEnough(statuses.length - countOf('confused'), statuses.length, 0.8);
});

Reference('a workflow on a node agrees with XState', async () => {
  // The time of day moves only when a step says so. So timers are due at exactly the same times as XState's.
  let now = Date.now();
  await withTestCluster({ nodes: 1, ports: { wallClock: { now: () => now } } }, (cluster) =>
    withClients(cluster, async ({ log, notices, values }) => {
      const stops: Promise<void>[] = [];
      const onNode =
        (name: string): Start =>
        async (machine, outside, input) => {
          const startedAt = now;
          const instances = workflows(log, name, machine, { version: 'v1' });
          const worker = instances.work({ concurrency: 64 });
          await instances.start('1', input);
          const replica = await instances.open('1');
          const look = async () => {
            const dueAt = (await log.stream(`${name}/1`).timers()).map(({ at }) => Number(at) - startedAt);
            return viewOf(replica.state, outside.actions, dueAt);
          };
          return {
            async send(event, isAccepted) {
              const refusal = await replica.send(event).then(
                () => undefined,
                (error) => error.code ?? error,
              );
              assert.is(refusal, isAccepted ? undefined : 'EVENT_REFUSED');
            },
            async setTime(ms) {
              now = startedAt + ms;
              await log.stream('wake').append([ms]); // A write makes the leader look at its timers.
            },
            async settle(promise, outcome, isWanted) {
              settle(outside, promise, outcome);
              // An outcome that changes nothing now might change something after the next step.
              const isStored = async () =>
                JSON.stringify(await values(`${name}/1`)).includes(`"${promise} has`) || undefined;
              if (isWanted) await until(`the outcome of ${promise}`, isStored, 30_000, 2);
            },
            async expect(view, running) {
              const agrees = async () =>
                (outside.actions.length >= view.actions.length &&
                  running.every((each) => outside.promises.has(each)) &&
                  (await log.listGroups()).find(({ group }) => group === name)?.lag === 0 &&
                  isDeepStrictEqual(await look(), view)) ||
                undefined;
              await until(`the same view, and the promises ${running}`, agrees, 30_000, 2).catch(async (error) => {
                deepStrictEqual(await look(), view);
                throw error;
              });
            },
            close() {
              replica.close();
              stops.push(worker.stop().catch(() => {})); // An error also goes to `notices`.
              for (const promise of outside.promises.keys()) settle(outside, promise, 'over');
            },
          };
        };
      // Each machine takes two of the 256 groups that a cluster allows.
      for (let i = 0; i < (isSoak ? 120 : 8); i++) await compare(i, onNode(`machine${i}`));
      await Promise.all(stops);
      assert.equal(notices, []);
    }),
  );
});

Reference.run();
