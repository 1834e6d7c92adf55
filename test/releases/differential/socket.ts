/** The requests that are special to `/v1/socket`: joint writes and broken frames. */
import type { Operation } from './description.ts';
import { get, type Request, type Variation, withHeaders, withParameter } from './request.ts';

const socketHeaders = ['Content-Type', 'Idempotency-Key', 'Key-Since', 'Lamport-Time', 'Log-Id'];

/** Whether the request can be written as a call at all. The node would close the socket on any other. */
export function fitsOnSocket({ url, headers = {}, body = '', token, frames, after, encode }: Request): boolean {
  if (token === 'cookie' || frames || after || !/^\/[!-~]*$/.test(url)) return false;
  if (!Object.entries(headers).every(([name, value]) => socketHeaders.includes(name) && typeof value === 'string'))
    return false;
  return (encode?.(body) ?? body).length < 60_000;
}

/** Other operations are tried on the socket only with their samples, to see that it refuses them. */
export const isCarried = ({ id, template }: Operation): boolean =>
  /^\/v1\/(?:append|groups\/|queues)/.test(template) || id === 'readStream' || id === 'deleteStream';

const jointOperations = ['appendToStreams', 'acknowledgeMessages', 'failMessage', 'renewLease'];

export function* jointWrites({ id }: Operation, request: Request): Generator<Variation> {
  const { body = '{}' } = request;
  const joint = (lines: readonly string[], keys = lines.map((_, i) => `{{key}}-${i}`)): Request => ({
    ...request,
    body: lines.join('\n'),
    socket: { keys },
  });
  yield ['joint write of one part', joint([body])];
  if (!jointOperations.includes(id)) return;
  yield ['joint write of two parts', joint([body, body])];
  yield ['joint write with bad parts', joint(['{', body, '[]', '', '{"unknown":1}'])];
  yield ['joint write with a key twice', joint([body, body], ['{{key}}', '{{key}}'])];
  yield ['joint write with a key for two bodies', joint([body, ` ${body}`], ['{{key}}', '{{key}}'])];
  yield ['joint write with bad keys', joint([body, body, body], ['', 'é', 'x'.repeat(129)])];
  yield ['joint write of 256 parts', joint(Array(256).fill(body))];
  yield ['joint write with Key-Since', withHeaders(joint([body]), { 'Key-Since': '{{time}}' })];
  yield ['joint write with a bad Lamport-Time', withHeaders(joint([body]), { 'Lamport-Time': 'x' })];
  yield ['joint write with an unknown parameter', withParameter(joint([body]), 'unknown', '1')];
  yield ['joint write to an unknown name', { ...joint([body]), url: request.url.replace('audit', 'unknown') }];
}

const call = '"id":1,"method":"POST","path":"/v1/append"';
const oddFrames = [
  '',
  '[]',
  '{}',
  '{"id":1.5,"method":"GET","path":"/v1/queues"}',
  '{"id":1,"method":"get","path":"/v1/queues"}',
  '{"id":1,"method":"GET","path":"v1/queues"}',
  '{"id":1,"method":"GET","path":"/v1/é"}',
  `{"cancel":9}\x1e{${call}}`,
  `{${call}}\x1e`,
  `{${call},"cancel":1}`,
  `{${call},"unknown":1}`,
  `{${call},"headers":null}`,
  `{${call},"headers":{"Stream-Keep":"true"}}`,
  `{${call},"headers":{"Lamport-Time":1}}`,
  `{${call},"headers":{"log-id":"a","Log-Id":"a"}}`,
  `{${call},"keys":[]}`,
  `{${call},"keys":[1]}\n{}`,
  `{${call},"keys":["a","b"]}\n{}`,
  `{${call},"keys":["a"],"headers":{"Idempotency-Key":"a"}}\n{}`,
  `{${call},"keys":${JSON.stringify(Array(257).fill('a'))}}${'\n{}'.repeat(257)}`,
];

export function* socketVariations(operation: Operation, request: Request): Generator<Variation> {
  if (isCarried(operation) && fitsOnSocket(request)) yield* jointWrites(operation, request);
  if (operation.id === 'openSocket')
    for (const frame of oddFrames)
      yield [`frame ${JSON.stringify(frame.slice(0, 90))}`, { ...get('/v1/socket'), frames: [frame] }];
}
