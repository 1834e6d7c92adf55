/** Decides what the library may do when a running instance meets a new build. It goes by the two programs, and not by the edits between them. */

import { ActionComparison } from './actionComparison.ts';
import type { Build } from './build.ts';
import { type Leeway, mustWait } from './leeway.ts';
import { addedStatesOf, hasWork, type Memory, type Model, type Pending, type Running } from './model.ts';

export const lostInvocation = 'a pending invocation was removed';
export const newStates = 'a new state would be active without its tasks and timers';

/** Why a machine cannot take any step in this build. */
export function obstaclesTo(machine: Running, model: Model, build: Build): Leeway[] {
  const active = [...machine.active];
  if (!active.every((uid) => build.parts.get(uid))) return mustWait('an active state was removed');
  const isGone = ({ owner, kind, part }: Pending): boolean =>
    owner === machine && (kind === 'promise' || kind === 'machine') && !build.parts.get(part);
  if (model.pending.some(isGone)) return mustWait(lostInvocation);
  const isLost = ([uid, { states }]: [number, Memory]): boolean =>
    build.parts.get(uid) !== undefined && !states.every((state) => build.parts.get(state));
  if ([...machine.memory].some(isLost)) return mustWait('a remembered state was removed');
  return addedStatesOf(machine, build).some(hasWork) ? mustWait(newStates) : [];
}

/** @param hasOldRecords Whether the steps of the first build have the records of 0.10.0. */
export function verdictOn(model: Model, build: Build, hasOldRecords: boolean): Leeway[] {
  /** The record may describe a part as it was in any build since it began. */
  const since = (first: number, judge: (comparison: ActionComparison, isOld: boolean) => Leeway[]): Leeway[] =>
    model.builds.slice(first).flatMap((before) => {
      const isOld = hasOldRecords && first === 0;
      return judge(new ActionComparison(before, build, isOld), isOld);
    });

  const ofPending = (pending: Pending): Leeway[] =>
    since(pending.since, (comparison, isOld) => {
      const { kind, part, owner } = pending;
      // A child's last actions are found through its invocation, even after that has ended.
      if (kind === 'action')
        return [...comparison.action(part), ...(owner.origin ? comparison.child(owner.origin.part) : [])];
      if (kind !== 'timer') return comparison.invocation(part);
      const pendingParts = model.pending.filter((each) => each.owner === owner).map((each) => each.part);
      return comparison.delay(part, isOld ? pendingParts : undefined);
    }).concat(since(pending.since, (comparison) => comparison.machineId(pending.part)));

  const ofMachine = (machine: Running): Leeway[] => [
    ...obstaclesTo(machine, model, build),
    ...since(model.builds.length - 1, (comparison) => [...machine.active].flatMap((uid) => comparison.state(uid))),
    ...[...machine.memory].flatMap(([uid, memory]) =>
      since(memory.since, (comparison) => comparison.history(uid, memory.states)),
    ),
  ];

  return [...model.machines.flatMap(ofMachine), ...model.pending.flatMap(ofPending)];
}
