/** One of the two nodes of the differential test: a single real node in memory, and the ways to send it a request. */
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WebSocket } from 'ws';
import { freePort } from '../../../tools/harness/ports.ts';
import { everyFolder, NodeProcess } from '../../../tools/harness/realNode.ts';
import { nodeScript } from '../../../tools/harness/releases.ts';
import { until } from '../../support/waiting.ts';
import { get, post, type Request, requestText } from './request.ts';
import { nodeId } from './samples.ts';
import { secretOf, tokenFileText } from './tokens.ts';
import { allowedOrigin } from './variations.ts';

/** Which calls need a token. */
export type TokenFor = 'nothing' | 'writes' | 'all';

export interface Answer {
  /** 0 if the connection ended without a response. */
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string;
}

/** Both wall clocks stand still at this time, so the times in responses can be compared, and no timer fires by chance. */
const wallClockMs = Date.parse('2030-01-31T14:05:00Z');

const patienceMs = 120_000;

const noAnswer = (why: string): Answer => ({ status: 0, headers: {}, body: why });

export class ComparedNode {
  /** The values of `{{name}}`. */
  readonly values = new Map<string, string>();
  readonly #port: number;
  readonly #process: NodeProcess;
  readonly #hasTokens: boolean;
  readonly #agent = new Agent({ keepAlive: true });
  #socket: WebSocket | undefined;

  private constructor(port: number, process: NodeProcess, hasTokens: boolean) {
    this.#port = port;
    this.#process = process;
    this.#hasTokens = hasTokens;
  }

  /** Starts a kept release, or the current build. */
  static async start(release: string | undefined, tokenFor: TokenFor): Promise<ComparedNode> {
    const folder = mkdtempSync(join(tmpdir(), 'differential-'));
    everyFolder.add(folder);
    const tokenFile = join(folder, 'tokens');
    writeFileSync(tokenFile, tokenFileText, { mode: 0o600 });
    const hasTokens = tokenFor !== 'nothing';
    const port = await freePort();
    const env = {
      NODE_OPTIONS: `--import=data:text/javascript,Date.now=()=>${wallClockMs}`,
      NODE_ID: `${nodeId}`,
      PORT: `${port}`,
      PEERS: `${nodeId}@127.0.0.1:${await freePort()}`,
      DATA_DIR: join(folder, 'data'),
      LOG_DIR: folder,
      LOG_LEVEL: 'error',
      MEMORY: '1',
      CHAOS: '1',
      LONG_POLL_MS: '100',
      ALLOWED_ORIGINS: allowedOrigin,
      ...(hasTokens && { API_TOKEN: secretOf('owner'), API_TOKEN_FOR: tokenFor, TOKENS_FILE: tokenFile }),
      // The last release served proxied callers without this setting, and does not know it.
      ...(!hasTokens && release === undefined && { API_TOKEN_FOR: tokenFor }),
    };
    const node = new ComparedNode(port, new NodeProcess(env, [], nodeScript(release)), hasTokens);
    await until(
      'the node to agree on its log format',
      async () => {
        const { status, body } = await node.send(get('/cluster'));
        return status === 200 && /"agreed":(\d+),"known":\1\b/.test(body) ? true : undefined;
      },
      patienceMs,
    );
    if (hasTokens) await node.#signIn();
    return node;
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  async stop(): Promise<void> {
    this.#socket?.terminate();
    this.#agent.destroy();
    await this.#process.kill('SIGKILL');
  }

  async send(request: Request): Promise<Answer> {
    if (!this.#process.running) throw new Error(`a node has ended: ${this.#process.stderr}`);
    if (request.after) await this.send(request.after);
    const answer = await this.#answerTo(request);
    const { 'log-id': logId, 'lamport-time': time } = answer.headers;
    if (logId) this.values.set('logId', `${logId}`);
    if (time) this.values.set('time', `${time}`);
    // Later cases need a session too.
    if (request.token === 'cookie' && requestText(request).includes('/session/end')) await this.#signIn();
    return answer;
  }

  #answerTo(request: Request): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`a node has not answered ${requestText(request)}`)), patienceMs);
      const answer = request.frames ? this.#talk(request) : request.socket ? this.#call(request) : this.#http(request);
      answer.then(resolve, reject).finally(() => clearTimeout(timer));
    });
  }

  async #signIn(): Promise<void> {
    const { headers } = await this.send({ ...post('/session'), token: 'worker' });
    this.values.set('cookie', `${headers['set-cookie']}`.replace(/;.*/, ''));
  }

  #filled(text: string): string {
    return text.replace(/\{\{(\w+)\}\}/g, (whole, name) => this.values.get(name) ?? whole);
  }

  #headersOf({ headers = {}, token = this.#hasTokens ? 'owner' : 'none' }: Request): Record<string, string | string[]> {
    const filled = JSON.parse(this.#filled(JSON.stringify(headers)));
    if (token === 'cookie') return { Cookie: this.#filled('{{cookie}}'), ...filled };
    return token === 'none' ? filled : { Authorization: `Bearer ${secretOf(token)}`, ...filled };
  }

  #bodyOf({ body = '', encode }: Request): Buffer {
    return encode ? encode(this.#filled(body)) : Buffer.from(this.#filled(body));
  }

  #http(request: Request): Promise<Answer> {
    const body = this.#bodyOf(request);
    const headers = this.#headersOf(request);
    if (body.length > 0 && !headers['Transfer-Encoding']) headers['Content-Length'] = `${body.length}`;
    const target = { host: '127.0.0.1', port: this.#port, path: this.#filled(request.url) };
    return new Promise((resolve) => {
      httpRequest({ ...target, method: request.method, headers, agent: this.#agent })
        .on('response', (response) => resolve(answerIn(response, request.until)))
        .on('error', ({ message }) => resolve(noAnswer(message)))
        .end(body);
    });
  }

  async #call(request: Request): Promise<Answer> {
    if (this.#socket?.readyState !== WebSocket.OPEN) {
      this.#socket = new WebSocket(`ws://127.0.0.1:${this.#port}/v1/socket`);
      await once(this.#socket, 'open');
    }
    const { method, url: path } = request;
    const head = JSON.stringify({ id: 1, method, path, headers: this.#headersOf(request), ...request.socket });
    const frame = Buffer.concat([Buffer.from(`${this.#filled(head)}\n`), this.#bodyOf(request)]);
    const record = await replyTo(this.#socket, frame);
    const headEnd = record.indexOf('\n');
    if (headEnd < 0) return noAnswer(record);
    const { id, status, headers } = JSON.parse(record.slice(0, headEnd));
    if (id === null) this.#socket.terminate();
    return { status, headers, body: record.slice(headEnd + 1) };
  }

  #talk(request: Request): Promise<Answer> {
    const url = `ws://127.0.0.1:${this.#port}${this.#filled(request.url)}`;
    const socket = new WebSocket(url, { headers: this.#headersOf(request) });
    return new Promise<Answer>((resolve) => {
      socket.on('error', ({ message }) => resolve(noAnswer(message)));
      socket.on('unexpected-response', (_, response) => resolve(answerIn(response)));
      socket.on('open', async () => {
        const replies: string[] = [];
        for (const frame of request.frames ?? []) replies.push(await replyTo(socket, frame));
        resolve({ status: 101, headers: {}, body: replies.join('\n') });
      });
    }).finally(() => socket.terminate());
  }
}

function replyTo(socket: WebSocket, frame: string | Buffer): Promise<string> {
  return new Promise((resolve) => {
    const onClose = (code: number): void => resolve(`closed with ${code}`);
    socket.once('close', onClose).once('message', (data) => {
      socket.off('close', onClose);
      resolve(data.toString());
    });
    socket.send(frame);
  });
}

function answerIn(response: IncomingMessage, end = /^/): Promise<Answer> {
  const { statusCode: status = 0, headers } = response;
  const isEndless = headers['content-type']?.startsWith('text/event-stream') && !headers['content-length'];
  return new Promise((resolve) => {
    let body = '';
    const stopAtEnd = (): void => {
      const match = isEndless && end.exec(body);
      if (!match) return;
      resolve({ status, headers, body: body.slice(0, match.index + match[0].length) });
      response.destroy();
    };
    response.setEncoding('utf8').on('data', (text) => {
      body += text;
      stopAtEnd();
    });
    response.on('error', ({ message }) => resolve(noAnswer(message)));
    response.on('end', () => resolve({ status, headers, body }));
    stopAtEnd();
  });
}
