/** Text handling: translations, number formats, table rows, commands to copy, and API errors. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LogError } from '../../client/index.ts';
import { consumerWords } from '../../ui/consumers/words.ts';
import { formats } from '../../ui/format.ts';
import { clusterWords } from '../../ui/membership/words.ts';
import { isCut, manyLines, nextRow, oneLine, rowWindow, shortened } from '../../ui/messages/rowWindow.ts';
import { matching } from '../../ui/messages/search.ts';
import { messageWords } from '../../ui/messages/words.ts';
import { networkWords } from '../../ui/network/words.ts';
import { curlOf, unsent } from '../../ui/overview/send.ts';
import { sendWords } from '../../ui/overview/sendWords.ts';
import { stepWords } from '../../ui/queues/steps/words.ts';
import { queueWords } from '../../ui/queues/words.ts';
import { languageFrom, words } from '../../ui/words.ts';
import { workflowWords } from '../../ui/workflows/words.ts';
import { aMessage } from '../support/fakeFeed.ts';

const Words = suite('translations');

Words('have the same keys in both languages, and none is empty', () => {
  const all = [
    words,
    networkWords,
    messageWords,
    clusterWords,
    consumerWords,
    workflowWords,
    queueWords,
    stepWords,
    sendWords,
  ];
  for (const { en, es } of all) assert.equal(Object.keys(en).sort(), Object.keys(es).sort());
  for (const dictionary of all.flatMap(({ en, es }) => [en, es])) {
    for (const [key, text] of Object.entries(dictionary)) assert.ok(typeof text === 'function' || text !== '', key);
  }
});

Words("use the browser's most preferred supported language", () => {
  assert.is(languageFrom(['es-MX', 'en']), 'es');
  assert.is(languageFrom(['fr', 'en-GB']), 'en');
  assert.is(languageFrom(['fr']), 'en');
  assert.is(languageFrom([]), 'en');
});

const Formats = suite('formats');

Formats('write numbers as each language does', () => {
  assert.is(formats('en').count(1_284_311), '1,284,311');
  assert.is(formats('es').count(1_284_311), '1.284.311');
  assert.is(formats('es').count(1234), '1.234');
});

Formats('show durations with a useful precision', () => {
  const { duration, span } = formats('en');
  assert.equal([0.4234, 4.26, 42.6, 4260].map(duration), ['0.42 ms', '4.3 ms', '43 ms', '4.3 s']);
  assert.equal([1234, 42_000, 600_000, 10_800_000].map(span), ['1.2 s', '42 s', '10 min', '3 h']);
});

Formats('are created on first use, because creating all of them delays the first paint', () => {
  const { NumberFormat } = Intl;
  let made = 0;
  Intl.NumberFormat = class extends NumberFormat {
    constructor(...given: ConstructorParameters<typeof NumberFormat>) {
      super(...given);
      made++;
    }
  } as typeof NumberFormat;
  try {
    const { count } = formats('es-AR' as 'es');
    assert.is(made, 0);
    assert.equal([count(1), count(2), made], ['1', '2', 1]);
  } finally {
    Intl.NumberFormat = NumberFormat;
  }
});

Formats('keep one decimal place in "1 of N" while N is small', () => {
  assert.equal([1.26, 30.8, 1250].map(formats('en').ratio), ['1.3', '31', '1,250']);
});

const Rows = suite('table rows');

Rows('are rendered only in the viewport, plus a small margin', () => {
  assert.equal(rowWindow(0, 320, 32, 5000), { first: 0, end: 18 });
  assert.equal(rowWindow(32_000, 320, 32, 5000), { first: 992, end: 1018 });
  assert.equal(rowWindow(32_000, 320, 32, 3), { first: 0, end: 3 });
  assert.equal(rowWindow(0, 320, 32, 0), { first: 0, end: 0 });
});

Rows('are navigated by keyboard from the first visible one, and never past either end', () => {
  const list = { top: 3200, height: 320, row: 32, rows: 1000 };
  const walk = (from: number | null, ...keys: readonly string[]): readonly (number | null)[] =>
    keys.map((key) => nextRow(key, from, list));
  assert.equal(walk(null, 'ArrowDown', 'ArrowUp', 'PageDown', 'End'), [100, 100, null, null]);
  assert.equal(walk(100, 'ArrowDown', 'ArrowUp', 'PageDown', 'PageUp', 'Home', 'End'), [101, 99, 109, 91, 0, 999]);
  assert.equal([...walk(0, 'ArrowUp'), ...walk(999, 'ArrowDown', 'Tab')], [0, 999, null]);
  assert.is(nextRow('ArrowDown', null, { ...list, rows: 0 }), null);
});

Rows('are found by content, id or node, and by violation', () => {
  const rows = [aMessage(17), aMessage(18, { content: 'Paid 17', violation: true }), aMessage(19)];
  const found = (text: string, onlyViolations = false): number[] =>
    matching(rows, { text, onlyViolations }).map(({ id }) => id);
  assert.equal(found(''), [17, 18, 19]);
  assert.equal(found('paid'), [18]);
  assert.equal(found(' 17 '), [17, 18]);
  assert.equal(found('', true), [18]);
  assert.equal(found(String(rows[0]?.origin)).includes(17), true);
});

Rows('reveal control and bidirectional characters, and leave markup as it is', () => {
  assert.is(oneLine('a\tb\u0000c\r\nd'), 'a⟨U+0009⟩b⟨U+0000⟩c↵d');
  assert.is(manyLines('a\tb\u0000c\r\nd\n\u202Ee'), 'a\tb⟨U+0000⟩c\nd\n⟨U+202E⟩e');
  assert.is(oneLine('safe\u202Egpj.exe'), 'safe⟨U+202E⟩gpj.exe');
  assert.is(oneLine('<b onclick="x">&amp;</b>'), '<b onclick="x">&amp;</b>');
  assert.is(oneLine('árbol 🌳 שלום'), 'árbol 🌳 שלום');
});

Rows('are truncated as in the feed, or to the text around a match', () => {
  assert.is(shortened(aMessage(7, { content: '🌳'.repeat(300) })).content, '🌳'.repeat(200));
  const [found] = matching([aMessage(7, { content: `${'x'.repeat(5000)}a.(Needle` })], {
    text: 'a.(needle',
    onlyViolations: false,
  });
  assert.is(found?.content, `…${'x'.repeat(16)}a.(Needle`);
});

const Command = suite('command to copy');

Command('is a curl call with the message in quotes', () => {
  assert.is(
    curlOf('http://n1:8001/', 'text/plain', "it's", false),
    "curl --header 'content-type: text/plain' --data-raw 'it'\\''s' 'http://n1:8001/'",
  );
});

Command("refers to the token's variable instead of its value", () => {
  assert.ok(curlOf('http://n1/', 'text/plain', 'x', true).includes('Bearer $API_TOKEN'));
});

const Answer = suite('an API error');

Answer('says whether the message may have been written', () => {
  const details = { outcome: 'unknown', hint: 'Retry.' } as const;
  assert.equal(unsent(new LogError('OUTCOME_UNKNOWN', 'Outcome unknown', details)), {
    kind: 'failed',
    code: 'OUTCOME_UNKNOWN',
    error: 'Outcome unknown',
    hint: 'Retry.',
    mayBeIn: true,
  });
  assert.is(unsent(new LogError('NO_LEADER', 'No leader: why', { outcome: 'not_done' })).mayBeIn, false);
  assert.equal(unsent(new TypeError('no module')), {
    kind: 'failed',
    code: null,
    error: 'no module',
    hint: null,
    mayBeIn: false,
  });
});

Rows('detect a truncated message in any writing system', () => {
  for (const content of ['', 'plain', 'añ', '日本語', '😀 and more', '\u{10ffff}']) {
    const bytes = Buffer.byteLength(content);
    assert.is(isCut({ content, bytes }), false, content);
    assert.is(isCut({ content, bytes: bytes + 1 }), true, content);
  }
});

for (const each of [Words, Formats, Rows, Command, Answer]) each.run();
