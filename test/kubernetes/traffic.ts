/**
 * Clients that keep using the log while a scenario disturbs it. Each has the client library's default retries and deadlines.
 *
 *   writers   append numbered messages: singly, in batches, and over one long-lived WebSocket
 *   reader    checks that a linearizable read includes the newest acknowledged message
 *   follower  collects every message as it is committed
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert';
import { connect, type Log, type Message } from '../../client/node.ts';
import { runClient } from '../../command/shared/closedLoop.ts';
import { pause } from '../support/waiting.ts';
import { waitFor } from './kubernetes.ts';
import { messageOf } from './shell.ts';

const pauseMs = 100;

export type Entry = readonly [id: number, text: string];
const entryOf = ({ id, text }: Message<string>): Entry => [id, text];

/** Reads all messages that have been committed so far from the node at `url`. */
export async function readAll(url: string, auth: string): Promise<readonly Entry[]> {
  const log = connect(url, { auth });
  const entries: Entry[] = [];
  try {
    for await (const message of log.read({ linearizable: true })) entries.push(entryOf(message));
  } finally {
    await log.close();
  }
  return entries;
}

export class Traffic {
  /** How many messages each writer has handed to the library. */
  readonly #sent = { single: 0, batch: 0, socket: 0 };
  /** The text of each message whose id was returned to its writer. */
  readonly #acknowledged = new Map<number, string>();
  readonly #followed: Entry[] = [];
  readonly #failures: string[] = [];
  readonly #clients: Log<string>[] = [];
  readonly #loops: Promise<void>[] = [];
  #newestId = 0;
  #isStopping = false;
  #slowestMs = 0;
  #notices = 0;

  start(url: string, auth: string): void {
    const client = (name: string, work: (log: Log<string>) => Promise<void>): Promise<void> => {
      const log = connect(url, { auth, notice: () => this.#notices++ });
      this.#clients.push(log);
      return work(log).catch((error) => void this.#failures.push(`${name}: ${messageOf(error)}`));
    };
    const repeat = (name: string, call: (log: Log<string>) => Promise<void>): Promise<void> =>
      client(name, (log) =>
        runClient({
          call: async () => {
            const startedAt = performance.now();
            await call(log);
            this.#slowestMs = Math.max(this.#slowestMs, performance.now() - startedAt);
          },
          isDone: () => this.#isStopping,
          pauseMs: () => pauseMs,
        }),
      );
    this.#loops.push(
      repeat('append', (log) => this.#append(log)),
      repeat('appendBatch', (log) => this.#appendBatch(log)),
      repeat('read', (log) => this.#read(log)),
      client('appendFrom', async (log) => void (await log.appendFrom(this.#source(), { session: 'socket' }))),
    );
    void client('follow', async (log) => {
      for await (const message of log.follow()) this.#followed.push(entryOf(message));
    });
  }

  #next(writer: 'single' | 'batch' | 'socket'): string {
    return `${writer} ${++this.#sent[writer]}`;
  }

  #record(id: number, text: string): void {
    ok(!this.#acknowledged.has(id), `id ${id} was acknowledged twice`);
    this.#acknowledged.set(id, text);
    this.#newestId = Math.max(this.#newestId, id);
  }

  async #append(log: Log<string>): Promise<void> {
    const text = this.#next('single');
    this.#record((await log.append(text)).id, text);
  }

  async #appendBatch(log: Log<string>): Promise<void> {
    const texts = [1, 2, 3].map(() => this.#next('batch'));
    for (const [index, { id }] of (await log.appendBatch(texts)).entries()) this.#record(id, texts[index]!);
  }

  async *#source(): AsyncGenerator<string> {
    for (; !this.#isStopping; await pause(pauseMs)) yield this.#next('socket');
  }

  async #read(log: Log<string>): Promise<void> {
    const id = this.#newestId;
    if (id === 0) return;
    const found: Entry[] = [];
    for await (const message of log.read({ after: id - 1, limit: 1, linearizable: true })) found.push(entryOf(message));
    deepStrictEqual(found, [[id, this.#acknowledged.get(id)]]);
  }

  #assertNoFailure(): void {
    ok(this.#failures.length === 0, `A call of the client library failed.\n${this.#failures.join('\n')}`);
  }

  /** Waits until the follower has seen each writer's next message. Returns a summary of the time since the last call. */
  async flows(): Promise<string> {
    const awaited = Object.entries(this.#sent).map(([writer, count]) => `${writer} ${count + 1}`);
    await waitFor('every writer to make progress', () => {
      this.#assertNoFailure();
      return awaited.every((text) => this.#followed.findLast(([, followed]) => followed === text) !== undefined);
    });
    const calls = `the slowest call took ${this.#slowestMs.toFixed(0)} ms, with ${this.#notices} notices from the library`;
    this.#slowestMs = 0;
    this.#notices = 0;
    return `${this.#followed.length} messages so far; ${calls}`;
  }

  /** Lets the calls in flight finish. Returns the log as the follower saw it, after checking it against what was written. */
  async finish(): Promise<readonly Entry[]> {
    this.#isStopping = true;
    await Promise.all(this.#loops);
    const total = Object.values(this.#sent).reduce((sum, count) => sum + count);
    await waitFor(`the follower to see ${total} messages`, () => {
      this.#assertNoFailure();
      return this.#followed.length >= total;
    });
    await this.close();
    this.#assertNoFailure();
    for (const [writer, count] of Object.entries(this.#sent)) {
      const found = this.#followed.map(([, text]) => text).filter((text) => text.startsWith(`${writer} `));
      deepStrictEqual(
        found,
        Array.from({ length: count }, (_, index) => `${writer} ${index + 1}`),
      );
    }
    const texts = new Map(this.#followed);
    for (const [id, text] of this.#acknowledged) strictEqual(texts.get(id), text, `message ${id} is not "${text}"`);
    return this.#followed;
  }

  /** Ends all clients without any check. */
  async close(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#clients.splice(0).map((log) => log.close({ timeoutMs: 1 })));
  }
}
