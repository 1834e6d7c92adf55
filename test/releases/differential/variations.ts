/** Varies what a request has besides the fields of its body: its method, path, query, headers and the body's encoding. */
import { gzipSync } from 'node:zlib';
import type { Operation, Parameter } from './description.ts';
import { numbersFor } from './fieldVariations.ts';
import {
  brief,
  type Headers,
  jsonHeaders,
  pathOf,
  post,
  queryOf,
  type Request,
  type Variation,
  withHeaders,
  withParameter,
  withPath,
  withQuery,
} from './request.ts';

export function methodVariations(request: Request): readonly Variation[] {
  const others = ['GET', 'HEAD', 'OPTIONS', 'POST', 'PUT', 'PATCH', 'DELETE', 'PROPFIND'];
  return others
    .filter((method) => method !== request.method)
    .map((method) => [`method ${method}`, { ...request, method }]);
}

const percentEncoded = (text: string): string => `%${text.charCodeAt(0).toString(16)}${text.slice(1)}`;

/** Replaces the first parameter of the path. Returns undefined if the path has none. */
export function withName(
  { template }: Operation,
  request: Request,
  rename: (name: string) => string,
): Request | undefined {
  const start = template.indexOf('{');
  if (start < 0) return undefined;
  const path = pathOf(request);
  const end = template.endsWith('/{name}') || !path.includes('/', start) ? path.length : path.indexOf('/', start);
  return withPath(request, path.slice(0, start) + rename(path.slice(start, end)) + path.slice(end));
}

const oddNames = [
  'unknown',
  '',
  '0',
  '-a',
  'a%40b',
  'a@b',
  'a%20b',
  'a%2Fb',
  '%C3%A9',
  '%ff',
  '%',
  'a%00',
  '*',
  'a//b',
];
const nameLengths = [59, 60, 64, 65, 255, 256];

export function* pathVariations(operation: Operation, request: Request): Generator<Variation> {
  const path = pathOf(request);
  yield ['path with a trailing slash', withPath(request, `${path}/`)];
  yield ['path with a leading slash', withPath(request, `/${path}`)];
  yield ['path with another segment', withPath(request, `${path}/more`)];
  yield ['path with a fragment', { ...request, url: `${request.url}#x` }];
  yield [
    'path in upper case',
    withPath(
      request,
      path.replace(/^\/(?:v1\/)?\w+/, (start) => start.toUpperCase()),
    ),
  ];
  yield [
    'path with its end in upper case',
    withPath(
      request,
      path.replace(/[\w-]+$/, (end) => end.toUpperCase()),
    ),
  ];
  yield ['path percent-encoded', withPath(request, path.replace(/\w+/, percentEncoded))];
  const renames: readonly (readonly [string, (name: string) => string])[] = [
    ['percent-encoded', percentEncoded],
    ['in upper case', (name) => name.toUpperCase()],
    ['after ../', (name) => `x/../${name}`],
    ...[...oddNames, ...nameLengths.map((length) => '1'.repeat(length))].map(
      (name) => [`= ${brief(name, 10)}`, () => name] as const,
    ),
  ];
  for (const [change, rename] of renames) {
    const renamed = withName(operation, request, rename);
    if (renamed) yield [`name ${change}`, renamed];
  }
}

function valuesFor({ name, schema }: Parameter): readonly string[] {
  // Whether a call ends within a millisecond or two depends on the machine.
  if (name === 'timeout') return ['', 'x', '-1', '0', '1.5', '2e4', '020000', '60000', '60001', '9'.repeat(20)];
  // A node waits for a time that it has not reached, unless that time is absurd.
  if (name === 'Lamport-Time' || name === 'Key-Since')
    return ['', 'x', '-1', '0', '1', '1.5', `${2 ** 53 - 1}`, `${2 ** 53}`];
  if (schema.type === 'integer') return ['', 'x', '01', '+1', ...numbersFor(schema)];
  if (schema.type === 'boolean') return ['', 'x', 'true', 'false', 'TRUE', '1', 'null'];
  if (schema.enum) return ['', 'x', ...schema.enum, ...schema.enum.slice(0, 1).map((word) => word.toUpperCase())];
  const lengths = schema.maxLength === undefined ? [128, 129, 256, 4_000] : [schema.maxLength, schema.maxLength + 1];
  const zero = '0'.repeat(16);
  const offsets = schema.pattern?.includes('{16}')
    ? ['first', 'last', 'now', `${zero}_${zero}`, `${zero}_${'1'.padStart(16, '0')}`, `${'9'.repeat(16)}_${zero}`]
    : [];
  return ['', 'x', '-1', '0', '*', 'a b', 'é', ...offsets, ...lengths.map((length) => 'x'.repeat(length))];
}

export const hasParameter = (request: Request, { name }: Parameter): boolean =>
  queryOf(request).some((pair) => pair.startsWith(`${name}=`)) || name in (request.headers ?? {});

/** Varies a parameter of the query, or a header, that the description lists. */
export function* parameterVariations(parameter: Parameter, request: Request): Generator<Variation> {
  const { name } = parameter;
  const values = [...new Set(valuesFor(parameter))];
  if (parameter.in === 'header') {
    const { [name]: given = '1', ...others } = request.headers ?? {};
    yield [`header ${name} absent`, { ...request, headers: others }];
    yield [`header ${name} twice`, withHeaders(request, { [name]: [given, given].flat() })];
    for (const value of values) yield [`header ${name} = ${brief(value)}`, withHeaders(request, { [name]: value })];
  } else if (parameter.in === 'query') {
    const absent = withParameter(request, name);
    const given = queryOf(request)
      .find((pair) => pair.startsWith(`${name}=`))
      ?.slice(name.length + 1);
    const valid = given ?? parameter.schema.enum?.[0] ?? (parameter.schema.type === 'boolean' ? 'true' : '1000');
    yield [`query ${name} absent`, absent];
    yield [`query ${name} twice`, withParameter(request, name, valid, valid)];
    yield [`query ${name} without =`, withQuery(absent, [...queryOf(absent), name])];
    for (const value of values)
      yield [`query ${name} = ${brief(value)}`, withParameter(request, name, encodeURIComponent(value))];
  }
}

/** Parameters that no operation has, and those of other operations. */
export function queryVariations({ parameters }: Operation, request: Request): readonly Variation[] {
  const foreign = ['timeout=20000', 'consistency=linearizable', 'offset=-1', 'limit=1'].filter(
    (pair) => !parameters.some(({ name }) => pair.startsWith(`${name}=`)),
  );
  return ['unknown=1', 'TIMEOUT=20000', '', '=', 'x=%ff', `x=${'x'.repeat(9_000)}`, ...foreign].map((pair) => [
    `query with ${brief(pair)}`,
    withQuery(request, [...queryOf(request), pair]),
  ]);
}

/** `{{key}}` is different in each case. */
const ourHeaders: readonly Headers[] = [
  { 'Idempotency-Key': '{{key}}' },
  { 'Idempotency-Key': '{{key}}', 'Key-Since': '{{time}}' },
  { 'Key-Since': '1' },
  { 'Lamport-Time': '{{time}}', 'Log-Id': '{{logId}}' },
  { 'Lamport-Time': 'soon' },
  { 'Lamport-Time': '1', 'Log-Id': '0123456789abcdef' },
  { 'Last-Event-ID': '1' },
  { 'Stream-Keep': 'true' },
  { 'Stream-TTL': '600' },
  { 'Stream-Expires-At': '2031-01-01T00:00:00Z' },
  { 'Stream-Closed': 'true' },
  { 'Stream-Expected-Offset': '-1' },
  { 'Stream-Seq': 'a' },
  { 'Stream-Forked-From': '/v1/stream/bank/a' },
  { 'Stream-Fork-Offset': '-1' },
  { 'Stream-Fork-Sub-Offset': '0' },
  { 'Producer-Id': 'p' },
  { 'Producer-Epoch': '0' },
  { 'Producer-Seq': '0' },
];

export const allowedOrigin = 'https://allowed.test';

const standardHeaders: readonly Headers[] = [
  { 'If-Match': '"99"' },
  { 'If-None-Match': '*' },
  { 'If-Unmodified-Since': 'Thu, 01 Jan 2026 00:00:00 GMT' },
  { Accept: 'image/png' },
  { Accept: 'text/html' },
  { Accept: 'application/x-ndjson' },
  { Accept: 'text/event-stream' },
  { 'Accept-Encoding': 'gzip' },
  { Origin: allowedOrigin },
  { Origin: 'https://other.test' },
  { 'Sec-Fetch-Site': 'cross-site' },
  { Host: 'other.test' },
  { 'X-Forwarded-For': '127.0.0.1' },
  { Expect: 'miracles' },
];

export const headerVariations = (request: Request): readonly Variation[] =>
  [...ourHeaders, ...standardHeaders].map((headers) => [
    `headers ${JSON.stringify(headers)}`,
    withHeaders(request, headers),
  ]);

export function repetitions({ method }: Operation, request: Request): readonly Variation[] {
  if (method === 'GET') return [];
  const keyed = withHeaders(request, { 'Idempotency-Key': '{{key}}' });
  const otherWrite = post('/messages', ['other'], { 'Idempotency-Key': '{{key}}' });
  return [
    ['repeated', { ...request, after: request }],
    ['repeated with a key', { ...keyed, after: keyed }],
    ['with the key of another write', { ...keyed, after: otherWrite }],
  ];
}

const oddBodies = [
  '',
  ' ',
  '{',
  'nonsense',
  '{}',
  '[]',
  'null',
  '1',
  '"x"',
  '{"unknown":1}',
  '{\n  "a": 1,\n}',
  '{}{}',
];
const bom = '\ufeff';
const gzip = { 'Content-Encoding': 'gzip' };
const encodings: readonly (readonly [change: string, headers: Headers, encode: (body: string) => Buffer])[] = [
  ['with a BOM', {}, (body) => Buffer.from(bom + body)],
  ['in UTF-16', {}, (body) => Buffer.from(bom + body, 'utf16le')],
  ['with white space', {}, (body) => Buffer.from(` \r\n${body.replaceAll('":', '"\t: ')}\n`)],
  ['that is not UTF-8', {}, (body) => Buffer.from(body.replace(/"|$/, '"\xff'), 'latin1')],
  ['with gzip', gzip, (body) => gzipSync(body)],
  ['with truncated gzip', gzip, (body) => gzipSync(body).subarray(0, -6)],
  ['that claims gzip', gzip, (body) => Buffer.from(body)],
  ['that claims Brotli', { 'Content-Encoding': 'br' }, (body) => Buffer.from(body)],
  ['in chunks', { 'Transfer-Encoding': 'chunked' }, (body) => Buffer.from(body)],
  ...[1_100_000, 4_200_000].map(
    (bytes) => [`that unpacks to ${bytes} bytes`, gzip, (body: string) => gzipSync(body.padEnd(bytes))] as const,
  ),
  ...[1_025, 4_097, 70_000].map(
    (bytes) => [`padded to ${bytes} bytes`, {}, (body: string) => Buffer.from(body.padEnd(bytes))] as const,
  ),
];

export function* bodyVariations(request: Request): Generator<Variation> {
  const typed = { ...request, headers: { ...jsonHeaders, ...request.headers } };
  const takesBody = request.method !== 'GET';
  for (const body of takesBody ? oddBodies : ['{']) yield [`body ${JSON.stringify(body)}`, { ...typed, body }];
  if (!takesBody) return;
  const whole = { ...typed, body: request.body ?? '{}' };
  for (const [change, headers, encode] of encodings)
    yield [`body ${change}`, { ...withHeaders(whole, headers), encode }];
  yield ['body without a type', { ...whole, headers: {} }];
  for (const type of [
    'text/plain',
    'application/x-www-form-urlencoded',
    'application/json; charset=latin1',
    'image/png',
  ])
    yield [`body of type ${type}`, withHeaders(whole, { 'Content-Type': type })];
}

/** One fault of each kind. Two of them in a request, or one and a missing right, show which check comes first. */
export function faultsFor(operation: Operation): Readonly<Record<string, (request: Request) => Request>> {
  const withBody = (body: string) => (request: Request) => ({ ...withHeaders(request, jsonHeaders), body });
  const named = (name: string) => (request: Request) => withName(operation, request, () => name) ?? request;
  return {
    ...(operation.template.includes('{') && { 'an unknown name': named('unknown'), 'a bad name': named('%ff') }),
    'an unknown parameter': (request) => withParameter(request, 'unknown', '1'),
    'a bad timeout': (request) => withParameter(request, 'timeout', 'x'),
    'a bad Lamport-Time': (request) => withHeaders(request, { 'Lamport-Time': 'x' }),
    ...(operation.method !== 'GET' && {
      'an unsupported header': (request) => withHeaders(request, { 'Producer-Seq': 'x' }),
      'a bad key': (request) => withHeaders(request, { 'Idempotency-Key': 'x'.repeat(129) }),
      'bad JSON': withBody('{'),
      'a bad field': withBody('{"unknown":1}'),
    }),
  };
}
