/** An instance without a node. Its messages pass through JSON, and each call may use another machine, as after a deploy. */
import type { AnyStateMachine } from 'xstate';
import { Actors } from '../../../client/workflows/actors.ts';
import { foldWith } from '../../../client/workflows/fold.ts';
import { History } from '../../../client/workflows/history.ts';
import { causeOf, type Effect, find, type Instance, inProgress, isTask } from '../../../client/workflows/instance.ts';
import { type Event, type Message, messageOf, outcomeTypeOf, startType } from '../../../client/workflows/messages.ts';
import type { Program } from '../../../client/workflows/program.ts';
import { isAnchor } from '../../../client/workflows/records.ts';
import { runnerOf } from '../../../client/workflows/runner.ts';
import { snapshotOf } from '../../../client/workflows/snapshots.ts';

export class PureInstance {
  machine: AnyStateMachine;
  settings: Omit<Program, 'machineOf'>;
  readonly texts: string[] = [];

  constructor(machine: AnyStateMachine, input?: unknown, settings: Omit<Program, 'machineOf'> = {}) {
    this.machine = machine;
    this.settings = settings;
    this.send({ type: startType, run: 'run*', version: 'v1', input });
  }

  /** The messages that a new reader needs. */
  get tail(): Message[] {
    const from = this.texts.findLastIndex((text) => isAnchor(JSON.parse(text)));
    return this.texts.slice(Math.max(from, 0)).map((text) => JSON.parse(text));
  }
  #history(): History {
    const history = new History(foldWith(() => this.machine, this.settings));
    for (const [i, value] of this.tail.entries()) history.add({ offset: `${1e6 + i}`, value });
    return history;
  }
  get current(): Instance {
    return this.#history().current as Instance;
  }
  get snapshot() {
    return snapshotOf(this.machine, this.current, this.settings.classes);
  }
  get effects(): Effect[] {
    return inProgress(this.current);
  }

  send(event: Event): this {
    const history = this.#history();
    const messages = [messageOf(event)];
    const written = history.withRecord(messages, history.after(messages, 0) as Instance, undefined);
    this.texts.push(...written.map((message) => JSON.stringify(message)));
    return this;
  }

  /** Fires a timer, or runs a task. */
  async end(effect = this.effects[0] as Effect): Promise<this> {
    const { current } = this;
    const cause = causeOf(current, effect);
    if (!isTask(effect)) return this.send({ type: outcomeTypeOf(effect), cause });
    const task = { key: cause, signal: new AbortController().signal, retries: 0 };
    return runnerOf(new Actors(this.machine, current), find(current, effect.id) as never, task)().then(
      (output) => this.send({ type: outcomeTypeOf(effect), cause, output }),
      (error) => this.send({ type: outcomeTypeOf(effect, 'error'), cause, error }),
    );
  }
  async endAll(): Promise<this> {
    while (this.effects.length > 0) await this.end();
    return this;
  }
}
