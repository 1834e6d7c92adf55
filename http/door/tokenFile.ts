/**
 * Parses the file of named tokens. Pure. Each line has a name, the token's rights, and its digest:
 *
 *   anna        read,write,admin  sha256:9f86…
 *   prometheus  metrics           sha256:60303ae2…
 *
 * Extra spaces, empty lines and `#` comments are allowed. A name may appear twice, so that its token can be rotated. Errors never
 * quote an invalid line, because it might contain a real token.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { NamedToken } from './access.ts';
import { type Right, rights } from './rights.ts';

export const namePattern = /^[A-Za-z0-9][\w.@-]{0,63}$/;
export const nameAccepted = '1 to 64 of A-Z a-z 0-9 . _ @ -, a letter or digit first';
const digestPattern = /^sha256:([\da-f]{64})$/i;

/** Returns undefined if the list is empty or contains an unknown right. */
export function rightsIn(text: string): readonly Right[] | undefined {
  const words = text.split(/[\s,]+/).filter((word) => word !== '');
  const known = rights.filter((right) => words.includes(right));
  return words.length > 0 && words.every((word) => (rights as readonly string[]).includes(word)) ? known : undefined;
}

/** Throws an error that lists every invalid line by number. */
export function tokensIn(text: string): readonly NamedToken[] {
  const tokens = new Map<string, NamedToken>();
  const faults: string[] = [];
  for (const [at, line] of text.split(/\r\n|\r|\n/).entries()) {
    const words = line.replace(/(^|\s)#.*$/, '').trim();
    if (words === '') continue;
    const token = tokenIn(words);
    if (typeof token === 'string') faults.push(`line ${at + 1}: ${token}`);
    else if (tokens.has(token.digest)) faults.push(`line ${at + 1}: this digest stands above, too`);
    else tokens.set(token.digest, token);
  }
  if (faults.length > 0) throw new Error(faults.join('; '));
  return [...tokens.values()];
}

function tokenIn(words: string): NamedToken | string {
  const [, name = '', may = '', last = ''] = /^(\S+)\s+(\S.*?)\s+(\S+)$/.exec(words) ?? [];
  const digest = digestPattern.exec(last)?.[1]?.toLowerCase();
  const known = rightsIn(may);
  if (digest === undefined) return 'it is NAME RIGHTS sha256:DIGEST, as `distributed-log token` makes it';
  if (!namePattern.test(name)) return `a name is ${nameAccepted}`;
  if (known === undefined) return `the rights are some of ${rights.join(', ')}`;
  return { name, may: known, digest };
}

/** Generates a token, together with its line for the token file. */
export function makeToken(name: string, may: readonly Right[]): { readonly token: string; readonly line: string } {
  const token = `dlog_${randomBytes(32).toString('base64url')}`;
  const digest = createHash('sha256').update(token).digest('hex');
  return { token, line: `${name}  ${may.join(',')}  sha256:${digest}` };
}
