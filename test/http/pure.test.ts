/** The pure parts of the HTTP layer: integers, queries, Accept and message bodies. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { HttpError } from '../../api/errors.ts';
import { parseForm, parseInteger, parseQuery } from '../../api/parsing/query.ts';
import { encodePieces, jsonArray } from '../../http/messages/encode.ts';
import { bodyTypeOf, parseBatch, parseMessage } from '../../http/messages/requests.ts';
import { negotiate } from '../../http/request/accept.ts';
import { checkKey } from '../../http/request/writes.ts';
import { bodyHashOf } from '../../protocol/dedup/keys.ts';
import { encodeBatch } from '../../protocol/formats/batch.ts';
import { defaultStream, encodeWrite } from '../../protocol/formats/write.ts';

const Numbers = suite('http integers');

Numbers('are decimal digits and nothing else', () => {
  assert.is(parseInteger('0'), 0);
  assert.is(parseInteger('9007199254740991'), Number.MAX_SAFE_INTEGER);
  for (const text of ['', '-1', '+1', '1.0', '1e3', ' 1', '0x1', '9007199254740992', '12345678901234567', '١']) {
    assert.is(parseInteger(text), undefined, text);
  }
});
Numbers.run();

const Queries = suite('http queries');
const mapOf = (query: ReturnType<typeof parseQuery>): unknown => (query instanceof HttpError ? query.code : [...query]);

Queries('decode plus, percent escapes, and the raw bytes that curl sends', () => {
  assert.equal(mapOf(parseQuery('/?message=a+b%20%E2%9C%93')), [['message', 'a b ✓']]);
  assert.equal(mapOf(parseQuery(`/?message=${Buffer.from('✓').toString('latin1')}`)), [['message', '✓']]);
  assert.equal(mapOf(parseQuery('/?a&b=&c=x=y')), [['a', ''], ['b', ''], ['c', 'x=y']]); // biome-ignore format: pairs
  assert.equal(mapOf(parseQuery('/')), []);
});
Queries('refuse what cannot be decoded exactly', () => {
  assert.is(mapOf(parseQuery('/?message=%ff')), 'MALFORMED_URL');
  assert.is(mapOf(parseQuery('/?message=%zz')), 'MALFORMED_URL');
  assert.is(mapOf(parseQuery('/?message=\u00ff')), 'MALFORMED_URL');
});
Queries('refuse a parameter that is given twice', () => {
  assert.is(mapOf(parseForm('after=1&limit=2&after=1')), 'PARAMETER_INVALID');
});
Queries('refuse an excessive number of parameters before decoding them', () => {
  const names = Array.from({ length: 1001 }, (_, i) => `p${i}=1`);
  assert.is(mapOf(parseForm(names.join('&'))), 'PARAMETER_INVALID');
  assert.is(mapOf(parseForm('&'.repeat(2_000_000))), 'PARAMETER_INVALID');
  assert.is((mapOf(parseForm(names.slice(1).join('&'))) as unknown[]).length, 1000);
});
Queries('keep __proto__ as a name like any other', () => {
  assert.equal(mapOf(parseQuery('/?__proto__=x')), [['__proto__', 'x']]);
});
Queries.run();

const Accept = suite('http accept');
const types = ['application/json', 'application/x-ndjson', 'text/event-stream'] as const;

Accept('picks the first offered type if the client accepts anything', () => {
  for (const header of [undefined, '', '*/*', 'text/html,application/xhtml+xml,*/*;q=0.8']) {
    assert.is(negotiate(header, types), 'application/json');
  }
});
Accept('honours quality values and the most specific range', () => {
  assert.is(negotiate('application/json;q=0.5, application/x-ndjson', types), 'application/x-ndjson');
  assert.is(negotiate('text/*', types), 'text/event-stream');
  assert.is(negotiate('application/json;q=0, */*', types), 'application/x-ndjson');
  assert.is(negotiate('Application/X-NDJSON ; charset=utf-8', types), 'application/x-ndjson');
});
Accept('finds no match if the client accepts none of the offered types', () => {
  assert.is(negotiate('image/png', types), undefined);
  assert.is(negotiate('application/json;q=0', types), undefined);
});
Accept.run();

const Bodies = suite('http message bodies');
const oneOf = (type: Parameters<typeof parseMessage>[0], body: string | Buffer): string => {
  const content = parseMessage(type, Buffer.from(body));
  return content instanceof HttpError ? content.code : content.toString();
};
const manyOf = (type: Parameters<typeof parseMessage>[0], body: string | Buffer): unknown => {
  const contents = parseBatch(type, Buffer.from(body));
  if (!(contents instanceof HttpError)) return contents.map(String);
  return { code: contents.code, ...contents.fields };
};

Bodies('hold one message, as JSON, form or text', () => {
  assert.is(oneOf('json', '{"message":"a"}'), 'a');
  assert.is(oneOf('json', '"a"'), 'a');
  assert.is(oneOf('json', '{"message":""}'), '');
  assert.is(oneOf('form', 'message=a+%E2%9C%93&'), 'a ✓');
  assert.is(oneOf('text', '{"message":"a"}'), '{"message":"a"}');
});
Bodies('are parsed as JSON even if curl labels them as a form', () => {
  assert.is(oneOf('form', '{"message":"a"}'), 'a');
  assert.is(oneOf('form', '\r\n {"message":"a"}'), 'a');
});
Bodies('that are forms have one field, and the error explains how to escape an ampersand', () => {
  const refusal = parseMessage('form', Buffer.from('message=rock & roll'));
  assert.instance(refusal, HttpError);
  assert.equal(refusal, new HttpError('UNKNOWN_PARAMETER', (refusal as HttpError).detail));
  assert.match(
    (refusal as HttpError).detail ?? '',
    /^" roll" is not a valid form field; only message is accepted; .*%26/,
  );
  assert.is(oneOf('form', 'message=rock+%26+roll'), 'rock & roll');
});
Bodies('may end in blank lines, which only a text body keeps', () => {
  assert.is(oneOf('form', 'message=a%0A\r\n\n'), 'a\n');
  assert.is(oneOf('json', '{"message":"a"}\n\n'), 'a');
  assert.is(oneOf('text', '\n a \n\n'), '\n a \n\n');
});
Bodies('lose a leading byte order mark, but a JSON string keeps its own', () => {
  for (const type of ['json', 'form', 'text'] as const) {
    const body = { json: '{"message":"é"}', form: 'message=é', text: 'é' }[type];
    assert.is(oneOf(type, `\ufeff${body}`), 'é', type);
    assert.is(oneOf(type, Buffer.from(`\ufeff${body}`, 'utf16le')), 'NOT_UTF8', type);
    assert.is(oneOf(type, '\ufeff'), 'MESSAGE_MISSING', type);
  }
  assert.is(oneOf('form', 'message=%EF%BB%BFa'), 'a', 'curl --data-urlencode message@file');
  assert.is(oneOf('form', 'message=%EF%BB%BF%EF%BB%BFa'), '\ufeffa');
  assert.is(oneOf('json', '"\ufeffa"'), '\ufeffa');
  assert.is(oneOf('json', '"\\ufeffa\\u0000b\\u0000"'), '\ufeffa\0b\0');
  assert.equal(manyOf('json', '\ufeff["a"]'), ['a']);
  assert.equal(manyOf('ndjson', '\ufeff"a"\n\ufeff"\ufeffb"\n\ufeff\n'), ['a', '\ufeffb'], 'files may be joined');
});
Bodies('in UTF-16 without a mark are refused, but a message may have NUL bytes', () => {
  const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
  assert.is(oneOf('json', utf16('"a"')), 'NOT_UTF8');
  assert.is(oneOf('form', utf16('message=a')), 'NOT_UTF8');
  assert.equal(manyOf('json', utf16('["a"]')), { code: 'NOT_UTF8' });
  assert.equal(manyOf('ndjson', utf16('"a"\n')), { code: 'NOT_UTF8', line: 1 });
  assert.is(oneOf('text', utf16('ab')), 'NOT_UTF8');
  assert.is(oneOf('text', '\ufeffa\0b\0'), 'a\0b\0');
  assert.is(oneOf('text', 'some\0text'), 'some\0text');
  assert.is(oneOf('form', 'message=a%00b%00'), 'a\0b\0');
});
Bodies('treat names such as __proto__ as ordinary text', () => {
  assert.is(oneOf('json', '{"__proto__":{"message":"x"}}'), 'MESSAGE_MISSING');
  assert.is(oneOf('json', '{"message":"__proto__","constructor":1}'), '__proto__');
  assert.is(oneOf('json', '{"toString":"x"}'), 'MESSAGE_MISSING');
});
Bodies('that are invalid get a specific error code', () => {
  assert.is(oneOf('json', ''), 'MESSAGE_MISSING');
  assert.is(oneOf('form', 'mesage=a'), 'MESSAGE_MISSING');
  for (const body of ['{"message":5}', '{"message":null}', 'null', '5', '["a"]']) {
    assert.is(oneOf('json', body), 'MESSAGE_NOT_TEXT', body);
  }
  assert.is(oneOf('json', '{"message":'), 'MALFORMED_JSON');
});
Bodies('must not have two messages in one object', () => {
  for (const json of ['{"message":"a","message":"b"}', ' {"m\\u0065ssage":"a", "message":"b"}\r']) {
    assert.is(oneOf('json', json), 'PARAMETER_INVALID');
    assert.equal(manyOf('json', `[{"message":"x"},${json}]`), { code: 'PARAMETER_INVALID', element: 1 });
    assert.equal(manyOf('ndjson', `"x"\n${json}`), { code: 'PARAMETER_INVALID', line: 2 });
  }
  assert.equal(manyOf('json', '["message",{"message":"message","of":{"message":1}}]'), ['message', 'message']);
});
Bodies('are UTF-8, whole characters only', () => {
  assert.is(oneOf('text', Buffer.from([0xc3, 0x28])), 'NOT_UTF8');
  assert.is(
    oneOf('json', Buffer.concat([Buffer.from('{"message":"'), Buffer.from([0xff]), Buffer.from('"}')])),
    'NOT_UTF8',
  );
  assert.equal(manyOf('ndjson', Buffer.from('"a"\n"café"\n', 'latin1')), { code: 'NOT_UTF8', line: 2 });
  assert.is(oneOf('json', '{"message":"\\ud83d"}'), 'NOT_UTF8');
  assert.is(oneOf('json', '{"message":"\\ud83d\\ude00"}'), '😀');
});
Bodies('hold at most 1 MiB per message, counted in bytes', () => {
  assert.is(oneOf('text', 'é'.repeat(512 * 1024)).length, 512 * 1024);
  assert.is(oneOf('json', JSON.stringify({ message: `${'é'.repeat(512 * 1024)}x` })), 'MESSAGE_TOO_LARGE');
});
Bodies('hold many messages, as an array or as lines', () => {
  assert.equal(manyOf('json', '["a",{"message":"b"}]'), ['a', 'b']);
  assert.equal(manyOf('ndjson', '"a"\r\n\n{"message":"b\\n"}\n'), ['a', 'b\n']);
});
Bodies('name the element or line of an error', () => {
  assert.equal(manyOf('json', '["a",5]'), { code: 'MESSAGE_NOT_TEXT', element: 1 });
  assert.equal(manyOf('ndjson', '"a"\n\n{"message"}\n'), { code: 'MALFORMED_JSON', line: 3, position: 10 });
  assert.equal(manyOf('json', '{"message":"a"}'), { code: 'BATCH_MALFORMED' });
});
Bodies('hold at least one message and at most 10,000', () => {
  for (const type of ['json', 'ndjson'] as const) {
    const batch = (count: number): string => {
      const elements = new Array<string>(count).fill('"x"');
      return type === 'json' ? `[${elements.join(',')}]` : elements.join('\n');
    };
    assert.equal(manyOf(type, batch(0)), { code: 'BATCH_EMPTY' });
    assert.is((manyOf(type, batch(10_000)) as string[]).length, 10_000);
    assert.is((manyOf(type, batch(10_001)) as { code: string }).code, 'BATCH_TOO_LARGE');
  }
});
Bodies('with millions of values are refused without parsing', () => {
  const full = 4 * 1024 * 1024;
  for (const [type, piece] of [
    ['json', '['],
    ['json', '{"a":'],
    ['json', '{},'],
    ['json', '0,'],
    ['ndjson', '\n'],
    ['ndjson', '1\n'],
  ] as const) {
    const body = (type === 'json' ? '[' : '') + piece.repeat(full / piece.length - 1);
    assert.equal(manyOf(type, body), { code: 'BODY_TOO_LARGE' }, piece);
    if (type === 'json') assert.is(oneOf('json', body), 'BODY_TOO_LARGE', piece);
  }
  assert.is(oneOf('json', JSON.stringify(','.repeat(500_000))).length, 500_000, 'what stands in a text does not count');
  assert.is(oneOf('json', JSON.stringify('\\"['.repeat(100_000))).length, 300_000);
});
Bodies('that are not JSON get the position of the error, or the text around it', () => {
  assert.equal(manyOf('json', '["a" "b"]'), { code: 'MALFORMED_JSON', position: 5 });
  assert.match((parseBatch('json', Buffer.from('["a",True]')) as HttpError).detail ?? '', '["a",True]');
  assert.equal(manyOf('json', 'x at position 5'), { code: 'MALFORMED_JSON' });
});
Bodies('may have only JSON white space around a line', () => {
  assert.equal(manyOf('ndjson', ' \t\r\n "a"\t\r\n{"message"}'), { code: 'MALFORMED_JSON', line: 3, position: 10 });
  assert.equal(manyOf('ndjson', '\t "a" 1'), { code: 'MALFORMED_JSON', line: 1, position: 6 });
  for (const stray of ['\u00a0', '\u2028', '\v', '\f']) {
    assert.equal(manyOf('ndjson', `${stray}"a"`), { code: 'MALFORMED_JSON', line: 1 }, JSON.stringify(stray));
    assert.equal(manyOf('json', `${stray}["a"]`), { code: 'MALFORMED_JSON' });
  }
});
Bodies('are distinguished by Content-Type, and must be UTF-8', () => {
  assert.is(bodyTypeOf(undefined), 'text');
  assert.is(bodyTypeOf('Application/JSON; charset="UTF-8"'), 'json');
  assert.is(bodyTypeOf('text/plain;charset=us-ascii'), 'text');
  for (const type of ['text/plain; charset=latin1', 'application/xml', 'multipart/form-data; boundary=x', '']) {
    const refusal = bodyTypeOf(type);
    assert.ok(refusal instanceof HttpError && refusal.code === 'MEDIA_TYPE_UNSUPPORTED', type);
  }
});
Bodies('are hashed by their messages, not by their formatting', () => {
  const hash = (type: 'json' | 'ndjson', body: string): string => {
    const contents = parseBatch(type, Buffer.from(body));
    return contents instanceof HttpError ? contents.code : bodyHashOf(contents).toString('hex');
  };
  assert.is(hash('json', '["ab", "c"]'), hash('ndjson', '{"message":"ab"}\n"c"'));
  assert.is.not(hash('json', '["ab","c"]'), hash('json', '["a","bc"]'));
  // The first half of the SHA-256 of the lengths and bytes. Existing logs store these hashes, so this must never change.
  assert.is(hash('json', '["a","bc"]'), 'b534ce16ac9c8b36823f39a395ce8e0e');
});
Bodies.run();

const Keys = suite('http idempotency keys');
Keys('are 1 to 128 printable ASCII characters', () => {
  assert.is(checkKey('k'.repeat(128)), 'k'.repeat(128));
  for (const key of ['', 'k'.repeat(129), 'é', 'a\tb']) assert.ok(checkKey(key) instanceof HttpError, key);
});
Keys.run();

const Encoding = suite('http encoding of messages');

/** Encodes the messages of one write, and returns the pieces. */
function piecesOf(contents: readonly (string | Buffer)[], range = { afterId: 0, upToId: contents.length }): string[] {
  const [tag, count] = [{ origin: 8001, boot: 1, n: 1 }, contents.length];
  const write = { tag, stream: defaultStream, seen: 0, physicalSeconds: 1_700_000_000.25 };
  const bytes = encodeWrite({ ...write, contents: contents.map((content) => Buffer.from(content)) });
  const header = { epoch: 73_537, type: 'data', baseIndex: 1, baseLamport: 1, firstId: 1, count } as const;
  const pieces = encodePieces([encodeBatch(header, [{ bytes, tag, count }])], {
    ...range,
    form: jsonArray,
    first: true,
  });
  return [...pieces].map(({ bytes }) => bytes.toString('utf8'));
}

Encoding('escapes every character as JSON.stringify does', () => {
  const all = String.fromCodePoint(
    ...Array.from({ length: 0x500 }, (_, code) => code),
    0x2028,
    0xfeff,
    0xffff,
    0x1f600,
  );
  const [piece = ''] = piecesOf([all, '']);
  assert.ok(piece.includes(`"content":${JSON.stringify(all)},`));
  assert.equal(
    JSON.parse(`[${piece}]`).map(({ content }: { content: string }) => content),
    [all, ''],
  );
});
Encoding('has room for the longest message even if every byte is escaped', () => {
  const worst = '\u0001'.repeat(1024 * 1024);
  const pieces = piecesOf(['a', worst, 'b']);
  assert.equal(
    JSON.parse(`[${pieces.join('')}]`).map(({ content }: { content: string }) => content.length),
    [1, worst.length, 1],
  );
});
Encoding('splits a large batch into pieces that cover exactly the requested range', () => {
  const pieces = piecesOf(new Array(5000).fill('x'.repeat(100)), { afterId: 10, upToId: 4990 });
  assert.ok(pieces.length > 3);
  assert.ok(pieces.every(({ length }) => length <= 128 * 1024));
  const ids = JSON.parse(`[${pieces.join('')}]`).map(({ id }: { id: number }) => id);
  assert.equal([ids.length, ids[0], ids.at(-1)], [4980, 11, 4990]);
});
Encoding.run();
