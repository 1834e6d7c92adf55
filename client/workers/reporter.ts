/**
 * Tells an application's author what goes wrong in a consumer. Reports go to the client's `notice`, or to stderr if there is none.
 *
 * An outage can fail thousands of jobs a second. So stderr gets only the first few reports of each kind, and then a count of the rest.
 *
 * It reports each failure, a message that runs again after a crash, a lost lease, an outage of more than five seconds, an unknown
 * option, and the error that ends the worker. The workers of a queue also name each job that has died of crashing its workers, within
 * about ten seconds.
 */

import { errorCode } from '../../protocol/unknown.ts';
import { LogError } from '../common/errors.ts';
import type { StreamSource } from '../streams/calls.ts';
import { warnUser } from '../streams/warning.ts';
import { visible } from '../values/visible.ts';
import type { WorkPlan } from './plan.ts';
import { originOf, reasonOf, stackOf } from './reasons.ts';

const summaryEveryMs = 10_000;
const maxPrintedOfKind = 3;
const maxKinds = 20;

interface Kind {
  printed: number;
  /** The reports since the last summary that were not printed, and the newest of them. */
  counted: number;
  newest: string;
}

/** For each client, the warnings of nodes that it has passed on, without their figures. */
const relayed = /* @__PURE__ */ new WeakMap<object, Set<string>>();
const maxRelayed = 100;

const hintOf = (error: unknown): string => (error instanceof LogError && error.hint ? `\n${error.hint}` : '');

export class Reporter {
  readonly #source: Pick<StreamSource, 'runtime' | 'nodes'>;
  readonly #plan: WorkPlan;
  readonly #kinds = new Map<string, Kind>();
  #cancelSummary: (() => void) | undefined;
  #isInOutage = false;
  #hasEnded = false;

  constructor(source: Pick<StreamSource, 'runtime' | 'nodes'>, plan: WorkPlan) {
    this.#source = source;
    this.#plan = plan;
  }

  /** This is for what is not worth printing, or is printed in other words. */
  notice(group: string, error: Error): void {
    const plan = this.#plan;
    this.#source.nodes.notice(`${plan.reword ? plan.title : `group ${group}`}: ${error.message}`, error);
  }

  /** The error of one of the worker's own calls, in the words that the application knows. */
  reworded(error: LogError): LogError {
    // The worker set explains a clash of names, because it knows all the groups.
    return (errorCode(error) !== 'GROUP_DIFFERS' && this.#plan.reword?.(error)) || error;
  }

  /** Whether the application listens to `notice`. If not, a notice is not worth building an error or making a call. */
  get hasListener(): boolean {
    return Boolean(this.#source.nodes.options.notice);
  }

  /** `stream` is the one that the text is about. Texts that differ only in their numbers are of one kind. */
  warn(text: string, stream?: string, cause?: unknown): void {
    const whole = stream === undefined ? text : `${stream} ${text}`;
    const { nodes } = this.#source;
    if (!nodes.options.notice) return this.print(text, stream, cause);
    nodes.notice(
      `${this.#plan.title}: ${whole}${cause === undefined ? '' : `: ${reasonOf(cause)}`}`,
      new Error(whole, { cause }),
    );
  }

  /** Passes on a node's warning about the log or a queue. A client does that once for each, however many workers it has. */
  relayWarning(text: string): void {
    const { nodes } = this.#source;
    const known = relayed.get(nodes) ?? new Set();
    const kind = text.replace(/(^| )\d[\d.,]*( \w?B)?/g, '');
    if (known.has(kind) || known.size === maxRelayed) return;
    relayed.set(nodes, known.add(kind));
    warnUser(this.#source, text);
  }

  printFailure(text: string, stream: string, cause: unknown): void {
    if (!this.#plan.isInTestKit) this.print(text, stream, cause);
  }

  /** Like `warn`, for what `notice` receives in another way. */
  print(text: string, stream?: string, cause?: unknown): void {
    if (this.#source.nodes.options.notice) return;
    const whole = stream === undefined ? text : `${stream} ${text}`;
    const kind = this.#kindOf(`${text.replace(/\d+/g, '')} ${cause === undefined ? '' : originOf(cause)}`);
    if (kind.printed < maxPrintedOfKind || this.#hasEnded) {
      kind.printed++;
      if (cause === undefined) this.#write(whole);
      else this.#write(`${whole}:`, `\n${stackOf(cause)}${hintOf(cause)}`);
    } else {
      kind.counted++;
      kind.newest = cause === undefined ? whole : `${whole}: ${reasonOf(cause)}`;
    }
    if (!this.#hasEnded) this.#summariseLater();
  }

  /** Call it while a call keeps failing. It is printed once for each outage. */
  outage(error: LogError): void {
    if (!this.#isInOutage) this.print(`the worker cannot get work, and keeps trying: ${error.message}`);
    this.#isInOutage = true;
  }
  noteResponse(): void {
    if (this.#isInOutage) this.print('the nodes answer again');
    this.#isInOutage = false;
  }

  /** Call it when the consumer has ended, with the error that has ended it. */
  end(error: LogError | undefined): void {
    this.#hasEnded = true;
    this.#cancelSummary?.();
    this.#summarise();
    if (error && !this.#source.nodes.options.notice)
      this.#write(`the worker has stopped: ${error.message}`, hintOf(error));
  }

  /** Beyond the limit, all further kinds count as one. */
  #kindOf(wanted: string): Kind {
    const name = this.#kinds.size < maxKinds || this.#kinds.has(wanted) ? wanted : '';
    const kind = this.#kinds.get(name) ?? { printed: 0, counted: 0, newest: '' };
    this.#kinds.set(name, kind);
    return kind;
  }

  #summariseLater(): void {
    const summarise = (): void => {
      this.#cancelSummary = undefined;
      this.#summarise();
      if (this.#kinds.size > 0) this.#summariseLater();
    };
    const { runtime } = this.#source;
    this.#cancelSummary ??= runtime.detached(() => runtime.setTimer(summaryEveryMs, summarise, true));
  }
  /** A kind is printed in full again once its flood is over. */
  #summarise(): void {
    for (const [name, kind] of this.#kinds) {
      if (kind.counted === 0) this.#kinds.delete(name);
      else this.#write(`${kind.counted} more like this: ${kind.newest}`);
      kind.counted = 0;
    }
  }

  /** Both parts may quote a job's id or value. Only the details keep their line breaks. */
  #write(text: string, details = ''): void {
    const lines = details.split(/\r?\n/).map((line) => visible(line));
    this.#source.runtime.warn(`distributed-log: ${this.#plan.title}: ${visible(text)}${lines.join('\n')}`);
  }
}
