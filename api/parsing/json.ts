/** Checks that a request's body is JSON. */
import { HttpError } from '../errors.ts';
import { hasMorePunctuationThan } from './punctuation.ts';
import { decodeText, nulBytesDetail } from './text.ts';

/** Validating a body with more values than this would block the process for too long. */
const maxPunctuation = 1_000_000;

/** Returns the body as valid JSON, without the white space around it. */
export function checkedJson(body: Buffer): string | HttpError {
  const text = decodeText(body);
  if (text instanceof HttpError) return text;
  if (hasMorePunctuationThan(maxPunctuation, body))
    return new HttpError('BATCH_TOO_LARGE', `a body has at most ${maxPunctuation} JSON values and names`);
  try {
    JSON.parse(text);
    return text.trim();
  } catch (error) {
    return explainSyntaxError(text, error);
  }
}

/** Turns an error of `JSON.parse` into ours. Its message gives the position, or quotes the text around it. */
export function explainSyntaxError(text: string, error: unknown): HttpError {
  if (text.includes('\0')) return new HttpError('NOT_UTF8', nulBytesDetail);
  // The quotation may cut a surrogate pair in two.
  return new HttpError('MALFORMED_JSON', (error as SyntaxError).message.replace(/\p{Surrogate}/gu, '\ufffd'));
}
