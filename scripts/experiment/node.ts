/**
 * An HTTP client for one node. Its URL may be the local end of a tunnel.
 *
 * Calls never throw. Without a response they return `undefined`, and a write has one of three outcomes.
 */
import { Agent } from 'node:http';
import { Agent as SecureAgent } from 'node:https';
import { type HttpCall, httpCall } from './httpCall.ts';
import type { Outcome } from './results.ts';

export interface Answer {
  readonly status: number;
  readonly headers: NodeJS.Dict<string | string[]>;
  readonly text: string;
}

export interface Health {
  readonly id: number;
  readonly healthy: boolean;
  readonly leader: number | null;
}
export interface Written {
  readonly outcome: Outcome;
  readonly id?: number;
  readonly lamport?: number;
  readonly seen?: number;
  readonly code?: string;
}
export interface Message {
  readonly id: number;
  readonly content: string;
  readonly lamport: number;
  readonly node: number;
  readonly seen: number;
}
export interface WriteOptions {
  readonly timeoutMs?: number;
  readonly key?: string;
  /** The session's Lamport token: the newest `Lamport-Time` that the client has seen. */
  readonly lamportTime?: number;
}

export const jsonIn = (text: string): Readonly<Record<string, unknown>> => {
  try {
    const said: unknown = JSON.parse(text);
    return typeof said === 'object' && said !== null ? (said as Record<string, unknown>) : {};
  } catch {
    return {};
  }
};

export class LogNode {
  readonly id: number;
  readonly url: string;
  readonly #token: string | undefined;
  readonly #agent: Agent;

  constructor(id: number, url: string, token?: string) {
    this.id = id;
    this.url = url;
    this.#token = token;
    this.#agent = new (new URL(url).protocol === 'https:' ? SecureAgent : Agent)({ keepAlive: true });
  }

  close(): void {
    this.#agent.destroy();
  }

  /** The header that authenticates this client. */
  get authorization(): Readonly<Record<string, string>> {
    return this.#token === undefined ? {} : { Authorization: `Bearer ${this.#token}` };
  }

  /** Returns a client for the same node with connections of its own. */
  clone(): LogNode {
    return new LogNode(this.id, this.url, this.#token);
  }

  ask(path: string, call: HttpCall = {}): Promise<Answer | undefined> {
    const headers = { ...this.authorization, ...call.headers };
    return httpCall(this.url, path, { withinMs: 20_000, agent: this.#agent, ...call, headers }).then(
      ({ status, headers, body }) => ({ status, headers, text: body.toString('utf8') }),
      () => undefined,
    );
  }

  async health(withinMs = 1_000): Promise<Health | undefined> {
    const answer = await this.ask('/health', { withinMs });
    return answer && healthIn(answer);
  }

  /** The node's Prometheus metrics, keyed by name and labels. */
  async metrics(): Promise<ReadonlyMap<string, number> | undefined> {
    const answer = await this.ask('/metrics', { headers: { Accept: 'text/plain' }, withinMs: 5_000 });
    return answer?.status === 200 ? metricsIn(answer.text) : undefined;
  }

  async write(message: string, options: WriteOptions = {}): Promise<Written> {
    const { timeoutMs = 10_000, key, lamportTime } = options;
    const answer = await this.ask(`/?timeout=${timeoutMs}`, {
      body: JSON.stringify({ message }),
      headers: {
        ...(key !== undefined && { 'Idempotency-Key': key }),
        ...(lamportTime !== undefined && { 'Lamport-Time': `${lamportTime}` }),
      },
      withinMs: timeoutMs + 5_000,
    });
    return writtenIn(answer);
  }

  /** Reads the messages after an id, including all acknowledged ones. Returns undefined if the read fails. */
  async messages(after: number): Promise<readonly Message[] | undefined> {
    const answer = await this.ask(`/messages?consistency=linearizable&after=${after}`, {
      headers: { Accept: 'application/x-ndjson' },
      withinMs: 60_000,
    });
    if (answer?.status !== 200) return undefined;
    return answer.text
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => {
        const said = jsonIn(line);
        return {
          id: Number(said.id),
          content: String(said.content),
          lamport: Number(said.lamport_timestamp),
          node: Number(said.node_id),
          seen: Number(said.seen),
        };
      });
  }

  /** Injects or heals a fault. Returns undefined on success, or else the reason. A node that is killed does not answer. */
  async chaos(what: 'kill' | 'revive' | 'cut' | 'heal', order: object | undefined): Promise<string | undefined> {
    const path = what === 'kill' ? '/kill' : `/chaos/${what}`;
    const body = order === undefined ? {} : { body: JSON.stringify(order) };
    const answer = await this.clone().ask(path, { method: 'POST', withinMs: 7_000, ...body });
    if (answer === undefined) return what === 'kill' ? undefined : 'it did not answer';
    if (answer.status === 200) return undefined;
    const { error, detail } = jsonIn(answer.text);
    return answer.status === 404 ? 'chaos is off' : `${String(error)}: ${String(detail ?? answer.status)}`;
  }
}

/** Parses a response from /health. Pure. */
export function healthIn({ text }: Answer): Health | undefined {
  const { node_id, leader_id, status } = jsonIn(text);
  if (typeof node_id !== 'number') return undefined;
  return { id: node_id, healthy: status === 'healthy', leader: typeof leader_id === 'number' ? leader_id : null };
}

/** Parses the response to a write. The outcome is unknown if there is no response, or if it does not state one. Pure. */
export function writtenIn(answer: Answer | undefined): Written {
  if (answer === undefined) return { outcome: 'unknown', code: 'NO_ANSWER' };
  const said = jsonIn(answer.text);
  if (answer.status === 200 && typeof said.id === 'number') {
    return {
      outcome: 'acknowledged',
      id: said.id,
      lamport: Number(said.lamport_timestamp),
      seen: Number(said.seen),
    };
  }
  const code = typeof said.code === 'string' ? said.code : `HTTP_${answer.status}`;
  return { outcome: said.outcome === 'not_done' ? 'refused' : 'unknown', code };
}

export function metricsIn(text: string): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  for (const line of text.split('\n')) {
    const space = line.lastIndexOf(' ');
    if (space > 0 && !line.startsWith('#')) found.set(line.slice(0, space), Number(line.slice(space + 1)));
  }
  return found;
}
