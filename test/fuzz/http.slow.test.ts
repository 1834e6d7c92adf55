/**
 * Sends arbitrary requests to a real server. Each promptly gets a documented outcome, and accepted messages are stored as sent.
 *
 * The oracle for bodies is a second parser, written only for clarity.
 */
import { Agent, request } from 'node:http';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { errors } from '../../api/errors.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { anHttpWorld, type HttpWorld, until } from '../support/httpWorld.ts';
import { anyDamage, anyText, damaged, holds, wholeText } from './property.ts';
import { asSent, decodeUtf8 } from './savedText.ts';

// ------------------------------------------------------------------------------------------------------------ calls

interface Call {
  readonly method: string;
  readonly path: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body: Buffer | undefined;
}
interface Answer {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

const agent = new Agent({ keepAlive: true, maxSockets: 4 });

function ask({ port, node }: HttpWorld, { method, path, headers, body }: Call): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(30_000); // A hang is a failure.
    const asked = request({ host: '127.0.0.1', port, method, path, agent, signal, setHost: true });
    for (const [name, value] of headers) asked.appendHeader(name, value === thisLog ? `${node.logId()}` : value);
    asked.on('error', reject);
    asked.on('response', (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        if (response.headers['content-type']?.startsWith('text/event-stream')) response.destroy(); // A live tail never ends.
      });
      const finish = (): void =>
        resolve({
          status: response.statusCode ?? 0,
          type: response.headers['content-type'] ?? '',
          text: Buffer.concat(chunks).toString('utf8'),
        });
      response.on('end', finish);
      response.on('close', finish);
    });
    asked.end(body);
  });
}

/** Checks what must hold for every response, and returns its error code or 'ok'. */
function outcomeOf(world: HttpWorld, call: Call, { status, type, text }: Answer): string {
  const bug = world.lines.find(({ event }) => event === 'http_bug');
  assert.is(bug, undefined, bug?.message);
  if (status < 400) return 'ok';
  if (call.method === 'HEAD') return 'an error';
  assert.match(type, /^application\/json/);
  const { code, error, hint, outcome } = JSON.parse(text) as Record<string, string>;
  const entry = errors[code as keyof typeof errors];
  assert.ok(entry, `${code} is no code`);
  const isLocal = code === 'UNKNOWN_PARAMETER' && /^\/(leader|state|lamport_time)\?/.test(call.path);
  const ownHint = isLocal && { hint: 'This endpoint shows what this node knows.' };
  assert.equal({ status, error, hint, outcome }, { ...pick(entry), ...ownHint, outcome: 'not_done' });
  assert.is.not(code, 'INTERNAL');
  return code ?? '';
}
const pick = ({ status, error, hint }: (typeof errors)[keyof typeof errors]) => ({ status, error, hint });

/** Shares one server between all runs of a property. */
function inOneWorld(use: (world: HttpWorld) => Promise<void>): () => Promise<void> {
  return async () => {
    const world = await anHttpWorld({ limits: { stallMs: 10_000 } });
    try {
      await use(world);
    } finally {
      agent.destroy();
      await world.stop();
    }
  };
}

// ----------------------------------------------------------------------------------------------------------- bodies

/** Generates one of several JSON encodings of this value. */
const spelling = (value: unknown): fc.Arbitrary<string> => {
  const plain = JSON.stringify(value);
  const escaped = plain.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return fc.constantFrom(plain, escaped, ` \n\t\r${plain} `, JSON.stringify(value, null, 2));
};
const oddJson = fc.constantFrom(
  '{"message":"a","message":"b"}',
  '{"message":"a","n":1e999}',
  '{"message":"a","n":123456789012345678901234567890}',
  '{"__proto__":{"message":"a"},"message":"b"}',
  '\ufeff{"message":"a"}',
  '\ufeff"a"',
  '["a"]',
  '[]',
  '{}',
  'null',
  'nul',
  '{"message":"a"}}',
  '{"message":"a",}',
  "{'message':'a'}",
  '"\u2028"',
  '"a\tb"',
  '"\\u0000"',
  '"\\ud83d"',
  '"\\ud83d\\ude00"',
  '"\\x41"',
  '[["a"]]',
  `${'['.repeat(5_000)}${']'.repeat(5_000)}`,
  `${'{"a":'.repeat(3_000)}1${'}'.repeat(3_000)}`,
  `{"message":"a","deep":${'['.repeat(9_000)}${']'.repeat(9_000)}}`,
);
const element = fc.oneof(
  anyText,
  anyText.map((message) => ({ message })),
  fc.tuple(anyText, fc.jsonValue()).map(([message, more]) => ({ more, message })),
);
const jsonBody = fc.oneof(
  { weight: 3, arbitrary: element.chain(spelling) },
  { weight: 3, arbitrary: fc.array(element, { maxLength: 5 }).chain(spelling) },
  { weight: 1, arbitrary: fc.jsonValue().chain(spelling) },
  { weight: 2, arbitrary: oddJson },
);
const lines = fc
  .array(
    fc.oneof(
      { weight: 4, arbitrary: element.map((value) => JSON.stringify(value)) },
      oddJson,
      fc.constantFrom(' ', '\u00a0', '\ufeff'),
    ),
    {
      maxLength: 5,
    },
  )
  .chain((all) => fc.constantFrom('\n', '\r\n', '\n\n').map((end) => all.join(end)));
const formBody = fc.oneof(
  wholeText.map((message) => new URLSearchParams({ message }).toString()),
  fc.constantFrom(
    'message=%zz',
    'message=%ff',
    'message=a&message=b',
    'mesage=a',
    'message',
    '&&message=a&',
    'message=a & b',
    'message=a%0A\r\n',
    '{"message":"a"}',
    '\n{"message":"a"}',
  ),
);
const rawBody: fc.Arbitrary<Buffer> = fc.oneof(
  fc.oneof(jsonBody, lines, formBody, wholeText).map((text) => Buffer.from(text)),
  fc.uint8Array({ maxLength: 60 }).map(Buffer.from),
);
const body: fc.Arbitrary<Buffer> = fc.oneof(
  { weight: 4, arbitrary: rawBody },
  {
    weight: 1,
    arbitrary: fc.tuple(rawBody, fc.array(anyDamage, { maxLength: 2 })).map(([bytes, what]) => damaged(bytes, what)),
  },
);

const contentTypes = [
  'application/json',
  'application/x-ndjson',
  'application/x-www-form-urlencoded',
  'text/plain',
  'application/json; charset=utf-8',
  'text/plain;charset=US-ASCII',
] as const;

/** The oracle: the messages in a body, or undefined if the body is invalid. */
function messagesOf(path: '/' | '/messages', type: string, bytes: Buffer): string[] | undefined {
  try {
    const all = decodeUtf8(bytes);
    const kind = type.split(';')[0];
    if (path === '/') {
      if (all === '') return undefined;
      const isUtf16 = /^(?:\0.\0.|.\0.\0)/s.test(bytes.toString('latin1')) && !/^\0{4}/.test(bytes.toString('latin1'));
      if (kind === 'text/plain') return isUtf16 ? undefined : [all];
      if (kind === 'application/json' || /^[ \t\r\n]*\{/.test(all))
        return kind === 'application/x-ndjson' ? undefined : [oneOf(all)];
      return kind === 'application/x-www-form-urlencoded' ? [fieldOf(all)] : undefined;
    }
    const found =
      kind === 'application/json'
        ? (parsedOnce(all) as unknown[]).map(messageOf)
        : all
            .split('\n')
            .map((line) => line.replace(/^\ufeff/, ''))
            .filter((line) => !/^[ \t\r]*$/.test(line))
            .map(oneOf);
    return found.length > 0 && (kind === 'application/json' || kind === 'application/x-ndjson') ? found : undefined;
  } catch {
    return undefined;
  }
}
const oneOf = (json: string): string => messageOf(parsedOnce(json));
/** Throws if the value, or an element of it, has `message` twice. */
function parsedOnce(json: string): unknown {
  let count = 0;
  const numbered = JSON.parse(json.replace(/"message"(?=\s*:)/g, () => `"message#${count++}"`));
  for (const each of [numbered].flat())
    if (Object.keys(asRecord(each)).filter((name) => name.startsWith('message#')).length > 1) throw new Error('twice');
  return JSON.parse(json);
}
function messageOf(value: unknown): string {
  const isObject =
    typeof value === 'object' && value !== null && !Array.isArray(value) && Object.hasOwn(value, 'message');
  const message = isObject ? (value as { message: unknown }).message : value;
  if (typeof message !== 'string' || /\p{Surrogate}/u.test(message)) throw new Error('none');
  return message;
}
function fieldOf(form: string): string {
  const pairs = form
    .replace(/[\r\n]+$/, '')
    .split('&')
    .filter((pair) => pair !== '');
  const decoded = pairs.map((pair) => {
    const [name = '', ...value] = pair.split('=');
    return [name, value.join('=')].map((part) => decodeURIComponent(part.replaceAll('+', ' '))) as [string, string];
  });
  if (new Set(decoded.map(([name]) => name)).size < decoded.length) throw new Error('twice');
  const [found, ...others] = decoded;
  if (found?.[0] !== 'message' || others.length > 0) throw new Error('none, or more');
  return decodeUtf8(Buffer.from(found[1]));
}

const Bodies = suite('any call: bodies');

Bodies(
  'are accepted exactly when they contain valid messages, which are stored unchanged',
  inOneWorld(async (world) => {
    const { node } = world;
    await holds(
      fc.property(
        fc.constantFrom('/', '/messages'),
        fc.constantFrom(...contentTypes),
        body,
        async (path, type, bytes) => {
          const wanted = messagesOf(path, type, bytes);
          const before = node.appends.length;
          const call: Call = { method: 'POST', path, headers: [['content-type', type]], body: bytes };
          const answer = await ask(world, call);
          const outcome = outcomeOf(world, call, answer);
          assert.is(outcome === 'ok', wanted !== undefined, `${outcome} for ${JSON.stringify(bytes.toString())}`);
          assert.is(node.appends.length - before, wanted ? 1 : 0);
          if (!wanted) return;
          const { id, first_id } = JSON.parse(answer.text) as { id?: number; first_id?: number };
          const after = (id ?? first_id ?? 0) - 1;
          const list = await ask(world, {
            method: 'GET',
            path: `/messages?after=${after}`,
            headers: [],
            body: undefined,
          });
          const stored = JSON.parse(list.text) as { content: string }[];
          assert.equal(
            stored.map(({ content }) => content),
            wanted,
          );
          const one = await ask(world, { method: 'GET', path: `/messages/${after + 1}`, headers: [], body: undefined });
          assert.is((JSON.parse(one.text) as { content: string }).content, wanted[0]);
        },
      ),
      2,
    );
  }),
);
Bodies(
  'in the query are stored unchanged, whatever they contain',
  inOneWorld(async (world) => {
    await holds(
      fc.property(wholeText, fc.boolean(), async (message, asForm) => {
        const sent = asSent(message);
        const query = asForm ? `${new URLSearchParams({ message: sent })}` : `message=${encodeURIComponent(sent)}`;
        const call: Call = { method: 'POST', path: `/?${query}`, headers: [], body: undefined };
        const answer = await ask(world, call);
        assert.is(outcomeOf(world, call, answer), 'ok');
        assert.is(String(world.node.appends.at(-1)?.contents[0]), message);
      }),
    );
  }),
);
Bodies.run();

// ------------------------------------------------------------------------------------------ methods, paths, headers

const numbers = fc.oneof(
  fc.integer({ min: -2, max: 70_000 }).map(String),
  fc.constantFrom('', '1e3', '0x1', '+1', '1.0', ' 1', '1 ', '00', '-0', 'NaN', '9007199254740991', '9007199254740992'),
  fc.constantFrom('99999999999999999999', '%D9%A1', '1;2', 'null', '%31', '%00', '1%00', '4294967296'),
);
const parameter = fc.oneof(
  fc.tuple(fc.constantFrom('after', 'limit', 'timeout'), numbers),
  fc.tuple(fc.constant('timeout'), fc.constant('1')),
  fc.tuple(fc.constant('consistency'), fc.constantFrom('session', 'linearizable', 'strong', '')),
  fc.tuple(fc.constantFrom('limt', 'after_id', 'After', '__proto__', 'constructor', '%61fter'), numbers),
  fc.tuple(fc.constant('message'), wholeText.map(encodeURIComponent)),
);
const query = fc
  .array(parameter, { maxLength: 3 })
  .map((pairs) =>
    pairs.length === 0 ? '' : `?${pairs.map((pair) => pair.join('=').replaceAll(' ', '%20')).join('&')}`,
  );
const paths = fc.oneof(
  fc.constantFrom(
    '/',
    '/messages',
    '/metrics',
    '/health',
    '/health/live',
    '/health/ready',
    '/leader',
    '/state',
    '/lamport_time',
  ),
  numbers.map((id) => `/messages/${encodeURIComponent(id)}`),
  fc.tuple(numbers, numbers).map((ids) => `/messages/${ids.map(encodeURIComponent).join('/relation/')}`),
  fc.constantFrom(
    '/kill',
    '/metrics/reset',
    '//',
    '/messages/',
    '/..',
    '/%2e%2e',
    '/messages/%ff',
    '/%',
    '*',
    '/dashboard',
  ),
  fc.webPath().map((path) => (path === '' ? '/' : path)),
);
/** Any header value that Node's client is willing to send. */
const headerText = fc
  .array(fc.oneof(fc.integer({ min: 0x20, max: 0x7e }), fc.constantFrom(9, 0x80, 0xe9, 0xff)), { maxLength: 40 })
  .map((bytes) => String.fromCharCode(...bytes));
/** Stands for the id of the log, which differs from run to run. */
const thisLog = 'this log';
const header: fc.Arbitrary<readonly [string, string]> = fc.oneof(
  fc.tuple(fc.constantFrom('lamport-time', 'last-event-id'), fc.oneof(numbers, headerText)),
  fc.tuple(
    fc.constantFrom('idempotency-key', 'accept', 'content-type', 'content-encoding', 'authorization', 'origin', 'x'),
    headerText,
  ),
  fc.tuple(
    fc.constant('accept'),
    fc.constantFrom(
      '*/*',
      'text/event-stream',
      'application/x-ndjson;q=0.5',
      'text/*;q=2',
      'a/b;q=',
      ',,;',
      'image/png',
    ),
  ),
  fc.tuple(
    fc.constant('content-type'),
    fc.constantFrom(...contentTypes, 'text/plain; charset=utf-16', 'multipart/form-data'),
  ),
  fc.tuple(fc.constant('content-encoding'), fc.constantFrom('gzip', 'identity', 'br, gzip', 'deflate')),
  fc.tuple(fc.constantFrom('sec-fetch-site'), fc.constantFrom('cross-site', 'same-origin', '')),
  fc.tuple(fc.constant('log-id'), fc.oneof(fc.constant(thisLog), headerText)),
  fc.tuple(fc.constant('cache-control'), fc.constant('no-cache')),
  fc.tuple(fc.constant('upgrade'), fc.constantFrom('websocket', 'h2c')),
);
const call: fc.Arbitrary<Call> = fc
  .record({
    method: fc.constantFrom(
      'GET',
      'GET',
      'POST',
      'POST',
      'HEAD',
      'PUT',
      'DELETE',
      'OPTIONS',
      'PATCH',
      'TRACE',
      'PURGE',
    ),
    path: paths,
    query,
    headers: fc.array(header, { maxLength: 4 }),
    body: fc.option(body, { nil: undefined }),
  })
  .map(({ path, query: asked, method, headers, body: bytes }) => ({
    method,
    path: path + asked,
    headers,
    // With other methods, Node's client sends a body without a length, and the server would read it as the next request.
    body: ['POST', 'PUT', 'PATCH'].includes(method) ? bytes : undefined,
  }));

const Calls = suite('any call');

Calls(
  'has a documented outcome, and changes nothing if it is refused',
  inOneWorld(async (world) => {
    const { node } = world;
    node.fill(['one', 'two', 'three']);
    await holds(
      fc.property(call, async (asked) => {
        // A Lamport token from the future makes a request wait for its whole timeout, so keep that short.
        const waits = asked.headers.some(([name]) => name === 'lamport-time');
        const soon = waits && !asked.path.includes('timeout=');
        const made = soon ? { ...asked, path: `${asked.path}${asked.path.includes('?') ? '&' : '?'}timeout=1` } : asked;
        if (waits && /timeout=[2-9]?\d{3,}/.test(made.path)) return;
        const before = node.appends.length;
        const outcome = outcomeOf(world, made, await ask(world, made));
        const appended = node.appends.length - before;
        // A trailing slash makes no difference.
        if (outcome === 'ok' && made.method === 'POST' && /^\/(messages)?\/?(\?|$)/.test(made.path))
          assert.is(appended, 1);
        else if (!['LOG_NOT_CAUGHT_UP', 'LOG_REPLACED', 'LAMPORT_TIME_ABSURD', 'KEY_REUSED'].includes(outcome))
          assert.is(appended, 0);
        await until(() => node.listeners.size === 0, 'nobody is left listening');
      }),
      2,
    );
  }),
);
Calls(
  'for messages returns exactly those that were requested',
  inOneWorld(async (world) => {
    const { node } = world;
    const sizes = [3, 1, 7, 1, 1, 12, 2];
    for (const size of sizes) node.fill(Array.from({ length: size }, (_, i) => `${size}/${i}`));
    const all = sizes.flatMap((size) => Array.from({ length: size }, (_, i) => `${size}/${i}`));
    await holds(
      fc.property(fc.nat(30), fc.option(fc.nat(30)), fc.boolean(), async (after, limit, asLines) => {
        const asked: Call = {
          method: 'GET',
          path: `/messages?after=${after}${limit === null ? '' : `&limit=${limit}`}`,
          headers: asLines ? [['accept', 'application/x-ndjson']] : [],
          body: undefined,
        };
        const { text } = await ask(world, asked);
        const shown = (
          asLines
            ? text
                .split('\n')
                .filter(Boolean)
                .map((line) => JSON.parse(line))
            : JSON.parse(text)
        ) as {
          id: number;
          content: string;
        }[];
        const wanted = all
          .map((content, i) => ({ id: i + 1, content }))
          .slice(after, limit === null ? undefined : after + limit);
        assert.equal(
          shown.map(({ id, content }) => ({ id, content })),
          wanted,
        );
      }),
    );
  }),
);
Calls.run();
