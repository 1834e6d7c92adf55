/** Implements `send()`: an event is appended with its step, if the newest state accepts it. */

import type { AnyEventObject, AnyMachineSnapshot } from 'xstate';
import { asRecord } from '../../protocol/unknown.ts';
import { LogError } from '../common/errors.ts';
import { repeatWindow } from '../common/limits.ts';
import { differenceOf } from '../state/states.ts';
import { appendAll, hashOf, unreachedOffset } from '../streams/calls.ts';
import type { AppendOptions, Command } from '../types.ts';
import { type Bounds, notStarted } from './calls.ts';
import { takesJson } from './fold.ts';
import { type History, thrownIn } from './history.ts';
import { checkEvent, testsOf } from './identity.ts';
import type { Decision, Instances } from './instances.ts';
import { eventOf, isEvent, isReserved, type Message, messageOf, withoutRecord } from './messages.ts';
import type { Program } from './program.ts';
import { Race } from './race.ts';
import { messagesOf } from './reading.ts';
import { snapshotOf } from './snapshots.ts';
import { Loan } from './values.ts';

export type MachineCommand = Command<AnyMachineSnapshot, AnyEventObject>;

export interface Sending {
  readonly instances: Instances;
  readonly program: Program;
  readonly stream: string;
  readonly command: MachineCommand;
  readonly bounds: Bounds;
  readonly key: AppendOptions['key'];
}

/** Resolves with the state directly after the event. The history must be up to date. */
export async function send(sending: Sending, history: History): Promise<AnyMachineSnapshot> {
  const { instances, stream, bounds } = sending;
  const { machineOf, classes } = sending.program;
  // The same key may be used for sends to other instances.
  const key = sending.key === undefined ? undefined : `${sending.key}@${hashOf(stream)}`;
  const keyed = (): AppendOptions => ({ ...bounds(), ...(key !== undefined && { key }) });
  const choose = (now: History): Decision => decide(sending, now);
  // A function's event must directly follow the state that it has seen. And an event that lands where it is refused would use up its key.
  const mayPushIn = typeof sending.command !== 'function' && key === undefined;
  const pushIn = mayPushIn ? () => instances.pushInAndDecide(stream, bounds, choose) : undefined;
  const race = new Race({ instances, stream, bounds, mayAsk: true });
  for (let known = history; ; known = await instances.read(stream, bounds, known)) {
    try {
      const instance = await instances.update(stream, known, keyed, choose, { race, pushIn });
      return snapshotOf(machineOf(`${instance?.version}`), instance as NonNullable<typeof instance>, classes);
    } catch (error) {
      const { code, outcome } = asRecord(error);
      const isReused = code === 'KEY_REUSED';
      // The state may refuse an event only because an earlier attempt has appended it.
      if (key === undefined || !(isReused || code === 'EVENT_REFUSED' || outcome === undefined)) throw error;
      if (!(await wasSent(sending, keyed))) {
        if (isReused) continue;
        throw error;
      }
      const instance = (await instances.read(stream, bounds, known)).current;
      if (!instance) throw notStarted(stream);
      return snapshotOf(machineOf(instance.version), instance, classes);
    }
  }
}

function decide({ instances, program, stream, command }: Sending, history: History): Decision {
  const instance = history.current;
  if (!instance) throw notStarted(stream);
  const machine = program.machineOf(instance.version);
  const loan = new Loan();
  const scope = { classes: program.classes, testedClasses: testsOf(machine).classes, loan };
  const snapshot = snapshotOf(machine, instance, program.classes, loan);
  const event = typeof command === 'function' ? loan.during(() => command(snapshot)) : command;
  const message =
    typeof event?.type === 'string' && !isReserved(event.type)
      ? messageOf(withoutRecord(event, scope), scope)
      : undefined;
  const accepts = (each: Message): boolean => {
    const copy = eventOf(each, scope, takesJson(instance));
    checkEvent(machine, copy, scope);
    return snapshot.can(copy);
  };
  if (!message || snapshot.status !== 'active' || !loan.during(() => accepts(message)))
    throw new LogError('EVENT_REFUSED', `${stream} does not accept the event`, { outcome: 'not_done', stream });
  const decision = instances.decide(history, [message]);
  // In the stream, an event at which the machine throws would make the instance fail.
  if (decision.instance.failure) throw thrownIn.get(decision.instance.failure);
  return decision;
}

/**
 * Whether a send with this key is committed. A repeat has another record than the first send had, so nodes take it for another write.
 * They also say KEY_REUSED while a write that they refuse is in flight, so we ask twice.
 */
async function wasSent(
  { instances, program, stream, command, bounds }: Sending,
  keyed: () => AppendOptions,
): Promise<boolean> {
  for (const isLast of [false, true]) {
    const probe = [{ stream, values: [null], expected: unreachedOffset }];
    const refusal = await appendAll(instances.source, probe, keyed()).catch((error) => error);
    if (/^(OFFSET|STREAM)_/.test(refusal.code)) return false;
    if (refusal.code !== 'KEY_REUSED') throw refusal;
    const recent = await messagesOf(instances.source, stream, { ...bounds(), last: isLast ? repeatWindow : 1 });
    // There is no telling what a function made then.
    if (!isLast || typeof command === 'function') continue;
    const event = eventOf(messageOf(withoutRecord(command, program), program), program);
    const events = recent.map(({ value }) => asRecord(value)).filter(isEvent);
    if (events.every((message) => differenceOf(eventOf(message, program), event))) throw refusal;
  }
  return true;
}
