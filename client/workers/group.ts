/** Implements `group()`: an operator's calls to a consumer group. Only the full client has them. */

import { asRecord, isInteger } from '../../protocol/unknown.ts';
import { InvalidAnswer } from '../common/errors.ts';
import { callOptions, checkOptions } from '../common/options.ts';
import { confirmed, jsonType, keyFor, type StreamSource, write } from '../streams/calls.ts';
import { envelopeOf } from '../streams/envelope.ts';
import { askLines } from '../streams/lines.ts';
import type { CallOptions, DeadLetter, Group, LetterChoice } from '../types.ts';
import type { LetterJson } from '../wire.ts';
import { groupPathOf } from './groupCalls.ts';

/** A name that is present but undefined is a mistake, and must not choose everything. The node refuses it as null. */
const bodyOf = (choice: LetterChoice): string =>
  JSON.stringify(choice, (name, value) =>
    name === '' ? value : /^(stream|letter)$/.test(name) ? (value ?? null) : undefined,
  );

const streamOptions = ['stream', ...callOptions];

export function groupOf(sourceNow: () => StreamSource, name: string): Group {
  const path = groupPathOf(name);

  const control =
    (action: string) =>
    async (options: LetterChoice = {}): Promise<void> => {
      const source = sourceNow();
      const body = bodyOf(checkOptions(action, options, streamOptions));
      return write(source, options, {
        key: keyFor(source),
        call: (tryMs) => ({ path: `${path}/${action}?timeout=${tryMs}`, headers: jsonType, body }),
        read: confirmed,
      });
    };

  const take =
    (action: string) =>
    async (options: LetterChoice = {}): Promise<number> => {
      checkOptions(action, options, ['letter', ...streamOptions]);
      const source = sourceNow();
      const { timeoutMs = source.timeoutMs } = options;
      return write(source, options, {
        firstTryMs: timeoutMs / 2, // The node may have many letters to read.
        call: (tryMs) => ({ path: `${path}/${action}?timeout=${tryMs}`, headers: jsonType, body: bodyOf(options) }),
        read: async ({ response }) => {
          const { letters } = asRecord(await response.json());
          if (isInteger(letters)) return letters;
          throw new InvalidAnswer();
        },
      });
    };

  async function retry(options: CallOptions = {}): Promise<void> {
    // A `stream` that is undefined must not choose all streams.
    if ('stream' in checkOptions('retry', options, streamOptions)) return control('retry')(options);
    const source = sourceNow();
    const { timeoutMs = source.timeoutMs } = options;
    return write(source, options, {
      firstTryMs: timeoutMs / 2,
      call: (tryMs) => ({ path: `${path}/retry?timeout=${tryMs}`, headers: jsonType, body: '{"all":true}' }),
      read: async ({ response }) => {
        const { streams } = asRecord(await response.json());
        if (!isInteger(streams)) throw new InvalidAnswer();
      },
    });
  }

  async function* deadLetters<V>(options: LetterChoice = {}): AsyncIterable<DeadLetter<V>> {
    checkOptions('deadLetters', options, streamOptions);
    const query = new URLSearchParams(options.stream === undefined ? {} : { stream: options.stream });
    for (;;) {
      const page = await askLines<DeadLetter<V> & Pick<LetterJson, 'base64'>>(
        sourceNow(),
        `${path}/dead?${query}`,
        options,
        'letter',
      );
      if (page.length === 0) return;
      for (const { base64, ...letter } of page) {
        yield letter.offset === undefined ? letter : { ...letter, ...envelopeOf<V>({ ...letter, base64 }) };
        query.set('after', letter.letter);
      }
    }
  }

  return {
    pause: control('pause'),
    resume: control('resume'),
    retry,
    replay: take('replay'),
    discard: take('discard'),
    deadLetters,
  };
}
