/** Implements `open()`: follows an instance from its last record on. */

import type { AnyEventObject, AnyMachineSnapshot } from 'xstate';
import { asRecord, errorCode } from '../../protocol/unknown.ts';
import { LogError, withOutcome } from '../common/errors.ts';
import { appendOptions, checkOptions } from '../common/options.ts';
import { Attempts } from '../connection/attempts.ts';
import type { InContext } from '../runtime/asyncContext.ts';
import { deadlineOf } from '../runtime/deadline.ts';
import { onAbort, whenAborted } from '../runtime/waiting.ts';
import { Subscribers, throwIfFailed } from '../state/subscribers.ts';
import { readStream } from '../streams/reader.ts';
import type { AppendOptions, Envelope, Replica } from '../types.ts';
import { type Bounds, beforeWriting, notStarted } from './calls.ts';
import type { History } from './history.ts';
import type { Instance } from './instance.ts';
import type { Instances } from './instances.ts';
import { isEvent, type Message } from './messages.ts';
import { diff } from './patches.ts';
import type { Program } from './program.ts';
import { messagesOf } from './reading.ts';
import { type MachineCommand, send } from './sending.ts';
import { snapshotOf } from './snapshots.ts';

export class InstanceReplica implements Replica<AnyMachineSnapshot, AnyEventObject> {
  readonly #instances: Instances;
  readonly #program: Program;
  readonly #stream: string;
  readonly #history: History;
  /** A send may read the events of others, so all events are folded in the async context that has opened the replica (R120). */
  readonly #inContext: InContext;
  /** Aborts when the replica is closed or fails. The reason is the error that later sends reject with. */
  readonly #ended = new AbortController();
  readonly #subscribers: Subscribers<AnyMachineSnapshot>;
  #instance: Instance;
  #state: AnyMachineSnapshot;
  /** Resolves when all sends so far have settled. */
  #queue: Promise<unknown> = Promise.resolve([]);

  constructor(instances: Instances, program: Program, stream: string, history: History) {
    const instance = history.current;
    if (!instance) throw notStarted(stream);
    this.#instances = instances;
    this.#program = program;
    this.#stream = stream;
    this.#history = history;
    this.#inContext = instances.source.runtime.captureContext();
    this.#subscribers = new Subscribers(instances.source.runtime, this.#ended.signal);
    this.#instance = instance;
    this.#state = this.#snapshotOf(instance);
    const unsubscribe = whenAborted(instances.source.closing, () => this.close());
    onAbort(this.#ended.signal, unsubscribe);
    this.#follow().catch((error) => this.#fail(error));
  }

  get state(): AnyMachineSnapshot {
    throwIfFailed(this.#ended.signal);
    return this.#state;
  }
  get offset(): string {
    return this.#history.offset;
  }

  async send(command: MachineCommand, options: AppendOptions = {}): Promise<AnyMachineSnapshot> {
    const bounds = this.#instances.boundsOf(checkOptions('send', options, appendOptions));
    const turn = this.#queue;
    const sending = this.#sendAfter(turn, command, bounds, options.key);
    this.#queue = this.#instances.source.runtime.detached(() => Promise.allSettled([turn, sending]).then(() => []));
    return sending;
  }

  async #sendAfter(
    turn: Promise<unknown>,
    command: MachineCommand,
    bounds: Bounds,
    key: string | undefined,
  ): Promise<AnyMachineSnapshot> {
    const instances = this.#instances;
    const stream = this.#stream;
    const { signal } = bounds();
    const tries = new Attempts('write');
    if (!(await deadlineOf(instances.source, bounds()).wait(turn, signal)))
      throw signal?.aborted ? tries.aborted(signal.reason) : tries.late;
    this.#ended.signal.throwIfAborted();
    // A send has its own history, so that the replica's sees each message, and notifies the subscribers.
    const history = await beforeWriting(instances.read(stream, bounds), key);
    this.#ended.signal.throwIfAborted();
    const state = await send({ instances, program: this.#program, stream, command, bounds, key }, history);
    const messages = await messagesOf(instances.source, stream, { ...bounds(), after: this.offset }).catch((error) => {
      throw withOutcome(error, 'done');
    });
    for (const message of messages) this.#inContext(() => this.#take(message));
    return state;
  }

  subscribe(changed: (state: AnyMachineSnapshot) => void, failed?: (error: Error) => void): () => void {
    return this.#subscribers.add(changed, failed);
  }

  close(): void {
    this.#ended.abort(new LogError('CLOSED', 'the replica was closed', { outcome: 'not_done' }));
  }

  #snapshotOf(instance: Instance): AnyMachineSnapshot {
    const { machineOf, classes } = this.#program;
    return snapshotOf(machineOf(instance.version), instance, classes);
  }

  async #follow(): Promise<void> {
    const source = { ...this.#instances.source, closing: this.#ended.signal };
    for await (const message of readStream<Message>(source, this.#stream, { after: this.offset }, true))
      this.#inContext(() => this.#take(message));
  }

  /** The record of an earlier event notifies the subscribers again only if it differs from what we had computed. */
  #take(message: Envelope<Message>): void {
    if (message.offset <= this.offset || this.#ended.signal.aborted) return;
    try {
      this.#history.add(message);
      const instance = this.#history.current as Instance;
      const viewOf = ({ actors: [root], failure }: Instance): unknown => [root?.state, root?.context, failure?.reason];
      if (!isEvent(asRecord(message.value)) && !diff(viewOf(this.#instance), viewOf(instance))) return;
      this.#instance = instance;
      this.#state = this.#snapshotOf(instance);
      this.#subscribers.notify(() => this.#state);
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(cause: unknown): void {
    if (this.#ended.signal.aborted) return;
    const { message: reason } = asRecord(cause);
    const message = `the replica of ${this.#stream} failed at offset ${this.offset}: ${reason}`;
    this.#ended.abort(
      new LogError(errorCode(cause) || 'REDUCE_FAILED', message, { outcome: 'not_done', stream: this.#stream, cause }),
    );
    this.#instances.source.nodes.notice(message, this.#ended.signal.reason);
  }
}
