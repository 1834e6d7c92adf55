/** Makes the smallest and the largest requests of a call, from its first example and the limits in its declaration. Pure. */
import type { Call } from '../../../api/call.ts';
import { mediaTypes } from '../../../api/content.ts';
import { resolved, type Schema } from '../../../api/schema/jsonSchema.ts';
import { defaultLimits } from '../../../http/load/limits.ts';
import { maxFrameBytes } from '../../../http/socket/frames.ts';

export type Transport = 'HTTP' | 'the socket';
export type Size = 'the example' | 'long headers' | 'full lists' | 'the largest body';

export interface Request {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

export interface Variant {
  readonly query: Readonly<Record<string, string>>;
  readonly headers: Readonly<Record<string, string>>;
}

/** The space that is left for the path and the usual headers. */
const headBytes = 1024;
/** A write has at most 10,000 messages and appends together. */
const maxElements = 9_990;

/** One character beyond Latin-1 doubles the memory of the whole body, and a name this long keeps that body alive. */
export const numbered = (name: string, i: number): string => `${name}-with-ā-and-${i}`;

function exampleOf({ id, examples }: Call): { path: string; text: string } {
  const example = examples.find(({ status = 500 }) => status < 300) ?? examples.find(({ status }) => status === 409);
  if (!example) throw new Error(`${id} needs an example that succeeds, or that meets only a conflict`);
  return { path: example.path, text: example.body?.type === mediaTypes.json ? example.body.text : '' };
}

/** Looks through references, and through the choice of a value or null. */
function plain(schema: Schema = {}): Schema {
  const { anyOf } = resolved(schema);
  return anyOf ? plain(anyOf[0]) : resolved(schema);
}

/** Fills each list of plain values up to its limit. */
function filled(value: unknown, schema: Schema | undefined): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const { properties, items, maxItems = maxElements } = plain(schema);
  if (!Array.isArray(value))
    return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, filled(each, properties?.[name])]));
  const [first] = value;
  if (plain(items).properties) return [filled(first, items)];
  const isFreeText = typeof first === 'string' && plain(items).type === 'string' && !plain(items).pattern;
  return Array.from({ length: Math.min(maxItems, maxElements) }, (_, i) =>
    isFreeText ? numbered(first, i) : plain(items).pattern ? first : '1',
  );
}

function withFullLists(call: Call): string {
  const { text } = exampleOf(call);
  return text && JSON.stringify(filled(JSON.parse(text), call.body?.contents[mediaTypes.json]?.schema));
}

/** The sizes that make a difference for this call. */
export function largeSizesOf(call: Call): readonly Size[] {
  const { text } = exampleOf(call);
  if (!text) return ['long headers'];
  const hasLists = withFullLists(call) !== JSON.stringify(JSON.parse(text));
  return hasLists ? ['full lists', 'the largest body'] : ['the largest body'];
}

function bodyOf(call: Call, size: Size, transport: Transport): Buffer {
  if (size === 'the example' || size === 'long headers') return Buffer.from(exampleOf(call).text);
  const json = Buffer.from(withFullLists(call));
  const maxBytes = Math.min(call.body?.maxBytes ?? 0, transport === 'HTTP' ? Infinity : maxFrameBytes - headBytes);
  if (size === 'full lists') return json;
  return Buffer.concat([json.subarray(0, -1), Buffer.alloc(maxBytes - json.length, ' '), json.subarray(-1)]);
}

export function requestOf(call: Call, size: Size, transport: Transport, variant: Variant): Request {
  const [path, search] = exampleOf(call).path.split('?');
  const query = new URLSearchParams({ ...Object.fromEntries(new URLSearchParams(search)), ...variant.query });
  const maxHeadBytes = transport === 'HTTP' ? defaultLimits.maxHeaderBytes : maxFrameBytes;
  const spaces = ' '.repeat(size === 'long headers' ? maxHeadBytes - headBytes : 1);
  // Every call on either transport accepts this header, and a token may be padded.
  const Authorization = `Bearer${spaces}${variant.headers.Authorization}`;
  return {
    method: call.method,
    path: `${path}?${query}`,
    headers: { 'Content-Type': mediaTypes.json, ...variant.headers, Authorization },
    body: bodyOf(call, size, transport),
  };
}
