/**
 * Clients that write, read and follow the log through the library in `client/` while faults hit the nodes.
 *
 * - The library's results go into the same history as the nodes' responses, so the same checkers verify them. The library does
 *   not reveal which node it used, so the node is recorded as 0.
 * - Each client has two users that share a connection but have their own sessions. One writes and reads, and the other follows
 *   and reads.
 * - At the end, the follower must reach the newest message that its writer knows, and `close` must wait for the last append.
 */
import { connect, type Log } from '../../client/node.ts';
import { runClient } from '../../command/shared/closedLoop.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { SharedClientState } from './clients.ts';
import { LibraryUser } from './libraryUser.ts';

/** How long a follower may take to catch up. This limit only detects hangs. */
const comeWithinMs = 60_000;
/** Library users pause this many times longer than plain clients, because there may be many of them. */
const thinkTimeFactor = 10;

export class LibraryClient {
  readonly #log: Log<string>;
  readonly #crowd: SharedClientState;
  readonly #writer: LibraryUser;
  readonly #follower: LibraryUser;

  /** The first argument gives the client numbers of the two users. */
  constructor([writer, follower]: readonly [number, number], crowd: SharedClientState, random: SeededRandom) {
    const urls = crowd.targets.map(({ port }) => `http://127.0.0.1:${port}`);
    this.#log = connect(random.shuffle(urls), { notice: () => this.#writer.retries++ });
    this.#crowd = crowd;
    this.#writer = new LibraryUser(writer, this.#log, crowd.recorder, random.fork('writer'));
    this.#follower = new LibraryUser(follower, this.#log, crowd.recorder, random.fork('follower'));
  }

  async run(): Promise<void> {
    await Promise.all([
      this.#often((random) => {
        const luck = random.next();
        if (luck < 0.03) return this.#writer.appendFrom();
        if (luck < 0.2) return this.#writer.appendAtOnce(2 + random.int(8));
        return luck < 0.6 ? this.#writer.append() : this.#writer.read();
      }, this.#writer),
      this.#often(async (random) => {
        await this.#follower.follow(random.between(100, 15_000));
        await this.#follower.read();
      }, this.#follower),
    ]);
    const { newestId } = this.#writer;
    await this.#follower.follow(comeWithinMs, newestId);
    if (this.#follower.newestId < newestId)
      this.#crowd.recorder.complain(`follow() reached message ${this.#follower.newestId}, but the log has ${newestId}`);
    const last = this.#writer.append();
    await this.#log.close();
    await last;
  }

  async #often(act: (random: SeededRandom) => Promise<void>, { random }: LibraryUser): Promise<void> {
    await runClient({
      call: () => act(random),
      isDone: () => this.#crowd.stopping,
      pauseMs: () => random.between(0, 2 * thinkTimeFactor * this.#crowd.thinkMs),
    });
  }
}
