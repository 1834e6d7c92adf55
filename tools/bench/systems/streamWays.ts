/** Write paths of the Durable Streams protocol, shared by this log and by the protocol's reference server. */
import { randomBytes } from 'node:crypto';
import { type ClientCodec, textOf, type WritePath } from './systems.ts';
import { httpSpeaker, post, tcpClient } from './wires.ts';

export const json = 'application/json';
export const pathOf = (name: string): string => `/v1/stream/${name}`;
/** The same body that `POST /` gets. */
export const bodyOf = (n: number, bytes: number): string => `{"message":"${textOf(n, bytes)}"}`;

export const roomOf = (index: number): string => `rooms/${index}`;

/** Appends to `at.more.streams` existing streams in turn. Every message holds the number of its stream. */
export const toStreams: WritePath = {
  name: 'streams',
  words: 'HTTP/1.1 with keep-alive: POST /v1/stream/NAME, to many streams in turn',
  isSingle: false,
  peaks: () => [],
  connect: (at, { bytes }, told) => {
    const streams = Number(at.more?.streams ?? 1);
    const encode = (n: number): Buffer => post(pathOf(roomOf(n % streams)), json, bodyOf(n % streams, bytes));
    return tcpClient(at, httpSpeaker(encode), told);
  },
};

export const accountsPrefix = 'accounts/';
export const newAccount = (): string => accountsPrefix + randomBytes(8).toString('hex');

const tailHeader = /\r\nstream-next-offset: *(\S+)/i;

/** Creates a stream, then appends messages 0, 1, 2… to it, each on the condition that the previous one is still the tail. */
function conditionalSpeaker(path: string, bytes: number): ClientCodec {
  const head = (method: string): string => `${method} ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: ${json}\r\n`;
  let tail = '';
  let sent = 0;
  let isCreated = false;
  const { encode, parse } = httpSpeaker(
    () => {
      const body = bodyOf(sent++, bytes);
      return Buffer.from(
        `${head('POST')}Stream-Expected-Offset: ${tail}\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
      );
    },
    (response) => {
      tail = tailHeader.exec(response)?.[1] ?? tail;
    },
  );
  return {
    hello: Buffer.from(`${head('PUT')}Content-Length: 0\r\n\r\n`),
    encode,
    parse(chunk) {
      const result = parse(chunk);
      if (isCreated) return result;
      if (result.refused > 0) throw new Error(`cannot create ${path}: ${result.why}`);
      isCreated = result.done > 0;
      return { ready: isCreated, done: 0, refused: 0 };
    },
  };
}

/** Each connection has its own stream. It needs a window of 1, because a request depends on the previous response. */
export const conditional: WritePath = {
  name: 'conditional',
  words: 'HTTP/1.1 with keep-alive: POST /v1/stream/NAME with Stream-Expected-Offset',
  isSingle: false,
  peaks: () => [],
  connect: (at, { bytes }, told) => tcpClient(at, conditionalSpeaker(pathOf(newAccount()), bytes), told),
};
