/**
 * XState is the reference for workflows. A generated machine takes the same steps in `createActor` and in a workflow, and both must agree
 * after each. Many machines run in the pure fold, which also gets late and repeated events. Fewer run on a node.
 */

import { deepStrictEqual } from 'node:assert';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { AnyActorRef } from 'xstate';
import {
  type AnyEventObject,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createActor,
  SimulatedClock,
} from 'xstate';
import { Actors } from '../../../client/workflows/actors.ts';
import { foldWith } from '../../../client/workflows/fold.ts';
import { History } from '../../../client/workflows/history.ts';
import {
  type ActionTask,
  causeOf,
  type Found,
  type Instance,
  type PromiseTask,
} from '../../../client/workflows/instance.ts';
import { type Event, messageOf, outcomeTypeOf, startType } from '../../../client/workflows/messages.ts';
import { runnerOf } from '../../../client/workflows/runner.ts';
import { snapshotOf } from '../../../client/workflows/snapshots.ts';
import { workflows } from '../../../client/xstate.ts';
import { oftenEnough, seed } from '../../fuzz/property.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { heavy, isSoak } from '../../support/seeds.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { until } from '../../support/waiting.ts';
import { withClients } from '../world.ts';
import { drawMachine, eventTypes, inputOf, machinesIn, Outside, statesOf } from './generatedMachines.ts';

const Reference = suite('workflows against XState');

/** Some machines do little but run actions, and those are costly on a node. */
const maxActions = 40;

const viewOf = (snapshot: AnyMachineSnapshot, { actions }: Outside, dueAt: number[]) => ({
  states: statesOf(snapshot),
  ...(snapshot.status !== 'error' && { actions: { ...actions }, dueAt: dueAt.sort((a, b) => a - b) }),
});
const countOf = ({ actions = {} }: { readonly actions?: Outside['actions'] }): number =>
  Object.values(actions).flat().length;
type View = ReturnType<typeof viewOf>;

/** A running instance. Its time starts at 0. */
interface Subject {
  send(event: AnyEventObject, isAccepted: boolean, isFatal: boolean): unknown;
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
  const input = inputOf(random.int(1_000));
  const actor = createActor(machineWith(outside), { clock, input, inspect: outside.inspect });
  actor.subscribe({ error: () => {} });
  actor.start();
  if (actor.getSnapshot().status === 'error') return 'error';
  const timeouts: Map<number, { start: number; timeout: number }> = Reflect.get(clock, 'timeouts');
  const dueAt = () => [...timeouts.values()].map(({ start, timeout }) => start + timeout);
  const subject = await start(machineWith(other), other, input, random.fork('subject'));
  const steps: string[] = [];

  async function send(event: AnyEventObject): Promise<void> {
    steps.push(`send ${event.type}`);
    const isAccepted = actor.getSnapshot().status === 'active' && actor.getSnapshot().can(event);
    actor.send(event);
    await subject.send(event, isAccepted, actor.getSnapshot().status === 'error');
  }

  try {
    for (let stepsLeft = 30; ; stepsLeft--) {
      await nextTurn(); // XState is notified of a settled promise.
      while (dueAt().includes(clock.now())) clock.increment(0);
      const snapshot: AnyMachineSnapshot = actor.getSnapshot();
      const { status, context } = snapshot;
      const machines = machinesIn(snapshot);
      if (outside.isConfused) return 'confused';
      const children = machines.flatMap((each) => Object.values(each.status === 'active' ? each.children : {}));
      const running = children.flatMap((child): string[] => (child as AnyActorRef).getSnapshot().input ?? []);
      await subject.expect(viewOf(snapshot, outside, dueAt()), running);
      if (stepsLeft === 0 || status === 'error' || countOf(outside) > maxActions) return status;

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

/** Plays the node and the workers. It never cancels a timer, repeats old outcomes, is slow to run actions, and records only some steps. */
const inFold: Start = async (machine, outside, input, random) => {
  const history = new History(foldWith(() => machine));
  const current = (): Instance => history.current as Instance;
  let now = 0;
  let offset = 1e9;
  const timers = new Map<string, { type: string; dueAt: number }>();
  const promises = new Map<unknown, PromiseTask>();
  const outcomes: Event[] = [];
  // XState has run the actions at once, so it has also started the promises that still wait for them here.
  const pending = () =>
    current().actors.flatMap(({ effects }) => effects.filter((each) => !Reflect.get(each, 'isHeld')));
  const actions = (): Found<ActionTask>[] =>
    current().actors.flatMap((actor) =>
      actor.effects.flatMap((effect) => (effect.kind === 'action' ? [{ actor, effect }] : [])),
    );
  const perform = (action: Found<ActionTask>) =>
    runnerOf(new Actors(machine, current()), action, { key: '', signal: new AbortController().signal, retries: 0 })();

  function append(event: Event): void {
    const messages = [messageOf(event)];
    const written = random.chance(0.7)
      ? history.withRecord(messages, history.after(messages, now) as Instance, undefined)
      : messages;
    for (const value of JSON.parse(JSON.stringify(written)))
      history.add({ offset: `${offset++}`, time: new Date(now), value });
    if ('cause' in event) outcomes.push(event);
    for (const effect of pending()) {
      const cause = causeOf(current(), effect);
      if (effect.kind === 'timer' && !timers.has(cause))
        timers.set(cause, { type: outcomeTypeOf(effect), dueAt: effect.dueAt });
      if (effect.kind === 'actor') promises.set(effect.input, effect);
    }
  }
  append({ type: startType, run: 'run', input });

  return {
    send: append,
    setTime: (ms) => (now = ms),
    settle(input, outcome) {
      const task = promises.get(input) as PromiseTask | undefined;
      if (!task) return; // XState has started and stopped it within one step.
      const cause = causeOf(current(), task);
      if (outcome instanceof Error) append({ type: outcomeTypeOf(task, 'error'), cause, error: outcome });
      else append({ type: outcomeTypeOf(task), cause, output: outcome });
    },
    expect(view, running) {
      for (const [cause, { type, dueAt }] of timers) {
        if (dueAt > now) continue;
        timers.set(cause, { type, dueAt: Infinity });
        append({ type, cause });
      }
      if (outcomes.length > 0) append(random.pick(outcomes));
      for (let [action] = actions(); action && random.chance(0.7); [action] = actions()) {
        void perform(action);
        append({ type: outcomeTypeOf(action.effect), cause: causeOf(current(), action.effect) });
      }
      const performed = { ...outside.actions };
      actions().forEach(perform); // This shows the actions that still wait. They are taken back below.
      const effects = pending();
      const dueAt = effects.flatMap((effect) => (effect.kind === 'timer' ? [effect.dueAt] : []));
      deepStrictEqual(viewOf(snapshotOf(machine, current()), outside, dueAt), view);
      deepStrictEqual(
        effects.flatMap((effect) => (effect.kind === 'actor' ? [effect.input] : [])).sort(),
        running.toSorted(),
      );
      outside.actions = performed;
    },
  };
};

Reference('the fold agrees with XState, whatever comes late or twice', async () => {
  const statuses: string[] = [];
  for (let i = 0; i < (isSoak ? 3_000 : 100); i++) statuses.push(await compare(i, inFold));
  const timesOf = (status: string) => statuses.filter((each) => each === status).length;
  for (const status of ['active', 'done', 'error']) oftenEnough(timesOf(status), statuses.length, 0.05);
  oftenEnough(statuses.length - timesOf('confused'), statuses.length, 0.8);
});

heavy(Reference)('a workflow on a node agrees with XState', async () => {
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
            return viewOf(replica.state, outside, dueAt);
          };
          return {
            async send(event, isAccepted, isFatal) {
              const refusal = await replica.send(event).then(
                () => undefined,
                (error) => error.code ?? error,
              );
              // `send` rejects with what the machine throws, so only another program can append such an event.
              if (isAccepted && isFatal && refusal instanceof Error) await log.stream(`${name}/1`).append([event]);
              else assert.is(refusal, isAccepted ? undefined : 'EVENT_REFUSED');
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
                (countOf(outside) >= countOf(view) &&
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
      // Each machine takes two of the groups that a cluster allows.
      for (let i = 0; i < (isSoak ? 120 : 3); i++) await compare(i, onNode(`machine${i}`));
      await Promise.all(stops);
      assert.equal(
        notices.filter((text) => !/has failed$|has thrown$|Unable to send/.test(text)),
        [],
      );
    }),
  );
});

Reference.run();
