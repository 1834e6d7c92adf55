/** Input files as people save them. test/docs/savedFiles.slow.test.ts runs docs/append.mjs on the same ones. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LineSplitter } from '../../command/shared/lines.ts';
import { piecesOf } from '../../command/shared/pieces.ts';
import { jsonTexts, plainTexts, type TextReader } from '../../command/shared/texts.ts';
import { visible } from '../../server/logging/visible.ts';

function textsIn(file: Buffer, readerOf: (name: string) => TextReader, pieceBytes = file.length): string[] {
  const cutter = new LineSplitter('x.txt');
  const read = readerOf('x.txt');
  const texts: string[] = [];
  for (let at = 0; at < file.length; at += pieceBytes)
    texts.push(...read(cutter.take(file.subarray(at, at + pieceBytes))));
  return [...texts, ...read(cutter.end())];
}

const marked = (text: string): Buffer => Buffer.from(`\ufeff${text}`);
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');
const cp1252 = (text: string): Buffer => Buffer.from(text.replaceAll('€', '\x80'), 'latin1');
const lines = ['café €5', '', ' two  ', '三\u0a00\u000b\u2028', '\ufeffmarked'];

const Texts = suite('messages in files');

Texts('are the same with a byte order mark, and for every line end and chunk size', () => {
  const clean = `${lines.join('\n')}\n`;
  const windows = `${clean}\n\n`.replaceAll('\n', '\r\n');
  const files = [
    Buffer.from(clean),
    Buffer.from(clean.trimEnd()),
    marked(windows),
    Buffer.from(clean.replaceAll('\n', '\r')),
    Buffer.from(clean.replace('\n\n', '\r\r\n')),
  ];
  for (const file of files) {
    for (const pieceBytes of [1, 2, 3, 5, file.length]) assert.equal(textsIn(file, plainTexts, pieceBytes), lines);
  }
  for (const empty of ['', '\n', '\r\n\r\n', '\r']) assert.equal(textsIn(Buffer.from(empty), plainTexts), []);
});
Texts('can be NDJSON, with one string or object per line', () => {
  const file = '\ufeff"one"\r\n\n{"message": "two"}\n\ufeff"\\u0000"\n \t\n';
  assert.equal(textsIn(Buffer.from(file), jsonTexts), ['one', 'two', '\0']);
  assert.equal(textsIn(Buffer.from('"a\\rb"\r"c"\r'), jsonTexts), ['a\rb', 'c']);
});
Texts('are rejected with a line number if they are invalid', () => {
  const faults: readonly (readonly [Buffer, (name: string) => TextReader, string])[] = [
    [cp1252('one\ncafé €5\n'), plainTexts, 'x.txt, line 2: this is not UTF-8. Save the file as UTF-8'],
    [
      Buffer.from('1\n2\n', 'utf16le'),
      plainTexts,
      'x.txt, line 1: it contains NUL bytes, as UTF-16 does. Save the file as UTF-8',
    ],
    [
      Buffer.from('да\n', 'utf16le'),
      plainTexts,
      'x.txt, line 2: it contains NUL bytes, as UTF-16 does. Save the file as UTF-8',
    ],
    [utf16('one\ntwo'), plainTexts, 'x.txt, line 1: this is not UTF-8. Save the file as UTF-8'],
    [Buffer.from(`one\n${'é'.repeat(600_000)}`), plainTexts, 'x.txt, line 2: a message is at most 1 MiB'],
    [Buffer.alloc(17 * 1024 * 1024, 'x'), plainTexts, 'x.txt, line 1: it is longer than any message'],
    [
      Buffer.from('"one"\n\n["two"]'),
      jsonTexts,
      'x.txt, line 3: this is not a message. Each line must be "text" or {"message": "text"}',
    ],
    [Buffer.from('"\\ud800"'), jsonTexts, 'x.txt, line 1: the message contains an unpaired surrogate'],
  ];
  for (const [file, reader, words] of faults) {
    assert.throws(
      () => textsIn(file, reader),
      (error: Error) => error.message === words,
      words,
    );
  }
  assert.throws(() => textsIn(Buffer.from('"one"\ntwo'), jsonTexts), /^x\.txt, line 2: this is not JSON: /);
});
Texts('are grouped into batches that fit in a request', () => {
  const many = piecesOf(Array.from({ length: 12_000 }, (_, i) => `${i}`));
  assert.equal([many.map(({ length }) => length), many.flat().at(-1)], [[5000, 5000, 2000], '11999']);
  const large = ['a', 'x'.repeat(1024 * 1024), 'b', 'c'];
  assert.equal(piecesOf(large), [['a'], [large[1]], ['b', 'c']]);
  assert.equal(piecesOf([]), []);
});
Texts('do not move the cursor of a terminal', () => {
  assert.is(visible('a\tb\x1b[2J\r\n\x7f\x9b é😀'), 'a\tb\\x1b[2J\\x0d\\x0a\\x7f\\x9b é😀');
  assert.is(JSON.parse(visible(JSON.stringify('\x9b\x1b'), true)), '\x9b\x1b');
});
Texts.run();
