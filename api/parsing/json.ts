/** Checks that a request's body is JSON. */
import { HttpError } from '../errors.ts';
import { hasMorePunctuationThan, jsonFaultAt } from './jsonFault.ts';
import { utf8Of } from './text.ts';

/** Validating a body with more values than this would block the process for too long. */
const maxPunctuation = 1_000_000;

/** Returns the body as valid JSON, without the white space around it. */
export function checkedJson(body: Buffer): string | HttpError {
  const bytes = utf8Of(body);
  if (bytes instanceof HttpError) return bytes;
  if (hasMorePunctuationThan(maxPunctuation, bytes))
    return new HttpError('BATCH_TOO_LARGE', `a body has at most ${maxPunctuation} JSON values and names`);
  const text = bytes.toString('utf8');
  try {
    JSON.parse(text);
    return text.trim();
  } catch {
    return new HttpError('MALFORMED_JSON', `the JSON is invalid at character ${jsonFaultAt(text) + 1}`);
  }
}
