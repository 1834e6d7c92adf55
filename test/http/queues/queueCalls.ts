/** The calls to one queue. Every response is checked against the OpenAPI document. */
import * as assert from 'uvu/assert';
import { receiptText } from '../../../api/receipts.ts';
import { openApiOf } from '../../../http/docs/openapi/document.ts';
import { type OpenApi, OpenApiValidator } from '../../support/describedApi.ts';
import type { HttpAnswer } from '../../support/httpCall.ts';
import { callAt, type Listening } from '../../support/nodeCalls.ts';

export type Json = Record<string, unknown>;
type Body = object | string;

const api = new OpenApiValidator(openApiOf({ chaos: false, base: 'http://127.0.0.1' }) as unknown as OpenApi);

export function bodyOf(answer: HttpAnswer): Json {
  assert.ok(answer.status < 300, `${answer.body}`);
  return answer.status === 204 ? {} : answer.json;
}

/** A valid receipt, which no claim has given out. */
export const anyReceipt = receiptText({ stream: 1, lease: 2, offset: 3, count: 1 });

export class QueueCalls {
  readonly #node: Listening;
  readonly #name: string;
  readonly #headers: Record<string, string>;

  constructor(node: Listening, name: string, headers: Record<string, string> = {}) {
    this.#node = node;
    this.#name = name;
    this.#headers = headers;
  }

  async call(method: string, path: string, body?: Body, collection = 'queues'): Promise<HttpAnswer> {
    const sent = body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) };
    const answer = await callAt(this.#node, `/v1/${collection}/${this.#name}${path}`, {
      method,
      headers: this.#headers,
      ...sent,
    });
    const template = `/v1/${collection}/{name}${path.split('?')[0]}`;
    assert.equal(
      api.faultsOf({ method, template, status: answer.status, headers: answer.headers, body: `${answer.body}` }),
      [],
    );
    return answer;
  }
  withKey(key: string): QueueCalls {
    return new QueueCalls(this.#node, this.#name, { ...this.#headers, 'Idempotency-Key': key });
  }

  // These calls must succeed.
  async put(settings: Body = {}): Promise<Json> {
    return bodyOf(await this.call('PUT', '', settings));
  }
  async post(path: string, body: Body = {}): Promise<Json> {
    return bodyOf(await this.call('POST', path, body));
  }
  async get(path: string): Promise<Json> {
    return bodyOf(await this.call('GET', path));
  }
  add(id: string, options: object = {}): Promise<Json> {
    return this.post('/jobs', { id, value: id, ...options });
  }
  status(id: unknown): Promise<Json> {
    return this.get(`/job?id=${encodeURIComponent(`${id}`)}`);
  }
  claim(): Promise<Json> {
    return this.post('/claim', { worker: 'w' });
  }
  /** Claims the next job, ends it in this way, and returns its id. */
  async run(ending: '/complete' | '/fail', fields: object = {}): Promise<unknown> {
    const { id, receipt } = await this.claim();
    await this.post(ending, { receipt, ...fields });
    return id;
  }
  kill(): Promise<unknown> {
    return this.run('/fail', { error: 'no', permanent: true });
  }
  /** The counts that are not 0. */
  async counts(): Promise<Json> {
    return Object.fromEntries(Object.entries((await this.get('')).counts as Json).filter(([, count]) => count !== 0));
  }
  async pages(filter: string): Promise<Json[][]> {
    const pages: Json[][] = [];
    for (let cursor: unknown = ''; cursor !== null;) {
      const page = await this.get(`/jobs?${filter}${cursor && `&cursor=${cursor}`}`);
      pages.push(page.jobs as Json[]);
      cursor = page.cursor;
    }
    return pages;
  }
  async ids(filter = ''): Promise<unknown[]> {
    return (await this.pages(filter)).flat().map(({ id }) => id);
  }
  /** Takes all steps of an action, and returns the number of jobs that it has changed. */
  async act(action: '/retry' | '/cancel', filter: object): Promise<number> {
    const { count, cursor } = await this.post(action, filter);
    return Number(count) + (cursor === null ? 0 : await this.act(action, { ...filter, cursor }));
  }

  /** Adds waiting jobs quickly, as the library does, and returns their ids. */
  async fill(count: number): Promise<string[]> {
    const ids = Array.from({ length: count }, (_, i) => `${i}`.padStart(6, '0'));
    for (let i = 0; i < count; i += 100) {
      const appends = ids
        .slice(i, i + 100)
        .map((id) => ({ stream: `jobs/${this.#name}/${id}`, keep: true, values: [{ value: id }] }));
      bodyOf(await callAt(this.#node, '/v1/append', { body: JSON.stringify({ appends }) }));
    }
    return ids;
  }
  /** Adds one job in each state, with the state as its id. */
  async addOneOfEach(options: object = {}): Promise<void> {
    await this.add('done', options);
    await this.run('/complete', { result: 7 });
    await this.add('dead', options);
    await this.kill();
    await this.add('retrying', options);
    await this.run('/fail', { error: 'later', retry_after_ms: 3_600_000 });
    await this.add('running', options);
    await this.claim();
    await this.add('cancelled', options);
    await this.post('/job/cancel', { id: 'cancelled' });
    await this.add('delayed', { ...options, after_ms: 7_200_000 });
    await this.add('waiting', options);
  }
}
