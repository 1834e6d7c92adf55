/** The name of a stream in a path. Pure. */
import { maxTextBytes, nameError } from '../database/schema/limits.ts';
import { HttpError, orThrow } from './errors.ts';
import type { Field } from './schema/fields.ts';
import * as field from './schema/fields.ts';

/** Node presents raw bytes as Latin-1. */
const escapeByte = (byte: string): string => `%${byte.charCodeAt(0).toString(16)}`;

/** `text` is still percent-encoded. A prefix is `*`, or a name followed by `/*`. */
export function decodedName(text: string, allowsPrefix = false): string | HttpError {
  try {
    const name = /[%\x80-\xff]/.test(text) ? decodeURIComponent(text.replace(/[\x80-\xff]/g, escapeByte)) : text;
    const error = allowsPrefix && name === '*' ? null : nameError(allowsPrefix ? name.replace(/\/\*$/, '') : name);
    return error === null ? name : new HttpError('STREAM_NAME_INVALID', error);
  } catch {
    return new HttpError('STREAM_NAME_INVALID', 'a stream name must be percent-encoded UTF-8');
  }
}

export const nameInPath: Field<string, string> = {
  ...field.text('A path such as `chat/tea`, without `*`, control characters, or empty, `.` or `..` parts.', {
    maxBytes: maxTextBytes,
  }),
  fromText: (text) => orThrow(decodedName(text)),
};

export const nameOrPrefixInPath: Field<string, string> = {
  ...field.text('A stream. `chat/*` reads envelopes of all streams below `chat/`, and `*` of all streams.', {
    maxBytes: maxTextBytes + '/*'.length,
  }),
  fromText: (text) => orThrow(decodedName(text, true)),
};
