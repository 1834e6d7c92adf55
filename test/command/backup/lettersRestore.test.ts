/** A backup can hold more finished dead letters than fit into a kept stream. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ListedGroup } from '../../../api/groupStatus.ts';
import { LettersRestore } from '../../../command/backup/lettersRestore.ts';
import type { StreamPiece } from '../../../command/backup/streamsFile.ts';
import { erasedLetter } from '../../../database/schema/letters.ts';
import { streamLimits } from '../../../database/schema/limits.ts';

const Letters = suite('restoring dead letters');

Letters('erases the finished ones only if the stream would be too large', () => {
  const letters: ListedGroup['letters'] = { finished_to: '1', finished: ['3'], replaying: [] };
  const restore = new LettersRestore({ group: 'g', letters } as ListedGroup);
  const letter = Buffer.alloc(2 ** 20);
  const piece: StreamPiece = {
    settings: { stream: 'dead/g', content_type: 'application/json', keep: true, closed: false },
    offsets: ['1', '2', '3'],
    values: [letter, letter, letter],
    isLast: false,
    timers: [],
    positions: [],
  };
  const erased = () => restore.fit(piece).values.map((value) => value === erasedLetter);
  restore.learn(piece);
  assert.equal(erased(), [false, false, false]);
  for (let bytes = 0; bytes < streamLimits.keptBytes; bytes += 3 * letter.length) restore.learn(piece);
  assert.equal(erased(), [true, false, true]);
});

Letters.run();
