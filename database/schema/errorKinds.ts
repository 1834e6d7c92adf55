/** Errors often name the job's own order or address. Those that differ only in such words are of one kind. Pure. */

/** A number from 400 to 599 is an HTTP status if it opens the message, or follows a word that announces one. */
const statusPattern =
  /(?:^|(?:status|code|http|error|failed|fetch|answered|responded|response|returned|with)\W{1,3})([45]\d\d)\b/i;

/** Replaces each word that has a digit or an @ with `*`, except for a status. */
export function kindOfError(error: string): string {
  const status = statusPattern.exec(error)?.[1];
  return error.replace(/[\w.@+-]+/g, (word) => (/[\d@]/.test(word) && word !== status ? '*' : word)) || '*';
}
