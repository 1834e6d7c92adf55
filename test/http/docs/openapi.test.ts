/** The OpenAPI document is valid and complete, and describes what a node really returns. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type Router from '@koa/router';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { RequestErrorCode } from '../../../actors/facade.ts';
import type { Call } from '../../../api/call.ts';
import { callsOf } from '../../../api/calls.ts';
import { errors } from '../../../api/errors.ts';
import { createApp } from '../../../http/app.ts';
import { openApiOf, templateOf, version } from '../../../http/docs/openapi/document.ts';
import type { Edge } from '../../../http/edge.ts';
import { defaultLimits } from '../../../http/load/limits.ts';
import { type OpenApi, OpenApiValidator } from '../../support/describedApi.ts';
import { requestError } from '../../support/faultyFacade.ts';
import { call, type HttpCall } from '../../support/httpCall.ts';
import { anHttpWorld, type HttpWorld, httpSuite, inWorld } from '../../support/httpWorld.ts';
import { heavy, slow } from '../../support/seeds.ts';

const base = 'http://127.0.0.1:8001';
const documentOf = (chaos: boolean): OpenApi => JSON.parse(JSON.stringify(openApiOf({ chaos, base })));
const textOf = (path: string): string => readFileSync(join(import.meta.dirname, `../../../${path}`), 'utf8');

// --------------------------------------------------------------------------------------------------- the document

const Document = suite('openapi document');

async function validate(document: unknown) {
  const { Validator } = await import('@seriousme/openapi-schema-validator'); // It is slow to load.
  return new Validator().validate(JSON.parse(JSON.stringify(document)));
}

slow(Document)('is valid OpenAPI 3.1, with and without chaos', async () => {
  for (const chaos of [true, false]) {
    const { valid, errors: faults } = await validate(documentOf(chaos));
    assert.ok(valid, JSON.stringify(faults, null, 1));
  }
});

heavy(Document)('fails validation if an error is planted in it', async () => {
  const planted = JSON.parse(JSON.stringify(documentOf(true)));
  delete planted.paths['/leader'].get.responses['200'].description;
  assert.not((await validate(planted)).valid);
});

slow(Document)('has only schemas that are valid JSON Schema 2020-12', () => {
  const document = documentOf(true);
  const api = new OpenApiValidator(document);
  let count = 0;
  const look = (value: unknown, name: string): void => {
    if (typeof value !== 'object' || value === null) return;
    if (/^(schema|x-itemSchema|lineSchema)$/.test(name)) {
      api.faultsOfValue(value as Record<string, unknown>, undefined); // Throws if the schema is invalid.
      count++;
    } else for (const [key, member] of Object.entries(value)) look(member, key);
  };
  look(document, '');
  for (const schema of Object.values(document.components.schemas)) look(schema, 'schema');
  assert.ok(count > 100, `${count} were found`);
  assert.throws(() => api.faultsOfValue({ type: 'nonsense' }, 1));
  assert.throws(() => api.faultsOfValue({ $ref: '#/components/schemas/Nothing' }, 1));
});

Document('has the version of package.json', () => {
  assert.is(version, (JSON.parse(textOf('package.json')) as { version: string }).version);
});

Document('lists every error code, under an operation or among the general responses', () => {
  const text =
    JSON.stringify(documentOf(true).paths) +
    JSON.stringify(
      Object.keys((openApiOf({ chaos: true, base }) as { components: { responses: object } }).components.responses),
    );
  for (const code of Object.keys(errors)) {
    assert.ok(text.includes(`"${code}"`), `no call in api/ names the error ${code}`);
  }
});

Document('has unique operation ids, and declares every path parameter', () => {
  const ids = callsOf(true).map(({ id }) => id);
  assert.equal([...new Set(ids)], ids);
  for (const { id, path, params = {} } of callsOf(true)) {
    const there = [...path.matchAll(/[:*](\w+)/g)].map(([, name]) => name);
    assert.equal(Object.keys(params), there, id);
  }
});

Document('has example requests and responses that match its own schemas', () => {
  const api = new OpenApiValidator(documentOf(true));
  for (const operation of callsOf(true)) {
    const described = api.operation(operation.method, templateOf(operation.path));
    for (const { path, status, body, type = 'application/json', answer } of operation.examples) {
      const label = `${operation.id} ${path} ${status}`;
      if (body && status !== undefined && status < 300) {
        const content = described?.requestBody?.content[body.type];
        assert.ok(content, `${label}: ${body.type} is no type of its body`);
        assert.equal(api.faultsOfContent(content, body.type, body.text), [], label);
      }
      if (answer === undefined) continue;
      const given = typeof answer === 'string' && type !== 'application/json' ? answer : JSON.stringify(answer);
      const headers = {
        'content-type': type,
        'lamport-time': '1',
        'log-id': 'x',
        'log-format': '7',
        'last-id': '2',
        etag: '"x"',
        'content-language': 'en',
      };
      const faults = api.faultsOf({
        ...operation,
        template: templateOf(operation.path),
        status: status ?? 0,
        headers,
        body: given,
      });
      assert.equal(faults, [], label);
    }
    const talk = operation.webSocket;
    if (talk) assert.equal(api.faultsOfValue({ ...talk.lineSchema }, talk.example.line), []);
  }
});
Document.run();

// ----------------------------------------------------------------------------------------------------- the routes

const Routes = suite('openapi routes');

/** The routes registered in the application's router, in the form `GET /messages/:id`. */
function routesOf(kill: Edge['kill']): readonly string[] {
  // Only the parts of the HTTP layer that are used before the first request.
  const edge = { kill, log: { write: () => {} }, limits: defaultLimits, apiToken: undefined, allowedOrigins: [] };
  const app = createApp(edge as unknown as Edge);
  const routers = app.middleware.flatMap((one) => ('router' in one ? [one.router as Router] : []));
  const layers = routers.flatMap(({ stack }) => stack);
  return layers.flatMap(({ path, methods }) =>
    methods.filter((method) => method !== 'HEAD').map((method) => `${method} ${path}`),
  );
}

const linesOf = (operations: readonly Call[]): readonly string[] =>
  operations.map(({ method, path }) => `${method} ${path}`);

Routes('are the declared calls, with and without chaos', () => {
  assert.equal(
    routesOf(() => {}),
    linesOf(callsOf(true)),
  );
  assert.equal(routesOf(undefined), linesOf(callsOf(false)));
  assert.ok(callsOf(true).length > callsOf(false).length);
});

Routes('are also listed in docs/api.md', () => {
  const rows = [...textOf('docs/api.md').matchAll(/(?<=^\|.*)`((?:GET|POST|PATCH|PUT|DELETE) \/[^` ]*)`/gm)].map(
    ([, route = '']) => route,
  );
  assert.equal([...rows].sort(), [...linesOf(callsOf(true))].sort());
});
Routes.run();

// -------------------------------------------------------------------------------------------------- what is served

const Served = httpSuite('openapi served');

Served("is this node's own document, cacheable by ETag", async ({ url, port }) => {
  const answer = await fetch(`${url}/openapi.json`);
  const text = await answer.text();
  assert.equal(
    JSON.parse(text),
    JSON.parse(JSON.stringify(openApiOf({ chaos: false, base: `http://127.0.0.1:${port}` }))),
  );
  assert.not.match(text, /"\/kill"|x-chaos/);
  assert.is(answer.headers.get('content-type'), 'application/json; charset=utf-8');
  const etag = answer.headers.get('etag') ?? '';
  const again = await call(port, '/openapi.json', { headers: { 'If-None-Match': etag } });
  assert.equal([again.status, again.body.length, again.headers.etag], [304, 0, etag]);
  const other = await call(port, '/openapi.json', { headers: { 'If-None-Match': '"other"' } });
  assert.is(other.status, 200);
  const head = await fetch(`${url}/openapi.json`, { method: 'HEAD' });
  assert.equal([head.status, head.headers.get('content-length')], [200, String(Buffer.byteLength(text))]);
});
Served('includes and marks the chaos routes when chaos is on', { kill: () => {} }, async ({ url }) => {
  const { paths } = (await (await fetch(`${url}/openapi.json`)).json()) as {
    paths: Record<string, { post?: object }>;
  };
  const marked = Object.entries(paths).filter(([, { post }]) => post && 'x-chaos' in post);
  assert.equal(marked.map(([path]) => path).sort(), [
    '/chaos/cut',
    '/chaos/heal',
    '/chaos/pause',
    '/chaos/revive',
    '/kill',
    '/metrics/reset',
  ]);
});
Served.run();

// ------------------------------------------------------------------------------------------------------ responses

const Answers = suite('openapi responses');

const api = new OpenApiValidator(documentOf(true));

/** These would wait for a message or an outcome. */
const longPolls = ['claimMessages', 'claimJob', 'awaitJobs'];

/** The request of the operation's first example, with additions. */
function requestOf({ id, method, examples }: Call, more: HttpCall & { readonly query?: string }): [string, HttpCall] {
  const [example] = examples;
  if (!example) throw new Error('an operation without an example');
  const { path, headers = {}, body } = example;
  const added = more.query ?? (longPolls.includes(id) ? 'timeout=0' : undefined);
  const query = added === undefined ? '' : `${path.includes('?') ? '&' : '?'}${added}`;
  const sent = more.body ?? body?.text;
  const all = { ...headers, ...(body && { 'Content-Type': body.type }), ...more.headers };
  return [path + query, { method, headers: all, ...(sent !== undefined && { body: sent }) }];
}

async function faultsOf(world: HttpWorld, operation: Call, more: Parameters<typeof requestOf>[1]): Promise<string[]> {
  const { status, headers, body } = await call(world.port, ...requestOf(operation, more));
  const template = templateOf(operation.path);
  const faults = api.faultsOf({ method: operation.method, template, status, headers, body: body.toString() });
  return faults.map((fault) => `${JSON.stringify(more)}: ${fault}`);
}

const odd: readonly Parameters<typeof requestOf>[1][] = [
  {},
  { query: 'nonsense=1' },
  { query: 'timeout=never' },
  { query: 'x=%ff' },
  { query: `long=${'x'.repeat(9000)}` },
  { headers: { 'Lamport-Time': 'soon' } },
  { headers: { 'Lamport-Time': String(2 ** 45) } },
  { headers: { Accept: 'image/png' } },
  { headers: { Host: 'evil.example' } },
  { headers: { Expect: 'miracles' } },
  { headers: { Origin: 'https://evil.example' } },
  { headers: Object.fromEntries(Array.from({ length: 101 }, (_, i) => [`x-${i}`, '1'])) },
];
/** A stand-in for `kill`. The real one does not return either. */
const endsHere = (): never => {
  throw new Error('planted');
};

const oddBodies: readonly Parameters<typeof requestOf>[1][] = [
  ...['{', '[]', '[1]', '{}', '{"message": 1}', '"\\ud800"', 'nonsense', `["${'x'.repeat(1_100_000)}"]`].map(
    (body) => ({ body }),
  ),
  { body: `"${'x'.repeat(1_100_000)}"` },
  { body: `[${'1,'.repeat(60_000)}1]` },
  { body: Buffer.from([0x22, 0xff, 0x22]) },
  { body: 'x', headers: { 'Content-Type': 'image/png' } },
  { body: `["x"${',"x"'.repeat(10_001)}]` },
  { body: 'x', headers: { 'Content-Length': String(2 ** 30) } },
  { headers: { 'Idempotency-Key': 'é' } },
];

heavy(Answers)(
  'to unusual requests are all described',
  inWorld(
    async (world) => {
      world.node.fill(['one', 'two', 'three']);
      const faults: string[] = [];
      for (const operation of callsOf(true)) {
        for (const more of [...odd, ...(operation.body ? oddBodies : [])])
          faults.push(...(await faultsOf(world, operation, more)));
      }
      assert.equal(faults, []);
    },
    { hasLargeWrites: true, kill: endsHere },
  ),
);

const always: readonly RequestErrorCode[] = ['STARTING', 'STOPPING', 'IDENTITY_LOST', 'NO_LEADER', 'OVERLOADED'];
const ofReads: readonly RequestErrorCode[] = [
  ...always,
  'NOT_LINEARIZABLE',
  'LOG_NOT_CAUGHT_UP',
  'LAMPORT_TIME_ABSURD',
];
const ofWrites: readonly RequestErrorCode[] = [
  ...always,
  'LEADER_UNREACHABLE',
  'OUTCOME_UNKNOWN',
  'LOG_NOT_CAUGHT_UP',
  'LAMPORT_TIME_ABSURD',
  'KEY_REUSED',
  'KEY_EXPIRED',
  'TOO_MANY_KEYS',
  'DISK_FULL',
];

heavy(Answers)('of a node that is failing, full, token-protected or buggy are all described', async () => {
  const faults: string[] = [];
  const tell = async (world: HttpWorld): Promise<void> => {
    for (const operation of callsOf(false)) faults.push(...(await faultsOf(world, operation, {})));
  };
  const world = await anHttpWorld({ limits: { maxTails: 0 } });
  world.node.fill(['one', 'two']);
  const listing = callsOf(false).find(({ id }) => id === 'listMessages') as Call;
  faults.push(...(await faultsOf(world, listing, { headers: { Accept: 'text/event-stream' } })));
  for (const code of ofReads) {
    world.node.readError = requestError(code);
    await tell(world);
  }
  for (const code of ofWrites) {
    world.node.writeError = requestError(code, { retryAfterMs: 50 });
    await tell(world);
  }
  for (const code of [...always, 'DISK_FULL'] as const) {
    world.node.refusing = requestError(code);
    await tell(world);
  }
  world.node.bug = new Error('planted');
  world.node.refusing = null;
  for (const identityTrouble of ['IDENTITY_LOST', 'CONFIG_MISMATCH', 'DAMAGED', null] as const) {
    world.node.statusPatch = { identityTrouble, leaderId: null, serving: false, role: 'starting' };
    await tell(world);
  }
  await world.stop();
  const guarded = await anHttpWorld({ apiToken: 'secret' });
  await tell(guarded);
  await guarded.stop();
  assert.equal(faults, []);
});

Answers('that are not described are detected', () => {
  const given = { method: 'GET', template: '/leader', headers: { 'content-type': 'application/json' }, body: '8001' };
  assert.equal(api.faultsOf({ ...given, status: 200 }), []);
  assert.match(api.faultsOf({ ...given, status: 418 })[0] ?? '', /GET \/leader does not say that it may answer 418/);
  assert.match(
    api.faultsOf({ ...given, status: 200, body: '"me"' })[0] ?? '',
    /GET \/leader 200: it must be integer,null/,
  );
  const live = { ...given, template: '/health/live', status: 200 };
  assert.match(
    api.faultsOf({ ...live, body: '{"status":"live","node_id":1,"more":1}' })[0] ?? '',
    /additional properties/,
  );
  const one = { ...given, template: '/messages/{id}/relation/{b}' };
  assert.match(api.faultsOf({ ...one, status: 200 })[0] ?? '', /does not say/);
  const headers = { ...given.headers, 'log-id': 'x' };
  const relation = { headers, template: '/messages/{a}/relation/{b}', status: 200, body: '{"relation":"before"}' };
  assert.equal(api.faultsOf({ ...given, ...relation }), [
    'GET /messages/{a}/relation/{b} 200 comes without its header Lamport-Time',
  ]);
});
Answers.run();
