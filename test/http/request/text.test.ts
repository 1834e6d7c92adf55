/** Decoding text in whatever encoding an editor, shell or spreadsheet has saved it. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { HttpError } from '../../../api/errors.ts';
import { utf8Of } from '../../../api/parsing/text.ts';

const Text = suite('saved text');

const read = (bytes: Buffer): string => {
  const text = utf8Of(bytes);
  return text instanceof HttpError ? `${text.code}: ${text.detail}` : text.toString();
};
const bigEndian = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();
const texts = [
  '',
  'a',
  'hello',
  'one\r\ntwo\r\n',
  'café €5',
  '“Hi” – it’s me',
  'привет',
  'مرحبا',
  '你好',
  '😀',
  ' \n a \n',
];

Text('decodes the same from UTF-8 with or without a byte order mark, and from UTF-16 with one', () => {
  for (const text of texts) {
    assert.is(read(Buffer.from(text)), text);
    const marked = `\ufeff${text}`;
    for (const bytes of [Buffer.from(marked), Buffer.from(marked, 'utf16le'), bigEndian(marked)])
      assert.is(read(bytes), text, bytes.toString('hex'));
  }
});
Text('keeps every character after the first byte order mark', () => {
  for (const text of ['\ufeffa', 'a\0b\0', '\0', '\ufffd']) assert.is(read(Buffer.from(`\ufeff${text}`)), text);
});
Text('may contain control characters, as long as it does not look like UTF-16', () => {
  for (const text of ['\0', 'a\0', 'key\0value\0', '\0\0\0\0', '8=FIX.4.2\u00019=12\u0001', '\u0001'.repeat(100)])
    assert.is(read(Buffer.from(text)), text, JSON.stringify(text));
});
Text('is refused if it is UTF-32, or UTF-16 without a byte order mark', () => {
  for (const text of ['hi', 'hello', '“Hi” – it’s me', 'привет', 'مرحبا', 'café'])
    for (const bytes of [Buffer.from(text, 'utf16le'), bigEndian(text)])
      assert.match(read(bytes), /^NOT_UTF8: it looks like UTF-16 without/, text);
  assert.match(read(Buffer.from('h\0\0\0i\0\0\0')), /^NOT_UTF8/);
  assert.is(read(Buffer.from('fffe00006800000069000000', 'hex')), 'NOT_UTF8: it is UTF-32');
});
Text('is refused if it is UTF-16 whose NULs `curl --data @file` has stripped, which would decode as Chinese', () => {
  for (const rest of ['one', 'test', 'onetwo', 'Hello there 2'])
    assert.match(read(Buffer.from(`\xff\xfe${rest}`, 'latin1')), /^NOT_UTF8: .*--data-binary/, rest);
});
Text('in any other encoding is refused with the position of the error', () => {
  for (const [bytes, place] of [
    ['caf\xe9 \x805', 'byte 4 of line 1'],
    ['one\r\n\xef\xbf', 'byte 1 of line 2'],
    ['\xef\xbf\xbd\n\nna\xefve', 'byte 3 of line 3'],
    ['\xed\xa0\x80', 'byte 1 of line 1'],
    ['\xff', 'byte 1 of line 1'],
  ] as const)
    assert.is(read(Buffer.from(bytes, 'latin1')), `NOT_UTF8: ${place} is not UTF-8`);
  const half = utf8Of(Buffer.from('\ufeffa\nb\ud800', 'utf16le'));
  assert.equal((half as HttpError).fields, { line: 2 });
});
Text.run();
