/**
 * The library's one check of its nodes: their log must have the format that it was written for. No release that is too
 * old for the library knows that format, so it stands for the release too.
 *
 * Nodes name their format when they respond to an append, a claim, or the PUT of a group or a queue. So the check needs no request,
 * and a worker fails before its first claim. Only a success counts: a node that is still raising its log names the old format
 * when it refuses a call, but it commits nothing before the raise.
 */
import { LogError, type Outcome } from '../common/errors.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Attempts } from './attempts.ts';
import type { ReplyHeaders } from './request.ts';

const requiredFormat = 10;
/** The write that finds an old format has been committed. For this long, further calls fail without being sent. */
const refuseMs = 5_000;

export const tooOld = (outcome?: Outcome): LogError =>
  new LogError('FORMAT_TOO_OLD', 'the nodes or their log format are too old for this library', {
    outcome,
    hint: 'Update all nodes, and run "distributed-log upgrade" first.',
  });

/** Whether a node has refused a call because it lacks the route. */
export const lacksRoute = ({ code }: LogError): boolean => code === 'NOT_FOUND' || code === 'METHOD_NOT_ALLOWED';

/** Whether a node of 0.13.0 has refused an append because of its `job`. It has no code for that, and lists the fields that it knows. */
export const lacksJobField = ({ message }: LogError): boolean => message.endsWith('take, handled');

export class FormatCheck {
  readonly #runtime: Runtime;
  #refusesUntil = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Call it before a call is sent. It throws if a node has just named an old format. */
  refuseIfFailed(tries: Attempts): void {
    if (this.#refusesUntil > 0 && this.#runtime.monotonicNow() < this.#refusesUntil) throw tries.refused(tooOld());
  }

  /** Throws if a successful response names an old format, or names none although it `isRequired`. */
  check(headers: ReplyHeaders, isRequired = false): void {
    const format = headers.get('log-format');
    if (format ? Number(format) >= requiredFormat : !isRequired) return;
    this.#refusesUntil = this.#runtime.monotonicNow() + refuseMs;
    throw tooOld('done');
  }
}
