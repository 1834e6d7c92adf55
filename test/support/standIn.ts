/** HTTP servers on loopback that stand in for cloud services, and promises for the calls of an object store. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import * as assert from 'uvu/assert';
import type { ObjectStore, StoreCallback, StoreOutcome } from '../../actors/ports.ts';
import type { Environment } from '../../storage/archive/backend.ts';
import { type OpenStore, openStore, parseArchiveUrl } from '../../storage/archive/open.ts';

export interface Received extends Pick<IncomingMessage, 'method' | 'headers' | 'socket'> {
  readonly url: URL;
  readonly body: Buffer;
}
export type Respond = (request: Received, response: ServerResponse) => unknown;

export interface StandIn {
  readonly server: Server;
  /** `127.0.0.1:port`. */
  readonly host: string;
  readonly url: string;
  readonly received: Received[];
  respond: Respond;
}

const closers: (() => unknown)[] = [];
/** Closes all servers and stores that this module has opened. */
export function closeAll(): void {
  for (const close of closers.splice(0)) close();
}

export async function standIn(respond: Respond, server: Server = createServer()): Promise<StandIn> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const self: StandIn = { server, host, url: `http://${host}`, received: [], respond };
  server.on('request', async (request: IncomingMessage, response: ServerResponse) => {
    const { method, headers, socket } = request;
    const body = await buffer(request).catch(() => undefined);
    if (body === undefined) return;
    const received = { method, headers, socket, url: new URL(request.url ?? '', self.url), body };
    self.received.push(received);
    self.respond(received, response);
  });
  closers.push(() => server.close().closeAllConnections());
  return self;
}

let requestId = 0;
/** Like real errors, this one has a request id, and echoes what it was sent. */
export const refusing =
  (status: number, code: string, headers: Readonly<Record<string, string>> = {}, more = ''): Respond =>
  (request, response) => {
    const details = `<Message>${JSON.stringify(request.headers)} ${request.body.subarray(0, 500)}</Message>`;
    const error = `<Error><Code>${code}</Code>${details}${more}<RequestId>${++requestId}</RequestId></Error>`;
    response.writeHead(status, headers).end(`<?xml version='1.0' encoding='UTF-8'?>${error}`);
  };

/** Opens a store with only these variables. It refuses a setup in which the store would use a cloud's own address. */
export function localStore(
  url: string,
  env: Environment = {},
  silenceMs = 60_000,
  warn = (_: string): void => {},
): OpenStore {
  const location = parseArchiveUrl(url);
  if ('fault' in location) throw new Error(location.fault);
  const address = { file: '127.0.0.1:', s3: env.AWS_ENDPOINT_URL, gs: env.STORAGE_EMULATOR_HOST }[location.scheme];
  assert.match(address ?? '', '127.0.0.1:', 'tests must stay on loopback');
  const store = openStore(location, env, { silenceMs, warn });
  closers.push(() => store.close());
  return store;
}

/** The store's calls as promises. `settle` advances virtual time, if the store uses it. */
export function promised(store: ObjectStore, settle = (): void => {}) {
  const ask = <T>(begin: (done: StoreCallback<T>) => void): Promise<StoreOutcome<T>> =>
    new Promise((resolve) => {
      let state: 'calling' | 'waiting' | 'answered' = 'calling';
      begin((outcome) => {
        assert.is(state, 'waiting', 'a port calls back once, and only after the call has returned');
        state = 'answered';
        resolve(outcome);
      });
      state = 'waiting';
      settle();
    });
  const bytesOf = (part: string | Uint8Array): Uint8Array => (typeof part === 'string' ? Buffer.from(part) : part);
  return {
    create: (name: string, parts: readonly (string | Uint8Array)[] = ['x']) =>
      ask<void>((done) => store.create(name, parts.map(bytesOf), done)),
    get: (name: string, offset = 0, length = 1000) => ask<Buffer>((done) => store.get(name, offset, length, done)),
    list: (prefix = '', after = '') =>
      ask<{ readonly names: readonly string[]; readonly isLast: boolean }>((done) => store.list(prefix, after, done)),
    remove: (name: string) => ask<void>((done) => store.remove(name, done)),
  };
}
export type Calls = ReturnType<typeof promised>;

export function got<T>(outcome: StoreOutcome<T>): T {
  if (!outcome.ok) throw new Error(outcome.error.message);
  return outcome.value;
}
export const kindOf = (outcome: StoreOutcome<unknown>): string => (outcome.ok ? 'ok' : outcome.error.kind);

/** The message of a call that must fail. Every secret in these tests contains the word "secret". */
export function failureOf(outcome: StoreOutcome<unknown>): string {
  if (outcome.ok) throw new Error('the call succeeded');
  const { kind, message } = outcome.error;
  assert.is(kind, 'failed', message);
  assert.not.match(message, /secret|Signature=/, message);
  return message;
}

/** The one message with which all four calls fail. */
export async function failureOfAll(store: Calls): Promise<string> {
  const outcomes = [
    await store.get('a/b'),
    await store.list('a/'),
    await store.remove('a/b'),
    await store.create('a/b'),
  ];
  const messages = [...new Set(outcomes.map(failureOf))];
  assert.is(messages.length, 1, messages.join('\n'));
  return messages[0] as string;
}
