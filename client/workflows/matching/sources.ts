/**
 * Names the code of a pending task or a child machine, and finds it again in the deployed machine, which a deploy may have changed. Pure.
 *
 * Code in `setup()` has a name. An inline function has a place (inlines.ts). One that was made during a step, as in `enqueueActions`,
 * has neither, and can be found only by taking that step again (../holes.ts).
 */
import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { asRecord, hasIdentity } from '../../../protocol/unknown.ts';
import { hashOf } from '../../streams/calls.ts';
import type { ActionTask, InlineSource, Source } from '../instance.ts';
import { type Answers, chosen, mismatch, noAnswers } from '../mismatch.ts';
import { isHole, restore, storeExactly, type ValueScope } from '../values.ts';
import { findInline, inlinesOf, isActor } from './inlines.ts';
import { isInlineAction, isMachine } from './parts.ts';

export interface CodeScope extends ValueScope {
  readonly answers?: Answers;
}

type Kind = 'actions' | 'actors';

/** The name of an action that an operator has chosen to skip. No machine has it. */
export const skipped = 'xstate.skipped';

/** `name` is what XState calls the code. For an inline actor, that names its invocation. */
export function sourceOf(
  machine: AnyStateMachine,
  kind: Kind,
  name: unknown,
  code: unknown,
  scope: ValueScope,
): Source {
  const named: Readonly<Record<string, unknown>> = machine.implementations[kind];
  if (typeof name === 'string' && named[name] === code) return name;
  const { byName, byCode } = inlinesOf(machine);
  const invoked = byName.get(name);
  const inline = invoked && invoked.code === code ? invoked : byCode.get(code)?.[0];
  const what = kind === 'actions' ? 'an action' : 'an actor';
  return inline?.source ?? Object.keys(named).find((key) => named[key] === code) ?? storeExactly(code, scope, what);
}

/** Returns undefined if there is nothing to run. During a deploy, an old worker may get a new action, and must leave that to others. */
export function actionOf(machine: AnyStateMachine, { src, isOptional }: ActionTask, scope: CodeScope = {}): unknown {
  if (src === skipped) return undefined;
  const action = codeOf(machine, 'actions', src, scope);
  if (isInlineAction(action) || (action === undefined && isOptional)) return action;
  const reason =
    action === undefined
      ? lackOf(machine, src, 'lacks the pending action')
      : `the pending action ${src} has become one of XState's own, such as \`enqueueActions\`, which cannot run after its step`;
  const options = [['skip it', undefined] as const, ...optionsFor(machine, 'actions', src, isInlineAction)];
  return chosen(scope.answers ?? noAnswers, { reason, question: questionOf('actions', src), options });
}

export function logicOf(
  machine: AnyStateMachine,
  src: Source,
  isOfMachine: boolean,
  scope: CodeScope = {},
): AnyActorLogic {
  const logic = codeOf(machine, 'actors', src, scope);
  const fits = (code: unknown): boolean => hasIdentity(code) && isMachine(code as AnyActorLogic) === isOfMachine;
  if (fits(logic)) return logic as AnyActorLogic;
  const reason = logic
    ? `the pending ${nameOf('actors', src)} is no longer a ${isOfMachine ? 'machine' : 'promise'}`
    : lackOf(machine, src, 'no longer has the actor');
  const options = optionsFor(machine, 'actors', src, fits);
  const question = questionOf('actors', src);
  return chosen(scope.answers ?? noAnswers, { reason, question, options }) as AnyActorLogic;
}

function codeOf(machine: AnyStateMachine, kind: Kind, src: Source, scope: ValueScope): unknown {
  if (isHole(src)) return restore(src, scope);
  if (typeof src !== 'string' && typeof asRecord(src).list !== 'string')
    throw mismatch('the code of a pending task was not recorded');
  const found = typeof src === 'string' ? src : findInline(machine, src as InlineSource);
  return typeof found === 'string' ? machine.implementations[kind][found] : found;
}

function lackOf(machine: AnyStateMachine, src: Source, lacks: string): string {
  if (typeof src === 'string') return `the machine ${machine.id} ${lacks} ${src}`;
  const { state, index, list } = src as InlineSource;
  return `the state "${state}" no longer has the inline function that was number ${index + 1} of its "${list}", or it cannot be told from others`;
}

function nameOf(kind: Kind, src: Source): string {
  const noun = kind === 'actions' ? 'action' : 'actor';
  if (typeof src === 'string') return `${noun} ${src}`;
  const { state, index, list } = src as InlineSource;
  return `${noun} number ${index + 1} of ${list} in ${state || 'the machine'}`;
}

/** Tasks that different builds have started may have had the same place. One answer need not fit both, so a tag tells them apart. */
function questionOf(kind: Kind, src: Source): string {
  const question = `the pending ${nameOf(kind, src)}`;
  if (typeof src === 'string') return question;
  const { hash, length, among } = src as InlineSource;
  return `${question} (${hashOf(`${[hash, length, among?.tokens, among?.branches]}`).toString(36)})`;
}

/** The most likely ones come first. */
function optionsFor(
  machine: AnyStateMachine,
  kind: Kind,
  src: Source,
  fits: (code: unknown) => boolean,
): (readonly [string, unknown])[] {
  const inlines = inlinesOf(machine).all.filter(({ source }) => isActor(source) === (kind === 'actors'));
  const near = inlines.filter(({ source }) => source.state === asRecord(src).state);
  const optionOf = ({ source, code }: (typeof inlines)[number]) => [source, code] as const;
  const named = Object.entries(machine.implementations[kind]);
  const far = inlines.filter(({ source }) => source.state !== asRecord(src).state);
  return [...near.map(optionOf), ...named, ...far.map(optionOf)]
    .filter(([, code]) => fits(code))
    .map(([source, code]) => [`run the ${nameOf(kind, source)}`, code]);
}
