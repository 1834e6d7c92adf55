/**
 * A temporary stream which says that a restore has verified all streams of one backup.
 *
 * Once queues are released, the leader writes to their streams, so a repeated restore could not compare those again. It finds the
 * checkpoint instead, and does only the last steps. The stream is finished, so no group gets its message.
 */
import { createHash } from 'node:crypto';
import { lacksStreams, type StreamCalls } from '../shared/streamCalls.ts';
import type { Header, Totals } from './streamsFile.ts';

export class Checkpoint {
  readonly #stream: string;
  readonly #calls: StreamCalls;

  constructor({ log_id, up_to }: Header, calls: StreamCalls) {
    this.#stream = `restore-${createHash('sha256').update(`${log_id} ${up_to}`).digest('hex').slice(0, 16)}`;
    this.#calls = calls;
  }

  /** Resolves with what an earlier run has verified, if it came that far. */
  async read(): Promise<Totals | undefined> {
    const [row] = await this.#calls
      .listPage({ prefix: this.#stream, limit: 1 })
      .catch((error: unknown) => (lacksStreams(error) ? [] : Promise.reject(error)));
    if (row?.stream !== this.#stream) return undefined;
    const [first] = (await this.#calls.read(row, '-1')).messages;
    return first && JSON.parse(`${first.value}`);
  }

  async write(totals: Totals): Promise<void> {
    await this.#calls.appendAll([JSON.stringify({ stream: this.#stream, values: [totals], keep: true, finish: {} })]);
  }

  async remove(): Promise<void> {
    await this.#calls.delete(this.#stream);
  }
}
