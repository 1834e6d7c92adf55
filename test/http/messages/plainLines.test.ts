import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { HttpError } from '../../../api/errors.ts';
import { parseBatch } from '../../../http/messages/requests.ts';
import { isFull } from '../../support/seeds.ts';

const Lines = suite('fast path for unescaped messages');

function read(body: string): unknown {
  const said = parseBatch('ndjson', Buffer.from(body));
  return said instanceof HttpError ? [said.code, said.detail] : said.map(String);
}
/** A trailing empty line changes nothing, but it disables the fast path, so the JSON parser handles the body. */
const assertSame = (body: string): void => assert.equal(read(body), read(`${body}\n`));

Lines('gives the same results and errors as the parser for NDJSON', async () => {
  const unit = fc.constantFrom(...'an !#[]{},é中😀\x7f\ufeff\u2028"\\\t\r\n\x1f');
  const lines = fc.array(fc.string({ unit, maxLength: 4 }), { minLength: 1, maxLength: 3 });
  const property = fc.property(lines, (texts) => assertSame(texts.map((text) => `"${text}"\n`).join('')));
  await fc.assert(property, { seed: 1, numRuns: isFull ? 3000 : 500 });
});

Lines('enforces the same limits', () => {
  for (const count of [10_000, 10_001]) assertSame('"a"\n'.repeat(count));
  for (const bytes of [2 ** 20 - 3, 2 ** 20, 2 ** 20 + 1]) assertSame(`"${'a'.repeat(bytes)}"\n`);
});

Lines.run();
