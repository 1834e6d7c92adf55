/** The messages in `dead/GROUP` (R56). letters.ts says what has become of them. Pure. */
import { maxBatchBytes } from '../../../protocol/formats/batch.ts';
import { membersIn, parsed } from '../../../protocol/formats/json.ts';
import type { StreamMessage } from '../../reading/reading.ts';
import { envelopeFieldsOf, parseOffset } from '../../schema/envelopes.ts';
import type { Position } from '../../schema/groupRows.ts';
import { nameError } from '../../schema/limits.ts';

/** Any message that a client wrote fits, even in base64. Only a dead letter of dead letters can be larger. */
export const maxLetterBytes = (maxBatchBytes * 3) / 4;

export interface Letter {
  readonly message: StreamMessage;
  /** Its members as JSON. Anyone with the right may append to `dead/GROUP`, so there may be none. */
  readonly members: ReadonlyMap<string, string>;
  readonly stream: string | null;
}

export function letterOf(message: StreamMessage): Letter {
  const members = membersIn(message.value) ?? new Map<string, string>();
  return { message, members, stream: streamIn(members) };
}

export function streamIn(members: Letter['members'] | undefined): string | null {
  const stream = parsed(members?.get('stream'));
  return typeof stream === 'string' && nameError(stream) === null ? stream : null;
}

/** The members of the envelope that the letter was made from. Returns null if it has none, as a note of lost messages does. */
export function originalOf({ members, stream }: Letter): string | null {
  const offset = parsed(members.get('offset'));
  const hasContent = members.has('value') !== members.has('base64');
  if (stream === null || typeof offset !== 'string' || parseOffset(offset) === undefined || !hasContent) return null;
  const names = ['stream', 'offset', 'time', 'value', 'base64'].filter((name) => members.has(name));
  return names.map((name) => `"${name}":${members.get(name)}`).join();
}

/** The members of the envelope that a worker gets. For a replay, `message` is the letter. */
export const deliveredFieldsOf = (message: StreamMessage, isReplay: boolean): string =>
  (isReplay && originalOf(letterOf(message))) || envelopeFieldsOf(message);

/** `fields` are the members of the envelope. `job` is a further member, if the message is a queue's job. */
export const deadLetterOf = (fields: string, { failures, error }: Position, job?: string): Buffer =>
  Buffer.from(`{${fields},"failures":${failures},"error":${JSON.stringify(error)}${job ? `,${job}` : ''}}`);
