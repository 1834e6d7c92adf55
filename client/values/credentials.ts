/**
 * Decides which headers and which parts of a URL may hold a credential. In doubt, they do. Pure.
 *
 * Every text of an error that is stored or printed goes through `withoutCredentials`. Other values, such as a presigned URL, stay exact.
 */

const secretNames = /auth|cookie|token|key|secret|session|signature|credential|passw|jwt|[cx]srf/i;
/** As in the header `location`, which may hold a signed URL. */
const secretUrls = /\?\S*=|\/\/[^\s/]*@/;

const shortNumber = /^-?\d{1,3}(\.\d{1,3})?$/;
const duration = /^(\d{1,9}(\.\d{1,9})? ?(ns|us|µs|ms|s|m|h|d)){1,4}$/;
const time = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d[\d:.]{0,13} ?(Z|UTC|[+-]\d\d:?\d\d)?$/;
/** A longer number could be a PIN or the id of a session, so the name of its header must say that it measures something. */
const number = /^-?\d{1,15}(\.\d{1,9})?$/;
const measures =
  /\b((rate)?limit|remaining|left|reset|retry|count|used|usage|quota|total|cost|balance|expir[a-z]+|ttl|timeout|age|lifetime|duration|seconds|ms|tokens)\b/i;

const isFigure = (name: string, text: string): boolean =>
  [shortNumber, duration, time].some((form) => form.test(text)) ||
  (number.test(text) && measures.test(name.replaceAll('_', '-')));

/** These are compared without case and punctuation, so `per_page`, `perPage` and `page[size]` are all among them. */
const pagingNames =
  /^(page(number|size|token|info|limit|offset|cursor|after|before)?|perpage|limit|offset|(next)?cursor|after|before|startingafter|endingbefore|since(id)?|maxid|maxresults|start(at|index)?|skip(token)?|top|first|last|count|size|sort|order|direction)$/;
/** A value must not be able to hold a further query, even an encoded one. */
const pagingValue = /^([\w.:,+=~-]|%(2[BCF0]|3[AD]))*$/i;

/** `query` begins with its question mark. */
const isOnlyPaging = (query: string): boolean =>
  query
    .slice(1)
    .split('&')
    .every((parameter) => {
      const [, name = '', value = ''] = /^([^=]*)=(.*)$/.exec(parameter) ?? [];
      return pagingNames.test(name.toLowerCase().replace(/%(5b|5d|24)|[-_$[\]]/g, '')) && pagingValue.test(value);
    });

export function mayHoldCredential(header: string, text: string): boolean {
  if (secretNames.test(header)) return !isFigure(header, text);
  // In the header `link`, each URL ends at a ">".
  return secretUrls.test(text.replace(/\?[^\s>]+/g, (query) => (isOnlyPaging(query) ? '' : query)));
}

/** The search ends at the last "@", so that it takes linear time. */
const withoutUserInfo = (text: string): string =>
  text.replace(/^.*@/, (start) => start.replace(/\/\/[^/:]*(:.*)?@/g, '//…@'));

/** Cuts the user info and the query from each URL in a text. A query that only chooses a page stays. */
export const withoutQueries = (text: string): string =>
  text.replace(/\/\/[^\s?"]+/g, withoutUserInfo).replace(/\?[^\s"]+/g, (query) => (isOnlyPaging(query) ? query : '?…'));

/**
 * Removes what HTTP clients put into the message or the stack of an error: the secrets of URLs, and the values of headers. A question
 * mark begins a query only in a word that has a slash or an equals sign.
 */
export const withoutCredentials = (text: string): string =>
  text
    .replace(/^([^"]*)".*"(?= is an invalid header value)/s, '$1"…"')
    .replace(/\b(Bearer|Basic) (?![a-z]+\b(?![.~+/=-]\w))[\w.~+/=-]{8,}/g, '$1 …')
    .replace(/[^\s"]+/g, (word) => (/[/=]/.test(word) ? withoutQueries(word) : word));
