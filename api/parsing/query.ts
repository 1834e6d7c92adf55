/**
 * Parses a URL's query and the numbers in it. Pure.
 *
 * Ambiguous input is refused, never guessed at: bad escapes, invalid UTF-8, a repeated parameter, or stray characters in a
 * number. Calls that read or write messages also refuse unknown parameters, so that a misspelled `limit` does not return the
 * whole log.
 */
import { HttpError, invalid } from '../errors.ts';
import { decodeText } from './text.ts';

export type Query = ReadonlyMap<string, string>;

/** No call takes more than ten parameters, but a form of a few megabytes could hold a million. */
const maxPairs = 1000;
const none: Query = new Map();

/** `text` is a query or an application/x-www-form-urlencoded body: `a=1&b=2`, with plus for space. */
export function parseForm(text: string): Query | HttpError {
  const query = new Map<string, string>();
  const pairs = text.split('&', maxPairs + 1);
  if (pairs.length > maxPairs) return invalid(`more than ${maxPairs} parameters`);
  for (const pair of pairs) {
    if (pair === '') continue;
    const equals = pair.indexOf('=');
    const name = decode(equals < 0 ? pair : pair.slice(0, equals));
    const value = decode(equals < 0 ? '' : pair.slice(equals + 1));
    if (name === undefined || value === undefined) {
      return new HttpError('MALFORMED_URL', `cannot decode ${JSON.stringify(pair.slice(0, 60))}`);
    }
    if (query.has(name)) return invalid(`${nameIn(name)} was given twice`);
    query.set(name, value);
  }
  return query;
}

function decode(text: string): string | undefined {
  if (!/[%+]/.test(text)) return text;
  try {
    return decodeURIComponent(text.includes('+') ? text.replaceAll('+', ' ') : text);
  } catch {
    return undefined;
  }
}

export function parseQuery(url: string): Query | HttpError {
  const at = url.indexOf('?');
  if (at < 0) return none;
  if (/^[ -~]*$/.test(url)) return parseForm(url.slice(at + 1));
  // Node presents raw bytes as Latin-1. curl sends what the user typed, which is normally UTF-8.
  const query = decodeText(Buffer.from(url.slice(at + 1), 'latin1'));
  return query instanceof HttpError ? new HttpError('MALFORMED_URL', 'the query is not UTF-8') : parseForm(query);
}

/** Returns the URL's query with only these parameters. The others are dropped without being decoded. */
export function withOnly(names: readonly string[], url: string): string {
  const pairs = url.slice(url.indexOf('?') + 1).split('&');
  return `?${pairs.filter((pair) => names.includes(pair.split('=', 1)[0] as string)).join('&')}`;
}

/** The hint for a parameter name that is really the rest of a message, after an unescaped ampersand. */
export const ampersandAdvice = 'encode & in a message as %26, as curl --data-urlencode does';

/** Parses the query, and refuses any parameter that is not in `known`. */
export function parametersOf(url: string, known: readonly string[]): Query | HttpError {
  const query = parseQuery(url);
  if (query instanceof HttpError) return query;
  for (const [name, value] of query) {
    if (known.includes(name)) continue;
    const advice = value === '' && query.has('message') ? `; ${ampersandAdvice}` : '';
    const detail = `${nameIn(name)} is not a parameter of this endpoint, which accepts ${known.join(', ')}${advice}`;
    return new HttpError('UNKNOWN_PARAMETER', detail);
  }
  return query;
}

export const nameIn = (name: string): string => JSON.stringify(name.slice(0, 60));

/** Accepts only up to 16 decimal digits, so `1e3`, ` 1`, `+1`, `0x1` and `1.0` are rejected. */
export function parseInteger(text: string): number | undefined {
  if (text.length === 0 || text.length > 16) return undefined;
  let value = 0;
  for (let i = 0; i < text.length; i++) {
    const digit = text.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  return Number.isSafeInteger(value) ? value : undefined;
}

export const defaultTimeoutMs = 10_000;
export const maxTimeoutMs = 60_000;
