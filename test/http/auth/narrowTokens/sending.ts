/** Sends a request in each of the ways that a node accepts, and returns all that the client gets to see. */
import { once } from 'node:events';
import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { WebSocket } from 'ws';

export type Headers = Readonly<Record<string, string>>;

export interface Request {
  readonly method: string;
  readonly url: string;
  readonly headers: Headers;
  readonly body: string | undefined;
}

export interface Answer {
  /** For a joint write, the status of its last part. */
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string;
}

export class Connections {
  readonly #port: number;
  readonly #agent = new Agent({ keepAlive: true });
  #socket: WebSocket | undefined;

  constructor(port: number) {
    this.#port = port;
  }

  close(): void {
    this.#agent.destroy();
    this.#socket?.terminate();
  }

  overHttp({ method, url, headers, body }: Request): Promise<Answer> {
    const target = { host: '127.0.0.1', port: this.#port, path: url, agent: this.#agent };
    return new Promise((resolve, reject) => {
      httpRequest({ ...target, method, headers }, (response) => resolve(answerIn(response)))
        .on('error', reject)
        .end(body);
    });
  }

  /** With `keys`, the request is a joint write, and its body has a line for each. */
  async overSocket({ method, url: path, headers, body = '' }: Request, keys?: readonly string[]): Promise<Answer> {
    if (!this.#socket) {
      this.#socket = new WebSocket(`ws://127.0.0.1:${this.#port}/v1/socket`);
      await once(this.#socket, 'open');
    }
    this.#socket.send(`${JSON.stringify({ id: 1, method, path, headers, keys })}\n${body}`);
    const [head = '', ...lines] = String(await once(this.#socket, 'message')).split('\n');
    const answer: Answer = { ...JSON.parse(head), body: lines.join('\n') };
    return answer.status === 207 ? { ...answer, status: Number.parseInt(lines.at(-1) ?? '', 10) } : answer;
  }

  /** Opens a WebSocket. A body is sent as a frame, and the response then has the reply. */
  asWebSocket({ url, headers, body }: Request): Promise<Answer> {
    const socket = new WebSocket(`ws://127.0.0.1:${this.#port}${url}`, { headers });
    return new Promise<Answer>((resolve, reject) => {
      const opened = (reply: unknown): void => resolve({ status: 101, headers: {}, body: String(reply) });
      socket.on('error', reject);
      socket.on('unexpected-response', (_, response) => resolve(answerIn(response)));
      socket.on('open', () => (body === undefined ? opened('') : socket.once('message', opened).send(body)));
    }).finally(() => socket.terminate());
  }
}

/** A live read never ends, so it is cut off after its first event with data. */
async function answerIn(response: IncomingMessage): Promise<Answer> {
  const { statusCode: status = 0, headers } = response;
  const isLive = headers['content-type']?.startsWith('text/event-stream');
  let body = '';
  for await (const text of response.setEncoding('utf8')) {
    body += text;
    if (isLive && /^data:.*\n\n/ms.test(body)) break;
  }
  return { status, headers, body };
}
