/** An operator who knows which part is which, and so knows the right answer to each question of a waiting instance. */
import { Actors } from '../../../../client/workflows/actors.ts';
import { type Found, find, type Instance, isComplete, type TaskEffect } from '../../../../client/workflows/instance.ts';
import { choicesOf, isMismatch } from '../../../../client/workflows/mismatch.ts';
import { runnerOf } from '../../../../client/workflows/runner.ts';
import type { Task } from '../../../../client/workflows/types.ts';
import { Fault } from './agreement.ts';
import type { Build } from './build.ts';
import type { Model, Pending, Running } from './model.ts';
import { invocationIdOf, nameOf, pathOf, stateIdOf } from './names.ts';
import { type Delay, type Invocation, keyOf, type State } from './program.ts';

interface Answer {
  readonly question: string | undefined;
  /** It is missing if no choice could be right. */
  readonly text: string | undefined;
  /** Tells the model what the operator has given up. */
  readonly apply?: () => void;
}

/**
 * Returns the right choice, if it is among those offered.
 *
 * @param entersNewStates What to answer about new states, where both choices are right.
 */
export function rightChoice(
  choices: readonly string[],
  { model, build, instance }: { readonly model: Model; readonly build: Build; readonly instance: Instance },
  entersNewStates: boolean,
): { readonly choice: string; apply(): void } | undefined {
  const [question] = choices[0]!.split(': ');
  const aboutNewStates = entersNewStates ? 'enter it now' : 'go on without its actions, tasks and delays';
  const answers: Answer[] = question!.startsWith('the new state ')
    ? [{ question: question!, text: aboutNewStates }]
    : [
        ...withOrigins(model.pending).flatMap((pending) => aboutPending(pending, build, instance)),
        ...model.machines.flatMap((machine) => aboutHistory(machine, model, build)),
      ].filter((answer) => answer.question === inOrder(question!));
  // While the library takes earlier events again, it may ask about work that has ended since.
  if (answers.length === 0 && !isComplete(instance)) return undefined;
  if (answers.length === 0) throw new Fault('a question is about nothing that is pending', question);
  const choice = `${question}: ${answers[0]!.text}`;
  if (!choices.includes(choice)) return undefined;
  // The library must apply the answer only to what is in doubt, and the checks that follow show whether it does.
  return { choice, apply: () => answers.filter(({ text }) => text === answers[0]!.text).map(({ apply }) => apply?.()) };
}

/** A record may list the remembered states in any order. */
const inOrder = (question: string): string =>
  question.replace(/(?<=^the remembered ).*/, (ids) => ids.split(' and ').sort().join(' and '));

/** A child that has ended stays in the instance for as long as it has pending actions. */
const withOrigins = (pending: readonly Pending[]): Pending[] => [
  ...new Set([...pending, ...pending.flatMap(({ owner }) => owner.origin ?? [])]),
];

function aboutPending(pending: Pending, build: Build, instance: Instance): Answer[] {
  const recorded = find(instance, pending.id!)?.effect ?? instance.actors.find(({ id }) => id === pending.id)!;
  if (!('src' in recorded)) return aboutDelay(pending, recorded.name, build);

  const noun = pending.kind === 'action' ? 'action' : 'actor';
  const question = questionAboutCode(pending, build, instance);
  const name = nameOf(build, pending.code, pending.part);
  const skip = { question, text: 'skip it', apply: () => Object.assign(pending, { code: undefined }) };
  const aboutCode = build.parts.get(pending.code) ? { question, text: name && `run the ${noun} ${name}` } : skip;
  if (pending.kind === 'action') return [aboutCode];

  const place = build.parts.placeOf<Invocation>(pending.part);
  const text = place && `it is now ${invocationIdOf(build, place.state, place.part)}`;
  return [aboutCode, { question: `the pending invocation ${recorded.name}`, text }];
}

/** What the library asks when it looks for the code of a task or a child, if anything. */
function questionAboutCode({ kind, id }: Pending, build: Build, instance: Instance): string | undefined {
  const actors = new Actors(build.machine, instance);
  try {
    if (kind === 'machine') actors.machineOf(id!);
    else runnerOf(actors, find(instance, id!) as Found<TaskEffect>, {} as Task);
    return undefined;
  } catch (error) {
    if (isMismatch(error)) return choicesOf(error)[0]?.split(': ')[0];
    throw error;
  }
}

function aboutDelay({ part, state: uid }: Pending, name: string, build: Build): Answer[] {
  const delay = build.parts.get<Delay>(part);
  const state = build.parts.get<State>(uid);
  const path = state ? pathOf(build, state) : '';
  return [
    {
      question: `the pending delay ${name.split('.')[2]} in ${path || 'the machine'}`,
      text: delay ? `it is now ${keyOf(delay)}` : 'drop it',
    },
    { question: `the pending ${name}`, text: delay ? `it is now ${keyOf(delay)} in ${path}` : 'drop it' },
  ];
}

function aboutHistory({ memory }: Running, model: Model, build: Build): Answer[] {
  return [...memory].flatMap(([uid, { states }]) => {
    const idOf = (each: number): string => stateIdOf(model.build, model.build.parts.get<State>(each)!);
    const isNow = (each: number | undefined): string | undefined => {
      const state = build.parts.get<State>(each);
      return state && `it is now ${pathOf(build, state)}`;
    };
    const forget = { apply: () => memory.delete(uid) };
    const isLost = states.some((each) => !build.parts.get(each));
    const ofHistory = isNow(uid) ? { text: isNow(uid) } : { text: 'forget it', ...forget };
    const ofStates = isLost
      ? { text: 'use the default', ...forget }
      : { text: states.length === 1 ? isNow(states[0]) : undefined };
    return [
      { question: `the history state ${idOf(uid)}`, ...ofHistory },
      { question: `the remembered ${states.map(idOf).sort().join(' and ')}`, ...ofStates },
    ];
  });
}
