/** What a workflow stores of the errors and responses of real HTTP clients. */
import { once } from 'node:events';
import { Agent, createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import axios, { type AxiosError, type AxiosHeaders, type AxiosRequestConfig } from 'axios';
import got, { type Response as GotResponse, type HTTPError } from 'got';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, fromPromise, setup } from 'xstate';
import { Holes, holeOf } from '../../../client/workflows/holes.ts';
import { messageOf } from '../../../client/workflows/messages.ts';
import { restore, store, storeExactly } from '../../../client/workflows/values.ts';
import { workflows } from '../../../client/xstate.ts';
import { asRecord, errorCode } from '../../../protocol/unknown.ts';
import { untilTrue } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { clientTests } from '../world.ts';
import { arrived, exactly } from './storedValues.ts';

const Http = suite('workflows: HTTP values');

const secret = 'hunter2';
const headers = { authorization: `Bearer ${secret}`, cookie: `id=${secret}`, 'x-api-key': secret, 'x-own': secret };
/** The secret as text, and as the base64 of bytes or of the header for basic authentication, at each alignment. */
const secrets = /hunter2|aHVudGVy|h1bnRlcj|odW50ZXIy/;
const declined = { reason: 'declined' };
const withheld = /does not store "[\w-]+" of a .*, which may hold credentials/;

interface Api {
  /** The path is a status, or `reset`, `garbage` or `hang`. The query has the secret. */
  url(path: string | number, user?: string): string;
  readonly port: number;
  /** It has an unrelated request in progress. */
  readonly agent: Agent;
}

async function withApi(use: (api: Api) => Promise<void>): Promise<void> {
  const server = createServer(({ url = '', socket }, response) => {
    const path = new URL(url, 'http://127.0.0.1').pathname.slice(1);
    if (path === 'reset') socket.destroy();
    else if (path === 'garbage') socket.end(`HTTP/1.1 200 OK\r\nset-cookie: ${secret}\r\nno header\r\n\r\n`);
    else if (path !== 'hang') {
      const own = { 'set-cookie': `id=${secret}`, 'x-auth-token': secret, location: `/next?signature=${secret}` };
      response.writeHead(Number(path), { 'content-type': 'application/json', 'retry-after': '7', ...own });
      response.end(JSON.stringify(declined));
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const url: Api['url'] = (path, user = '') => `http://${user}127.0.0.1:${port}/${path}?token=${secret}`;
  const agent = new Agent({ keepAlive: true });
  get(url('hang'), { agent, headers }).on('error', () => {});
  await once(server, 'request');
  await use({ url, port, agent }).finally(() => {
    agent.destroy();
    server.close().closeAllConnections();
  });
}
const test = (name: string, run: (api: Api) => Promise<void>): void => Http(name, () => withApi(run));

const outcomeOf = <Outcome>(promise: Promise<unknown>): Promise<Outcome> =>
  (promise as Promise<Outcome>).catch((error) => error);

/** What arrives of the value. No secret of it may be stored, wherever it is. */
function safely<T>(value: T): T {
  const message = value instanceof Error ? `failed: ${value.message}` : 'failed';
  const wrapped = [
    new Error(message, { cause: value }),
    new AggregateError([value], message),
    new Map([[1, { value }]]),
  ];
  for (const output of [value, ...wrapped]) {
    assert.not.match(JSON.stringify(messageOf({ type: 'x', output })), secrets);
    arrived(output);
  }
  assert.not.match(
    JSON.stringify([storeExactly({ value }, { holes: new Holes() }, 'context'), holeOf(value)]),
    secrets,
  );
  assert.ok(JSON.stringify(store(value)).length < 6_000);
  return arrived(value);
}

function assertHeaders(copy: Record<string, unknown>): void {
  assert.equal([copy['retry-after'], copy['content-type']], ['7', 'application/json']);
  for (const name of ['set-cookie', 'x-auth-token', 'location']) assert.throws(() => copy[name], withheld);
}

const post = ({ url, agent }: Api, path: string | number, config: AxiosRequestConfig = {}) =>
  axios.post(
    url(path),
    { card: secret },
    { headers, params: { key: secret }, httpAgent: agent, proxy: false, ...config },
  );

for (const adapter of ['http', 'fetch'] as const) {
  test(`an error of axios keeps its status and body, with the adapter ${adapter}`, async (api) => {
    const thrown = await outcomeOf<AxiosError>(
      post(api, 402, { adapter, auth: { username: 'ada', password: secret } }),
    );
    const error = safely(thrown);
    assert.equal([error.code, error.response!.status, error.response!.data], ['ERR_BAD_REQUEST', 402, declined]);
    assert.ok(axios.isAxiosError(error));
    assertHeaders(error.response!.headers);
    assert.throws(() => error.config!.headers, withheld);
    assert.throws(() => error.request.method, withheld);
    assert.not.match(JSON.stringify(store(thrown.toJSON())), secrets);
  });

  test(`a response of axios keeps its status and body, with the adapter ${adapter}`, async (api) => {
    const response = safely({ ...(await post(api, 200, { adapter })), order: 7 });
    assert.equal([response.status, response.data, response.order], [200, declined, 7]);
    assert.is((response.headers as AxiosHeaders).get('Retry-After'), '7');
    assertHeaders(response.headers);
    assert.throws(() => response.config.url, withheld);
    assert.is(safely(await post(api, 200, { adapter, responseType: 'stream' })).status, 200);
  });

  test(`an error of axios without a response still has a request, with the adapter ${adapter}`, async (api) => {
    for (const path of ['reset', 'hang']) {
      const error = safely(await outcomeOf<AxiosError>(post(api, path, { adapter, timeout: path === 'hang' ? 1 : 0 })));
      assert.equal([error.response, Boolean(error.request), typeof error.code], [undefined, true, 'string']);
    }
  });
}

test('an error of axios has neither the password of a proxy nor the bytes of a broken response', async (api) => {
  const proxy = { protocol: 'http', host: '127.0.0.1', port: api.port, auth: { username: 'ada', password: secret } };
  assert.is(safely(await outcomeOf<AxiosError>(post(api, 402, { proxy }))).response!.status, 402);
  assert.match(safely(await outcomeOf<AxiosError>(post(api, 'garbage'))).code!, /^HPE_/);
});

test('the errors and responses of got keep their status and body', async ({ url, agent }) => {
  const options = { headers, json: { card: secret }, agent: { http: agent }, retry: { limit: 0 } };
  const call = <Outcome = HTTPError>(path: string | number) =>
    outcomeOf<Outcome>(got.post(url(path, `ada:${secret}@`), { ...options, responseType: 'json' }));
  const error = safely(await call(402));
  assert.equal([error.name, error.code], ['HTTPError', 'ERR_NON_2XX_3XX_RESPONSE']);
  assert.equal([error.response.statusCode, error.response.body], [402, declined]);
  assertHeaders(error.response.headers);
  assert.throws(() => error.options.headers, withheld);

  const response = safely(await call<GotResponse>(200));
  assert.equal([response.statusCode, response.ok, response.body], [200, true, declined]);
  for (const key of ['url', 'requestUrl', 'rawHeaders', 'socket'])
    assert.throws(() => asRecord(response)[key], withheld);
  assert.is(safely(await call('reset')).code, 'ECONNRESET');
});

test('a response of fetch keeps its status and headers, and its unread body throws', async ({ url }) => {
  const response = safely(await fetch(url(402), { headers }));
  assert.equal([response.status, response.ok, response.statusText], [402, false, 'Payment Required']);
  assert.equal([response.headers.get('Retry-After'), response.headers.get('etag')], ['7', null]);
  assert.throws(() => response.headers.get('Set-Cookie'), withheld);
  assert.throws(() => response.json(), withheld);
  assert.throws(() => response.body!.getReader(), withheld);
  assert.throws(() => response.url, withheld);
});

test('the requests, headers and errors of fetch have no credentials', async ({ url }) => {
  const request = safely(new Request(url(200), { method: 'POST', headers, body: secret }));
  assert.throws(() => request.headers, withheld);
  const { 'x-own': _, ...known } = headers;
  assert.is(safely(new Headers({ ...known, accept: 'text/plain' })).get('accept'), 'text/plain');

  const error = safely(await outcomeOf<Error>(fetch(url('reset'), { headers })));
  assert.equal([error instanceof TypeError, errorCode(error.cause)], [true, 'UND_ERR_SOCKET']);
  for (const bad of [url(200, `ada:${secret}@`), `/orders?token=${secret}`, url('garbage')])
    assert.instance(safely(await outcomeOf(fetch(bad))), TypeError);
});

test("Node's requests, sockets and agents are never walked into", async ({ url, agent }) => {
  const request = get(url(200), { agent, headers });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  assert.is(safely(response).statusCode, 200);
  assertHeaders(safely(response).headers);
  assert.throws(() => safely(request).path, withheld);
  assert.throws(() => safely(response.socket).remoteAddress, withheld);
  assert.throws(() => safely(agent).sockets, withheld);
});

/** What arrives of the headers of a response of `fetch`. */
const headersOf = (all: Record<string, string>): Headers => arrived(new Response(null, { headers: all })).headers;

Http('figures and links to other pages arrive, whatever their headers are called', () => {
  const harmless = {
    'x-ratelimit-remaining-tokens': '149984',
    'x-ratelimit-reset-tokens': '6m0.5s',
    'anthropic-ratelimit-tokens-reset': '2030-01-31T14:05:00Z',
    'x-token-expires-in': '3600',
    'x-key-version': '2',
    link: '<https://a.test/items?page=2&per_page=100>; rel="next",<https://a.test/items?page%5Bafter%5D=Y3Vy%3D>;rel="last"',
    location: '/items?cursor=abc',
  };
  const copy = headersOf(harmless);
  for (const [name, text] of Object.entries(harmless)) assert.is(copy.get(name), text);
});

Http('a credential is withheld even if it is a number, or stands beside the number of a page', () => {
  for (const [name, text] of [
    ['x-auth-token', '482913'],
    ['x-session-id', '8273648236'],
    ['x-account-key', '4829'],
    ['x-tokens', '48291348291348291348'],
    ['x-ratelimit-token', secret],
    ['link', `</items?page=2>; rel="next", </items?page=9&access_token=${secret}>; rel="last"`],
    ['link', `<https://ada:${secret}@a.test/items?page=2>`],
    ['location', `/items?page=2#access_token=${secret}`],
    ['location', `/items?page=2;key=${secret}`],
    ['location', `/items?page=2&${secret}`],
    ['location', `/items?after=%2Fnext%3Fkey%3D${secret}`],
  ] as const)
    assert.throws(() => headersOf({ [name]: text }).get(name), withheld, `${name}: ${text}`);
});

Http('data of the application that only looks like HTTP arrives unchanged', () => {
  const data = { status: 200, headers: { 'set-cookie': 'a' }, config: { url: '/?a=1' }, request: { id: 1 } };
  assert.equal(arrived(data), data);
  const fields = { request: { id: 1 }, url: 'https://example.com/pay?order=7' };
  const error = arrived(Object.assign(new Error(`pay at ${fields.url}`), fields));
  assert.equal([error.message, error.url, error.request], [`pay at ${fields.url}`, fields.url, fields.request]);
});

Http('an error that 0.10.0 has stored stays as it is in a context', () => {
  const fields = { name: 'AxiosError', message: 'no', config: { headers } };
  const stored = { $: 'Error', class: 'Error', entries: Object.entries(fields) };
  assert.equal(exactly(restore(stored)), stored);
});

test('neither a malformed header nor the URL in a FetchError is stored', async ({ url }) => {
  const malformed = await failureOf(fetch(url(200), { headers: { authorization: `Bearer ${secret}\nx` } }));
  const shaped = Object.assign(new Error(`request to ${url(500)} failed`), { name: 'FetchError', request: url(500) });
  assert.not.match(JSON.stringify(store([malformed, shaped])), secrets);
});

clientTests(Http)('no token reaches the log of a workflow that keeps errors and responses', ({ log }) =>
  withApi(async (api) => {
    const keep = assign({ kept: ({ context, event }) => [...context.kept, event.output ?? event.error] });
    const machine = setup({
      types: { context: {} as { kept: unknown[] } },
      actors: {
        axios: fromPromise(({ input }: { input: number }) => post(api, input)),
        got: fromPromise(async () => got(api.url(500), { headers, retry: { limit: 0 } })),
      },
    }).createMachine({
      context: { kept: [] },
      initial: 'reserving',
      states: {
        reserving: { invoke: { src: 'axios', input: 200, onDone: { target: 'charging', actions: keep as never } } },
        charging: {
          invoke: {
            src: 'axios',
            input: 402,
            onError: {
              guard: ({ event }) => (event.error as AxiosError).response!.status === 402,
              target: 'reporting',
              actions: keep as never,
            },
          },
        },
        reporting: { invoke: { src: 'got' } },
      },
    });
    const orders = workflows(log, 'orders', machine, { version: 'v1' });
    orders.work();
    await orders.start('7', undefined);
    const { code, cause } = await failureOf(orders.result('7'));
    assert.equal([code, (cause as HTTPError).response.statusCode], ['WORKFLOW_FAILED', 500]);

    await untilTrue('the dead letter', async () => (await log.listGroups()).some(({ dead }) => dead === 1));
    const streams = await log.listStreams();
    const text = JSON.stringify(await Promise.all(streams.map(({ stream }) => all(log.stream(stream).read()))));
    assert.match(text, 'declined');
    assert.not.match(text, secrets);
  }),
);

Http.run();
