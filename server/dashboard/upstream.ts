/** Requests to the client's nodes, with its token. They stay with one node while it is healthy, because a page shows that node's view. */
import type { Grant } from '../../api/rights.ts';
import { type Call, SessionPosition, type StreamSource } from '../../client/raw.ts';
import type { RouteAnswer } from '../../client/wire.ts';
import { asRecord, errorCode } from '../../protocol/unknown.ts';
import { Refusal } from './refusal.ts';

const sessionTimeoutMs = 10_000;

const tokenRefused = (why: string): Refusal =>
  new Refusal(502, 'TOKEN_REFUSED', `${why}. Check the option \`auth\` of the application's client`);

export class Upstream {
  readonly nodes: StreamSource['nodes'];
  /** Aborts when the client is closed. */
  readonly closing: AbortSignal;
  #address: string;

  constructor({ nodes, closing }: StreamSource) {
    this.nodes = nodes;
    this.closing = closing;
    this.#address = nodes.choice.pick();
  }

  /** The current node's URL. That of an embedded node changes when another process takes it over. */
  get url(): string {
    return this.nodes.reach.locate?.(this.#address, true) ?? this.#address;
  }

  /** Only a read moves on to another node after a failure. The page repeats a write itself, if that is safe. */
  async request(call: Call, signal: AbortSignal): Promise<Response> {
    if (this.closing.aborted) throw new Refusal(503, 'CLOSED', 'the application has closed its client of the log');
    let response = await this.#send(call, signal);
    if (response.status === 401 && this.#forgetToken()) {
      await response.body?.cancel();
      response = await this.#send(call, signal);
    }
    if (response.status !== 401) return response;
    await response.body?.cancel();
    throw tokenRefused("the node does not accept the application's token");
  }

  /** Returns the rights of the client. Afterwards, `url` is a node that responds, and `nodes.token` is up to date. */
  async rights(): Promise<readonly Grant[]> {
    const ask = async () => {
      const response = await this.request({ path: '/session' }, AbortSignal.timeout(sessionTimeoutMs));
      return (await response.json()) as RouteAnswer<'GET /session'>;
    };
    let session = await ask();
    if (!session.signed_in && this.#forgetToken()) session = await ask();
    const open = { nothing: ['read', 'write'], writes: ['read'], all: [] } as const;
    const rights = [...open[session.token_for], ...(session.may ?? [])];
    if (rights.some((right) => /^read(?::|$)/.test(right))) return rights;
    throw tokenRefused(
      session.signed_in ? "the application's token may not read" : "the node does not accept the application's token",
    );
  }

  /** Returns whether the next request may get another token. */
  #forgetToken(): boolean {
    if (typeof this.nodes.options.auth !== 'function') return false;
    this.nodes.token = undefined;
    return true;
  }

  async #send(call: Call, signal: AbortSignal): Promise<Response> {
    for (let left = this.nodes.urls; ;) {
      const address = await this.#choose(left);
      this.#address = address;
      try {
        return await this.nodes.request(this.url, call, new SessionPosition(), signal);
      } catch (error) {
        left = left.filter((other) => other !== address);
        if (left.length > 0 && call.body === undefined && !signal.aborted) continue;
        // The error's message may quote the token.
        const code = errorCode(asRecord(error).cause ?? error) || 'no response';
        throw new Refusal(502, 'UNREACHABLE', `the application cannot reach its log (${code})`);
      }
    }
  }

  /** If no node is healthy, any that responds can still show why. */
  async #choose(addresses: readonly string[]): Promise<string> {
    const { choice } = this.nodes;
    const first = addresses.find((address) => address === this.#address) ?? (addresses[0] as string);
    if (addresses.length === 1 || (await choice.health(first)).status === 200) return first;
    const all = await Promise.all(
      [first, ...addresses].map(async (address) => ({ address, ...(await choice.health(address)) })),
    );
    return (all.find(({ status }) => status === 200) ?? all.find(({ status }) => status > 0))?.address ?? first;
  }
}
