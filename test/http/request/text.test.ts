/** Decoding text as an editor, shell or spreadsheet has saved it. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { HttpError } from '../../../api/errors.ts';
import { checkMessageBytes, decodeText } from '../../../api/parsing/text.ts';

const Text = suite('saved text');

const describe = (result: string | Buffer | HttpError): string =>
  result instanceof HttpError ? `${result.code}: ${result.detail}` : result.toString();

for (const read of [decodeText, checkMessageBytes]) {
  Text(`${read.name} drops one byte order mark, and keeps every other character`, () => {
    for (const text of [
      '',
      'one\r\ntwo\r\n',
      'café €5',
      '你好😀',
      ' \n a \n',
      '\ufffd',
      'some\0text\0',
      '8=FIX.4.2\u00019=12\u0001',
    ]) {
      assert.is(describe(read(Buffer.from(text))), text);
      assert.is(describe(read(Buffer.from(`\ufeff${text}`))), text);
    }
    assert.is(describe(read(Buffer.from('\ufeff\ufeffa'))), '\ufeffa');
  });
  Text(`${read.name} refuses other encodings, and names the line`, () => {
    for (const [bytes, line] of [
      ['caf\xe9 \x805', 1],
      ['one\r\n\xef\xbf', 2],
      ['\xef\xbf\xbd\n\nna\xefve', 3],
      ['\xed\xa0\x80', 1],
      ['\xff\xfeh\0i\0', 1],
      ['\xfe\xff\0h\0i', 1],
    ] as const)
      assert.is(describe(read(Buffer.from(bytes, 'latin1'))), `NOT_UTF8: line ${line} is not UTF-8`);
  });
}
Text.run();
