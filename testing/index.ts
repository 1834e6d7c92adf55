/** `distributed-log/testing`: a real node in memory, for the tests of applications. See docs/client.md. */
import { streamSizes } from '../actors/protocol/streams/limits.ts';
import { connect } from '../client/node.ts';
import type { Codec, Log, Options, Session } from '../client/types.ts';
import { TestCluster } from './cluster.ts';
import { TimeTravel } from './timeTravel.ts';

/** An idle consumer would otherwise hold up each test for a second, waiting for the answer to its claim. */
const closeTimeoutMs = 100;

/** A client with a node of its own. `close()` waits only 100 ms by default, and then stops the node, whose data is gone. */
export interface TestLog<T = string> extends Log<T> {
  /** The node's base URL, for other clients. */
  readonly url: string;
  /**
   * Moves the node's clock forward by `ms`. It stops at each timer and at the end of each back-off, and waits there until the consumers
   * of this client and its sessions have nothing left to do. `advance(0)` only waits for them. The clock also runs in real time.
   *
   * If the handlers make no progress for two real seconds, it goes on without them. They keep their leases.
   */
  advance(ms: number): Promise<void>;
}

/** Starts a node in this process, on a free loopback port, and resolves with a client for it. The options are those of `connect()`. */
export function testLog(options?: Options): Promise<TestLog>;
export function testLog<T>(options: Options & { readonly codec: Codec<T> }): Promise<TestLog<T>>;
export async function testLog(options?: Options): Promise<TestLog> {
  // The node must find all expired streams directly after a jump, not in steps.
  const cluster = await TestCluster.start({ nodes: 1, node: { streamSizes: { ...streamSizes, sweepRows: 1e9 } } });
  const { url } = cluster.node(1);
  const time = new TimeTravel(cluster);
  const watched = (session: Session<string>): Session<string> =>
    Object.assign(session, { consume: time.watching(session.consume.bind(session)) });
  try {
    const log = connect(url, options);
    const [session, close] = [log.session.bind(log), log.close.bind(log)];
    return Object.assign(watched(log), {
      url,
      advance: (ms) => time.advance(ms),
      session: (bookmark) => watched(session(bookmark)),
      close: (options) => close({ timeoutMs: closeTimeoutMs, ...options }).finally(() => cluster.close()),
    } satisfies Omit<TestLog, keyof Session<string>>);
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
