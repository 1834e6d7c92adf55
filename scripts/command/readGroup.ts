/**
 * `distributed-log read --group NAME`: a worker whose work is to print.
 *
 * - A message is acknowledged only after standard output has taken all of it.
 * - The lease is renewed for as long as the reader is slow.
 * - After Ctrl-C or a failed write, the rest of the lease is given back. That does not count as a failure.
 */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { deadLettersOf } from '../../actors/protocol/groups/rows.ts';
import { LogError } from '../../client/node.ts';
import { type ErrorCode, errors } from '../../http/answer/errors.ts';
import type { Arguments } from '../arguments.ts';
import { called } from './called.ts';
import type { CommandContext } from './clientCommand.ts';
import { ExitError } from './exitError.ts';
import { checkGroupName, GroupCalls, type Lease } from './groupCalls.ts';
import { storedLine } from './storedLines.ts';
import { hasCode, StreamCalls, withUpgradeHint } from './streamCalls.ts';
import { counted } from './streamsFile.ts';

const leaseMessages = 100;

export function planGroupRead(name: string, given: Arguments): (context: CommandContext) => Promise<void> {
  checkGroupName(name, '--group', given);
  for (const option of ['stream', 'after', 'last']) given.exclude('group', option);
  const limit = given.integer('limit') ?? Number.POSITIVE_INFINITY;
  return (context) =>
    withUpgradeHint(new GroupReader(name, given.has('follow'), context).read(limit)).catch((error: unknown) => {
      if (!hasCode(error, 'GROUP_NOT_FOUND')) throw error;
      throw new ExitError(
        'failed',
        `There is no group ${name}. To create it: ${called} group ${name} --streams STREAMS`,
      );
    });
}

class GroupReader {
  readonly #name: string;
  readonly #follows: boolean;
  readonly #context: CommandContext;
  readonly #calls: StreamCalls;

  constructor(name: string, follows: boolean, context: CommandContext) {
    this.#name = name;
    this.#follows = follows;
    this.#context = context;
    this.#calls = new StreamCalls(context);
  }

  async read(limit: number): Promise<void> {
    const group = new GroupCalls(this.#calls, this.#name);
    const worker = `read@${hostname()}:${process.pid}`;
    const before = await this.#outlastingOutages(() => group.get());
    for (let count = 0; count < limit; ) {
      const lease = await this.#outlastingOutages(() =>
        group.claim(worker, Math.min(leaseMessages, limit - count), this.#follows),
      );
      if (lease === null && !this.#follows) return this.#sayWhatIsLeft(before.dead, group);
      if (lease === null) continue;
      const printed = await this.#print(lease, before.lease_ms);
      await this.#acknowledge(lease, printed);
      this.#context.signal.throwIfAborted();
      count += printed;
    }
  }

  /** Returns how many messages were written. It stops early after Ctrl-C, a failed write, or the loss of the lease. */
  async #print({ receipt, messages }: Lease, leaseMs: number): Promise<number> {
    const { out, progress, signal } = this.#context;
    const done = new AbortController();
    let isHeld = true;
    const renewing = this.#renew(receipt, leaseMs, done.signal).finally(() => (isHeld = false));
    const interrupted = new Promise<false>((resolve) =>
      signal.addEventListener('abort', () => resolve(false), { signal: done.signal }),
    );
    progress.clear();
    let printed = 0;
    for (const message of messages) {
      if (signal.aborted || !isHeld) break;
      if (!(await Promise.race([out.sayNow(storedLine(message, this.#context)), interrupted]))) break;
      printed++;
    }
    done.abort();
    await renewing;
    return printed;
  }

  /** Renews the lease until `signal` aborts or a node refuses. The acknowledgement then gets the same refusal, and reports it. */
  async #renew(receipt: string, leaseMs: number, signal: AbortSignal): Promise<void> {
    const group = new GroupCalls(this.#calls.until(signal), this.#name);
    for (;;) {
      try {
        await pause(leaseMs / 3, undefined, { signal });
        await group.renew(receipt);
      } catch (error) {
        if (signal.aborted || !isOutage(error)) return;
      }
    }
  }

  /** This goes on after Ctrl-C, or the messages would be printed again. */
  async #acknowledge(lease: Lease, printed: number): Promise<void> {
    const group = new GroupCalls(this.#calls.until(new AbortController().signal), this.#name);
    const { receipt } = lease.messages[printed - 1] ?? lease;
    const key = randomUUID();
    try {
      await this.#outlastingOutages(() => group.ack(receipt, key));
    } catch (error) {
      if (!(error instanceof LogError) || error.code === 'GROUP_NOT_FOUND') throw error;
      const isLost = error.code === 'LEASE_LOST';
      const words = `${isLost ? 'The lease has ended.' : error.message}\n${counted(printed, 'printed message')} may be delivered again.`;
      if (!isLost || !this.#follows) throw new ExitError('partly', words);
      this.#context.warn(`${words}\n`);
    }
  }

  /** With --follow, repeats the call for as long as the cluster is unavailable. */
  async #outlastingOutages<T>(call: () => Promise<T>): Promise<T> {
    const { progress, signal } = this.#context;
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!this.#follows || signal.aborted || !isOutage(error)) throw error;
        progress.tell(() => `still trying: ${error.message.split('\n')[0]}`);
      }
    }
  }

  async #sayWhatIsLeft(deadBefore: number, group: GroupCalls): Promise<void> {
    const { leased, backing_off, dead } = await group.get();
    if (leased + backing_off > 0)
      this.#context.warn(`More messages wait for a lease or a back-off to end. See: ${called} groups ${this.#name}\n`);
    if (dead > deadBefore)
      this.#context.warn(
        `Messages that failed too often or were trimmed have been skipped. See: ${called} read --stream ${deadLettersOf(this.#name)}\n`,
      );
  }
}

const isOutage = (error: unknown): error is LogError =>
  error instanceof LogError && (error.code === 'UNREACHABLE' || errors[error.code as ErrorCode]?.status >= 500);
