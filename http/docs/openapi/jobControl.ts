/** An operator's calls to a consumer group. Their examples continue those of groups.ts, in which a message of `bank/b` has failed. */
import { maxListedLetters } from '../../groups/letterRoutes.ts';
import { answerOf, bodyErrors, example, groupParameter, writing } from './groups.ts';
import { keyParameters, lineLimit, query } from './parameters.ts';
import { schema } from './schemas.ts';
import { offsetOr, streamName } from './streamSchemas.ts';
import { readErrors, readParameters, writeParameters } from './streams.ts';
import { type Answer, jsonContent, linesAnswer, ndjson, type Operation } from './vocabulary.ts';

type Words = Pick<Operation, 'id' | 'summary' | 'description'>;

export const committed: Answer = { status: 204, description: 'The change is committed.', headers: ['Lamport-Time'] };

const call = (action: string, words: Words) =>
  ({ ...writing, ...words, method: 'POST', path: `/v1/groups/:name/${action}`, bodyOptional: true }) as const;

export const controlErrors = (action: string): Operation['errors'] =>
  action === 'resume' ? ['RESTORE_UNFINISHED'] : [];

const control = (action: string, words: Words): Operation => ({
  ...call(action, words),
  parameters: [groupParameter, ...writeParameters, ...keyParameters],
  body: jsonContent(schema('StreamChoice')),
  answers: [committed],
  errors: [...bodyErrors, 'GROUP_NOT_FOUND', 'STREAM_NOT_FOUND', ...controlErrors(action)],
  examples: [example(`/v1/groups/audit/${action}`, { stream: 'bank/a' }, 204, undefined)],
});

const retry: Operation = {
  ...control('retry', {
    id: 'retryStream',
    summary: { en: 'End back-offs', es: 'Terminar las esperas' },
    description:
      'Ends the back-off of one stream now, if it has one. With `all`, it ends those of all streams. That can take several writes, so it takes no `Idempotency-Key`.',
  }),
  body: jsonContent(schema('RetryChoice')),
  bodyOptional: false,
  answers: [answerOf(200, 'With `all`, the changes are committed.', 'StreamCount'), committed],
};

const take = (action: string, words: Words): Operation => ({
  ...call(action, words),
  parameters: [groupParameter, ...writeParameters],
  body: jsonContent(schema('LetterChoice')),
  answers: [answerOf(200, 'The change is committed. After an error, repeat the call for the rest.', 'LetterCount')],
  errors: [...bodyErrors, 'GROUP_NOT_FOUND', 'STREAM_NOT_FOUND', 'LETTER_LIMIT', 'OFFSET_GONE', 'ARCHIVE_UNAVAILABLE'],
  examples: [example(`/v1/groups/audit/${action}`, { stream: 'bank/b' }, 200, { letters: 0 })],
});

const listLetters: Operation = {
  id: 'listDeadLetters',
  method: 'GET',
  path: '/v1/groups/:name/dead',
  group: 'groups',
  right: 'read',
  summary: { en: 'List dead letters', es: 'Listar los mensajes muertos' },
  description:
    'Returns the dead letters that have been neither replayed nor discarded, oldest first. Continue with `after` until a page is ' +
    "empty. It needs the right to read the group's streams and `dead/GROUP`.",
  parameters: [
    groupParameter,
    query('stream', streamName, 'Return only the letters from this stream.'),
    query('contains', { type: 'string' }, 'Return only the letters whose stream, error or value contains this text.'),
    query('replaying', { type: 'boolean' }, 'With `true`, also return the letters that wait for their replay.'),
    query(
      'orphaned',
      { type: 'boolean' },
      'With `true`, return only the letters that wait for their replay and whose stream was gone when it was requested.',
    ),
    query('after', offsetOr(), 'Return only the letters after this one.'),
    lineLimit(maxListedLetters),
    ...readParameters,
  ],
  answers: [linesAnswer('One line per letter.', schema('DeadLetter'))],
  errors: [...readErrors, 'UNKNOWN_PARAMETER', 'GROUP_NOT_FOUND', 'OFFSET_GONE', 'ARCHIVE_UNAVAILABLE'],
  examples: [{ path: '/v1/groups/audit/dead', status: 200, type: ndjson, answer: '' }],
};

const restore: Operation = {
  ...writing,
  id: 'restoreGroups',
  method: 'POST',
  path: '/v1/restore',
  summary: { en: 'Restore the positions of groups', es: 'Restaurar las posiciones de los grupos' },
  description:
    'Moves paused groups forward to the positions of a backup, and resumes groups, in one write. A position that its group has ' +
    'already reached stays as it is. `distributed-log restore` makes this call. It needs log format 7, and for each group the ' +
    'right to read its streams and to write `dead/GROUP`.',
  parameters: writeParameters,
  body: jsonContent(schema('Restoration')),
  bodyOptional: true,
  answers: [committed],
  errors: [...bodyErrors, 'GROUP_NOT_FOUND', 'STREAM_NOT_FOUND', 'GROUP_RUNNING', 'GROUP_DIFFERS', 'GROUP_LIMIT'],
  examples: [example('/v1/restore', { resume: ['audit'] }, 204, undefined)],
};

export const controlOperations: readonly Operation[] = [
  control('pause', {
    id: 'pauseGroup',
    summary: { en: 'Pause a group or a stream', es: 'Pausar un grupo o un flujo' },
    description:
      'Grants no further leases on this stream or, without one, on any. Leases that workers hold run to their end.',
  }),
  control('resume', {
    id: 'resumeGroup',
    summary: { en: 'Resume a group or a stream', es: 'Reanudar un grupo o un flujo' },
    description:
      'Ends a pause. Resuming the group also ends its holds, but does not resume the streams that were paused one by one.',
  }),
  retry,
  listLetters,
  take('replay', {
    id: 'replayDeadLetters',
    summary: { en: 'Replay dead letters', es: 'Reintentar los mensajes muertos' },
    description:
      'Delivers dead letters again, to this group only, with their original stream, offset and value, and with all their tries. ' +
      "They go ahead of their stream's next message. Notes of lost messages stay until they are discarded.",
  }),
  take('discard', {
    id: 'discardDeadLetters',
    summary: { en: 'Discard dead letters', es: 'Descartar los mensajes muertos' },
    description: 'Gives up on dead letters, so that they no longer count and cannot be replayed.',
  }),
  restore,
];
