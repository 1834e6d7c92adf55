/** The stream of one instance, without a node, and the worker that follows it. Messages pass through JSON. */
import type { AnyStateMachine } from 'xstate';
import { foldWith } from '../../../../client/workflows/fold.ts';
import { type Fold, History } from '../../../../client/workflows/history.ts';
import type { Instance } from '../../../../client/workflows/instance.ts';
import type { Message } from '../../../../client/workflows/messages.ts';
import { isAnchor } from '../../../../client/workflows/records.ts';
import { asOldRecord } from './oldRecords.ts';

export class Stream {
  readonly #entries: { readonly offset: string; readonly time: Date; readonly text: string }[] = [];
  #history!: History;
  #instance: Instance | undefined;
  /** Called just before the library takes a message for the first time. */
  #onNewMessage: (() => void) | undefined;

  /** A new worker takes over. It reads from the last message at which a reader may begin, which is never a record of 0.10.0. */
  handTo(machine: AnyStateMachine): void {
    const fold = foldWith(() => machine);
    const watched: Fold = (instance, timed) => {
      if (timed.offset === undefined) this.#onNewMessage?.();
      return fold(instance, timed);
    };
    this.#history = new History(Object.assign(watched, fold));
    const first = this.#entries.findLastIndex(({ text }) => {
      const message: Message = JSON.parse(text);
      return isAnchor(message) && message.$step?.after !== undefined;
    });
    this.#read(Math.max(first, 0));
  }

  /** Replaces all records so far by those that 0.10.0 would have stored. Call `handTo` next. */
  makeRecordsOld(): void {
    const history = new History(this.#history.fold);
    for (const [i, { text, ...entry }] of this.#entries.entries()) {
      const message: Message = JSON.parse(text);
      history.add({ ...entry, value: message });
      const $step = message.$step && asOldRecord(message.$step, history.recorded as Instance);
      this.#entries[i] = { ...entry, text: JSON.stringify({ ...message, $step }) };
    }
  }

  get instance(): Instance {
    this.#instance ??= this.#history.current as Instance;
    return this.#instance;
  }

  /** The last record, which needs no machine. */
  get recorded(): Instance {
    return this.#history.recorded as Instance;
  }

  after(message: Message, time: number): Instance {
    return this.#history.after([message], time) as Instance;
  }

  /** Appends a message with the record of its step. If that throws, nothing is appended. */
  append(message: Message, time: number, onNewMessage?: () => void): void {
    this.#onNewMessage = onNewMessage;
    this.appendPlain(this.#history.withRecord([message], this.after(message, time), undefined), time);
  }

  appendPlain(messages: readonly Message[], time: number): void {
    const entries = this.#entries;
    const { length } = entries;
    for (const each of messages)
      entries.push({ offset: `${1e6 + entries.length}`, time: new Date(time), text: JSON.stringify(each) });
    this.#read(length);
  }

  #read(first: number): void {
    this.#instance = undefined;
    for (const { text, ...entry } of this.#entries.slice(first))
      this.#history.add({ ...entry, value: JSON.parse(text) });
  }
}
