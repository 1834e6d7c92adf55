import fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Refusal } from '../../../http/answer/errors.ts';
import { parseBatch } from '../../../http/messages/requests.ts';

const Lines = suite('lines that are taken without a parser');

function read(body: string): unknown {
  const said = parseBatch('ndjson', Buffer.from(body));
  return said instanceof Refusal ? [said.code, said.detail] : said.map(String);
}
/** An empty line at the end means nothing, and leaves all to the parser. */
const assertSame = (body: string): void => assert.equal(read(body), read(`${body}\n`));

Lines('mean what they mean to the parser, faults included', () => {
  const unit = fc.constantFrom(...'an !#[]{},é中😀\x7f\ufeff\u2028"\\\t\r\n\x1f');
  const lines = fc.array(fc.string({ unit, maxLength: 4 }), { minLength: 1, maxLength: 3 });
  const property = fc.property(lines, (texts) => assertSame(texts.map((text) => `"${text}"\n`).join('')));
  fc.assert(property, { seed: 1, numRuns: 3000 });
});

Lines('have the same bounds', () => {
  for (const count of [10_000, 10_001]) assertSame('"a"\n'.repeat(count));
  for (const bytes of [2 ** 20 - 3, 2 ** 20, 2 ** 20 + 1]) assertSame(`"${'a'.repeat(bytes)}"\n`);
});

Lines.run();
