/** The schemas of named streams. */
import { maxTextBytes } from '../../../actors/protocol/streams/limits.ts';
import { defaultPriority, maxTenantBytes, worstPriority } from '../../../actors/protocol/streams/rows.ts';
import { ref, type Schema } from './legacySchema.ts';

const offsetForm = '\\d{16}_0{16}';
/** An offset, or one of the given words. */
export const offsetOr = (...words: readonly string[]): Schema => ({
  type: 'string',
  pattern: `^(${[offsetForm, ...words].join('|')})$`,
});
export const timeForms = 'RFC 3339, or a shorter form such as `2030-01-31 09:00+0530`';
export const streamName: Schema = { type: 'string', minLength: 1, maxLength: maxTextBytes };
export const notKept: Schema = {
  type: 'array',
  items: streamName,
  description:
    'The streams that already existed without the `keep` that was asked for. Retention can remove their messages.',
};
export const duplicates: Schema = {
  type: 'object',
  additionalProperties: streamName,
  description:
    'For each job that was dropped because of its `unique` key, its stream and that of the job which has the key.',
};

const stream: Schema = { ...streamName, description: 'The name of the stream.' };

export const tenant = (description: string): Schema => ({
  type: 'string',
  minLength: 1,
  maxLength: maxTenantBytes,
  description,
});
export const priority = (description: string): Schema => ({
  type: 'integer',
  minimum: 1,
  maximum: worstPriority,
  description,
});
export const listedRouting = {
  tenant: tenant('The tenant of the stream, if it has one.'),
  priority: priority(`The priority of the stream, if one was set. Otherwise it is ${defaultPriority}.`),
};

export const envelopePlace = { stream, offset: ref('Offset') };
export const time = (description: string): Schema => ({
  type: 'string',
  description: `${description} It is in RFC 3339 notation.`,
});
export const envelopeContent = {
  time: time('When the leader appended it, unless that was before log format 6.'),
  due: time('If a schedule appended it, the time for which that run was planned.'),
  value: { description: 'The message, in a JSON stream.' },
  base64: { type: 'string', description: 'The message, in any other stream.' },
} as const;
