/**
 * Tells a quiet log from a node that has stopped delivering.
 *
 * A node that is paused, or cut off from the majority, keeps its connections open and sends nothing. So while a reader hears
 * nothing, it asks for /health, which nodes of every release answer. It moves only when there is a better place to read: a healthy
 * node that has newer messages, or any healthy node if its own is not. Otherwise it stays, and reports an unhealthy node once.
 */
import type { Lines } from './lines.ts';
import type { Health, Nodes } from './nodes.ts';

/** A reader checks its node after this much silence. */
const checkEveryMs = 2_000;
/** A healthy node can still fall behind, for example when its disk is full, so every fifth check asks the others too. */
const askAllEvery = 5;
/** A message that /health has just shown may still be on its way. */
const graceMs = 500;
/** Two of a tail's heartbeats, and a little more. After that the connection counts as dead. */
const maxSilenceMs = 35_000;

/** The reader should give up its connection and go on at `betterUrl`. */
export class Stalled extends Error {
  readonly betterUrl: string;

  constructor(reason: string, betterUrl: string) {
    super(`${reason}; reading on at ${betterUrl}`);
    this.betterUrl = betterUrl;
  }
}

export class Watchdog {
  readonly #nodes: Nodes;
  #checks = 0;
  /** Each move in a row doubles the patience, so that readers do not keep hopping between overloaded nodes. */
  #moves = 0;
  #reportedUrl: string | undefined;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  noteProgress(): void {
    this.#moves = 0;
  }

  /** Resolves when `lines.next()` is ready. A node whose Lamport time is above `lamport` has messages that should have come. */
  async wait(lines: Lines, lamport: number, timeoutMs = maxSilenceMs): Promise<void> {
    const limitMs = Math.min(timeoutMs, maxSilenceMs);
    const until = Date.now() + limitMs;
    while (!(await lines.isReadyWithin(Math.min(checkEveryMs * 2 ** this.#moves, until - Date.now())))) {
      if (Date.now() >= until) throw new Error(`the node sent nothing for ${limitMs} ms`);
      const stalled = await Promise.race([this.#check(lines, lamport), lines.ready]);
      if (!(stalled instanceof Stalled) || (await lines.isReadyWithin(graceMs))) continue;
      this.#moves++;
      throw stalled;
    }
  }

  async #check(lines: Lines, lamport: number): Promise<Stalled | undefined> {
    const nodes = this.#nodes;
    const own = await nodes.health(lines.url);
    const problem = problemOf(own);
    const urls = problem !== undefined || ++this.#checks % askAllEvery === 0 ? nodes.urls : [own.url];
    const asked = urls.map(async (url) => {
      const other = url === own.url ? own : await nodes.health(url);
      if (other.status === 200 && (problem !== undefined || other.lamport > lamport)) return url;
      throw other;
    });
    const betterUrl = await Promise.any(asked).catch(() => undefined);
    if (betterUrl !== undefined) return new Stalled(problem ?? 'new messages do not arrive from here', betterUrl);
    if (problem === undefined) {
      this.#moves = 0;
      this.#reportedUrl = undefined;
    } else if (this.#reportedUrl !== own.url && !lines.isStopped) {
      this.#reportedUrl = own.url;
      nodes.failed(own.url, new Error(`${problem}; waiting here, because no other address is healthy`));
    }
    return undefined;
  }
}

/** Any other status, such as the 404 of a proxy that hides /health, says nothing about the node. */
function problemOf({ status }: Health): string | undefined {
  if (status === 0) return 'the node does not answer';
  return status >= 500 ? 'the node is unhealthy and may be cut off from the majority' : undefined;
}
