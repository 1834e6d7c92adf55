/**
 * The HTTP client for buckets and token services. It keeps connections alive, bounds the time and size of each response, and never
 * follows a redirect, which would send credentials to another host.
 */
import { type ClientRequest, Agent as HttpAgent, request as http, type IncomingHttpHeaders } from 'node:http';
import { Agent as HttpsAgent, request as https } from 'node:https';
import { bytesIn, closed, StoreFailure } from './backend.ts';

/** Describes a server for error messages. */
export interface Server {
  readonly name: string;
  /** What to do if it cannot be reached. */
  readonly advice: string;
  /** It gives credentials to whichever machine calls it, so no proxy may call it in this one's place. */
  readonly isLocal?: boolean;
}

export interface Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: readonly Uint8Array[];
  /** The rest of a longer body is not read. Default: 64 KiB, which also applies to all errors. */
  readonly maxBytes?: number;
  /** How much of the body to discard if the status is 200, which means that the server ignored the range. */
  readonly rangeOffset?: number;
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A request fails if it falls behind this rate, so that a server cannot keep it open with a trickle. */
const minBytesPerMs = 32;
/** S3 closes a connection that has been idle for about 20 seconds. */
const idleMs = 15_000;
const smallBytes = 64 * 1024;
/** A larger body waits for 100 Continue. A server that refuses it halfway resets the connection, and its response is lost. */
const expectFromBytes = 2 ** 20;
const continueWaitMs = 1000;
const piece = { bytes: 4 * 2 ** 20, parts: 1024 };

/** Regroups the parts, without copying them, into pieces that take a few milliseconds to hash or to send. */
export function* piecesOf(parts: readonly Uint8Array[]): Generator<readonly Uint8Array[]> {
  let [group, room]: [Uint8Array[], number] = [[], piece.bytes];
  for (const part of parts) {
    for (let at = 0; at < part.length;) {
      const slice = part.subarray(at, at + room);
      group.push(slice);
      at += slice.length;
      room -= slice.length;
      if (room > 0 && group.length < piece.parts) continue;
      yield group;
      [group, room] = [[], piece.bytes];
    }
  }
  if (group.length > 0) yield group;
}

/** Calls `moved` whenever the operating system has taken a piece. */
function sendBody(request: ClientRequest, parts: readonly Uint8Array[], moved: (bytes: number) => void): void {
  const pieces = piecesOf(parts);
  const sendNext = (): void => {
    if (request.destroyed) return;
    const { done, value: group } = pieces.next();
    if (done) return void request.end();
    for (const part of group.slice(0, -1)) request.write(part);
    request.write(group.at(-1), (error) => {
      if (error) return;
      moved(bytesIn(group));
      setImmediate(sendNext);
    });
  };
  sendNext();
}

const isReset = (code: string): boolean => code === 'ECONNRESET' || code === 'EPIPE';

/** Uses only the error's code. Its message names an IP address, which may differ each time. */
function troubleOf(code: string, advice: string): string {
  if (code === 'ECONNREFUSED') return `refused the connection: ${advice}`;
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return `has a host name that cannot be resolved: ${advice}`;
  if (isReset(code)) return `closed the connection before it had answered: ${advice}`;
  if (code === 'EPROTO' || /^(?:HPE|ERR_SSL)_/.test(code))
    return 'speaks another protocol: check the port, and whether its URL needs http:// or https://';
  if (/CERT|SIGNATURE|ISSUER/.test(code))
    return `has a certificate that is not trusted (${code}): check the host name, or name its CA in NODE_EXTRA_CA_CERTS`;
  return `cannot be reached (${code}): ${advice}`;
}

/** Node applies this setting only to its global agents. */
function usesProxy({ env, execArgv }: NodeJS.Process): boolean {
  const options = [...(env.NODE_OPTIONS?.split(' ') ?? []), ...execArgv];
  const last = options.findLast((option) => /^--(no-)?use-env-proxy$/.test(option));
  return last ? last === '--use-env-proxy' : env.NODE_USE_ENV_PROXY === '1';
}

const pooling = { keepAlive: true, maxFreeSockets: 8, timeout: idleMs };

export class HttpClient {
  readonly #proxyEnv = usesProxy(process) ? process.env : undefined;
  readonly #plain = new HttpAgent({ ...pooling, proxyEnv: this.#proxyEnv });
  readonly #secure = new HttpsAgent({ ...pooling, proxyEnv: this.#proxyEnv });
  readonly #direct = new HttpAgent(pooling);
  readonly #silenceMs: number;
  #isClosed = false;

  /** A request fails if nothing moves for `silenceMs`. */
  constructor(silenceMs: number) {
    this.#silenceMs = silenceMs;
  }

  /** Resolves for any status. The request must be safe to repeat. */
  async send(server: Server, request: Request): Promise<Answer> {
    const startedAt = performance.now();
    // Each stale connection leaves the pool, so this loop ends on a new connection at the latest.
    for (;;) {
      if (this.#isClosed) throw closed();
      const answer = await this.#attempt(server, request, startedAt);
      if (answer !== 'stale') return answer;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#plain.destroy();
    this.#secure.destroy();
    this.#direct.destroy();
  }

  /** Returns `stale` if the server had closed the idle connection that the request was sent on. */
  #attempt(server: Server, asked: Request, startedAt: number): Promise<Answer | 'stale'> {
    const { method, url, body } = asked;
    const bodyBytes = bytesIn(body ?? []);
    const isLarge = bodyBytes > expectFromBytes;
    const headers = {
      ...asked.headers,
      ...(body && { 'content-length': `${bodyBytes}` }),
      ...(isLarge && { expect: '100-continue' }),
    };
    // After a large upload, socket buffers have to drain and the server has to store it.
    const silenceMs = this.#silenceMs * (1 + bodyBytes / 2 ** 23);

    return new Promise((resolve, reject) => {
      const plain = server.isLocal ? this.#direct : this.#plain;
      const [begin, agent] = url.protocol === 'https:' ? [https, this.#secure] : [http, plain];
      const request = begin(url, { method, headers, agent });
      let [movedAt, movedBytes, hasAnswer, isSending] = [startedAt, 0, false, false];
      let deadline: NodeJS.Timeout | undefined;
      const continueWait = isLarge ? setTimeout(() => upload(), continueWaitMs) : undefined;

      const finish = (outcome: Answer | 'stale' | StoreFailure, isReusable = false): void => {
        clearTimeout(deadline);
        clearTimeout(continueWait);
        if (!isReusable) request.destroy();
        if (outcome instanceof StoreFailure) reject(outcome);
        else resolve(outcome);
      };
      const who = `${server.name} at ${url.origin}${this.#proxyEnv && agent !== this.#direct ? ', or its proxy,' : ''}`;
      const fail = (trouble: string): void => finish(new StoreFailure(`${who} ${trouble}`));
      const onError = ({ code = 'unknown error' }: NodeJS.ErrnoException): void => {
        if (this.#isClosed) finish(closed());
        else if (isReset(code) && request.reusedSocket && !hasAnswer) finish('stale');
        else fail(troubleOf(code, server.advice));
      };
      const moved = (bytes: number): void => {
        movedAt = performance.now();
        movedBytes += bytes;
      };
      const watch = (): void => {
        const leftMs = Math.min(movedAt, startedAt + movedBytes / minBytesPerMs) + silenceMs - performance.now();
        if (leftMs > 0) deadline = setTimeout(watch, leftMs);
        else fail(`did not answer in time: ${server.advice}`);
      };
      const upload = (): void => {
        if (!isSending && !hasAnswer) sendBody(request, body ?? [], moved);
        isSending = true;
      };

      request.on('error', onError).on('continue', upload);
      request.on('response', (response) => {
        hasAnswer = true;
        const { statusCode: status = 0 } = response;
        const from = status === 200 ? (asked.rangeOffset ?? 0) : 0;
        const end = from + (status < 300 ? (asked.maxBytes ?? smallBytes) : smallBytes);
        const kept: Buffer[] = [];
        let at = 0;
        const answer = (): Answer => ({ status, headers: response.headers, body: Buffer.concat(kept) });
        response.on('data', (bytes: Buffer) => {
          moved(bytes.length);
          if (at + bytes.length > from && at < end) kept.push(bytes.subarray(Math.max(0, from - at), end - at));
          at += bytes.length;
          if (at > end) finish(answer());
        });
        response.on('error', onError).on('end', () => finish(answer(), request.writableEnded));
      });
      watch();
      if (!isLarge) upload();
    });
  }
}
