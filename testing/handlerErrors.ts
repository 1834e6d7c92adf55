/** Shows the errors of handlers. A worker catches them to retry the message, so without this a failed assertion would go unseen. */

import { inspect } from 'node:util';
import { type GroupWork, InstanceFailed, isValidResult, RetryLater, reasonOf } from '../client/host.ts';
import { asRecord, errorCode } from '../protocol/unknown.ts';
import type { HandlerError, TestLogOptions } from './types.ts';

/** A handler that always fails is retried for as long as the test advances the clock. */
const maxErrors = 1_000;

/** It bypasses `console`, because many projects fail a test that calls `console.error`, or silence it. */
export const warn = (text: string): void => void process.stderr.write(`distributed-log/testing: ${text}\n`);

export class HandlerErrors {
  readonly list: HandlerError[] = [];
  /** While the client closes, the handlers' own calls fail with CLOSED, which is not their fault. */
  isClosing = false;
  readonly #mode: NonNullable<TestLogOptions['onHandlerError']>;
  readonly #printed = new Set<string>();
  /** The first error since the last rejection. */
  #unthrown: HandlerError | undefined;

  constructor(mode: TestLogOptions['onHandlerError'] = 'print') {
    if (!['print', 'reject', 'ignore'].includes(mode))
      throw new TypeError(`onHandlerError must be 'print', 'reject' or 'ignore', not ${inspect(mode)}`);
    this.#mode = mode;
  }

  /** Wraps a handler, so that its errors are added. The worker sees the same results and errors as without the wrapper. */
  watching({ group, handle }: GroupWork): GroupWork['handle'] {
    return async (message, lease) => {
      const { stream, signal } = message;
      const add = (error: unknown): void => this.add({ group, stream, error });
      const addTimeout = (): void => {
        if (errorCode(signal.reason) === 'TIMEOUT') add(signal.reason);
      };
      signal.addEventListener('abort', addTimeout);
      try {
        const results = await handle(message, lease);
        if (!isValidResult(results))
          add(new TypeError(`a handler must return a list of appends, or nothing, not ${inspect(results)}`));
        return results;
      } catch (error) {
        // A handler that gives up because its signal tells it to has done nothing wrong.
        const hasGivenUp = signal.aborted && (error === signal.reason || asRecord(error).name === 'AbortError');
        if (!hasGivenUp) add(error);
        throw error;
      } finally {
        signal.removeEventListener('abort', addTimeout);
      }
    };
  }

  /** Takes what a worker would print to stderr, besides the errors of its handlers. */
  readonly printWarning = (text: string): void => {
    if (this.#mode !== 'ignore' && !this.isClosing) process.stderr.write(`${text}\n`);
  };

  add(entry: HandlerError): void {
    const { code } = asRecord(entry.error);
    if (
      entry.error instanceof RetryLater ||
      entry.error instanceof InstanceFailed ||
      (this.isClosing && code === 'CLOSED')
    )
      return;
    if (this.list.length < maxErrors) this.list.push(entry);
    if (this.#mode !== 'ignore') this.#printOnce(entry);
    if (this.#mode === 'reject') this.#unthrown ??= entry;
  }

  /** Throws the handler's own error, so that the test runner can show the difference and the line of a failed assertion. */
  throwIfRejecting(): void {
    const entry = this.#unthrown;
    this.#unthrown = undefined;
    if (entry) throw entry.error;
  }

  #printOnce({ group, stream, error }: HandlerError): void {
    const key = `${group} ${reasonOf(error)}`;
    if (this.#printed.has(key) || this.#printed.size === maxErrors) return;
    this.#printed.add(key);
    const advice =
      this.#mode === 'print'
        ? "\nPass onHandlerError: 'reject' to testLog() to fail the test, or 'ignore' if the error is expected."
        : '';
    warn(`a handler of the group "${group}" failed on the stream "${stream}":\n${inspect(error)}${advice}`);
  }
}
