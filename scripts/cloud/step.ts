/**
 * A step of a plan. Most steps describe one cloud resource: the query that finds it, and the commands that create, correct and
 * remove it. This file has only data and pure functions, and run.ts executes the steps.
 *
 * A secret never appears in a command line or a file. It is passed on the command's stdin.
 */
export type Json = { readonly [name: string]: unknown };

/** The value of `secret` is fetched when the command runs. `shown` is the shell command that is printed in its place. */
export type Stdin = { readonly text: string } | { readonly secret: 'cluster' | 'token'; readonly shown: string };

export interface Command {
  readonly argv: readonly string[];
  readonly stdin?: Stdin;
  /** A command whose output is piped into this one, instead of `stdin`. */
  readonly from?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Streams the command's output to stderr. By default, output is shown only if the command fails. */
  readonly streams?: boolean;
  /** Matches transient errors, after which the command is retried for a few minutes. */
  readonly retryOn?: RegExp;
}

export interface Expectation {
  readonly what: string;
  readonly wanted: unknown;
  readonly of: (found: unknown) => unknown;
  /**
   * The command that corrects it, or a function if that depends on what was found. Without it, the resource must be recreated.
   */
  readonly fix?: Command | ((found: unknown) => readonly Command[]);
  /** What the user still has to do after the fix. */
  readonly note?: string;
}

export interface Look {
  readonly argv: readonly string[];
  /** For a resource that is only part of the query's result: whether it is there. By default, a successful query is enough. */
  readonly isThere?: (found: unknown) => boolean;
  readonly expects?: readonly Expectation[];
}

export interface Step {
  readonly title: string;
  /** A step without a lookup always runs. */
  readonly look?: Look;
  readonly make: readonly Command[];
  /** What the user should do if the step fails. By default, the advice is derived from gcloud's output. */
  readonly next?: string;
  /** Absent if removing another step's resource also removes this one. `goesWith` names that step. */
  readonly remove?: readonly Command[];
  readonly goesWith?: string;
  /** Whether the step lets more clients in, so that it must wait until the nodes have their tokens. */
  readonly opens?: boolean;
  /** What `destroy` keeps: 'data' and 'archive' unless told otherwise, and 'always' for what others may also use. */
  readonly keep?: 'data' | 'archive' | 'always';
}

export interface Difference {
  readonly expectation: Expectation;
  readonly found: unknown;
}

/** Compares values, ignoring the order of arrays and any extra properties in `found`. */
export function isAsWanted(found: unknown, wanted: unknown): boolean {
  if (Array.isArray(wanted)) {
    if (!Array.isArray(found) || found.length !== wanted.length) return false;
    return wanted.every((one) => found.some((other) => isAsWanted(other, one)));
  }
  if (typeof wanted === 'object' && wanted !== null) {
    if (typeof found !== 'object' || found === null) return false;
    return Object.entries(wanted).every(([name, value]) => isAsWanted((found as Json)[name], value));
  }
  // Google's JSON encodes some numbers as strings.
  return typeof wanted === 'number' ? Number(found) === wanted : (found ?? null) === wanted;
}

export const differencesOf = (found: unknown, { expects = [] }: Look): readonly Difference[] =>
  expects.flatMap((expectation) => {
    const value = expectation.of(found);
    return isAsWanted(value, expectation.wanted) ? [] : [{ expectation, found: value }];
  });

export function fixesOf({ expectation: { fix }, found }: Difference): readonly Command[] {
  if (typeof fix === 'function') return fix(found);
  return fix === undefined ? [] : [fix];
}

/** `https://…/zones/us-central1-a` -> `us-central1-a`. Other values are returned unchanged. */
export const lastPart = (url: unknown): unknown =>
  typeof url === 'string' ? url.slice(url.lastIndexOf('/') + 1) : url;
/** `lastPart` of a property that holds such a URL, or null if the property is missing. */
export const lastOf = (name: string) => (found: unknown) => lastPart(asObject(found)[name]) ?? null;

export const asArray = (value: unknown): readonly Json[] => (Array.isArray(value) ? (value as Json[]) : []);
export const asObject = (value: unknown): Json => (typeof value === 'object' && value !== null ? (value as Json) : {});

const plain = /^[\w@%+=:,./-]+$/;
/** Quotes an argument for pasting into a POSIX shell. In `--flag=value`, only the value is quoted. */
export function quoted(word: string): string {
  if (plain.test(word)) return word;
  const [, flag = '', value = word] = /^(--[\w-]+=)(.*)$/s.exec(word) ?? [];
  return `${flag}'${value.replaceAll("'", "'\\''")}'`;
}

/** The command as it would be typed in a shell. */
export function lineOf({ argv, stdin, from, env = {} }: Command, quote: (word: string) => string): string {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${quote(value)}`);
  const line = [...variables, ...argv.map(quote)].join(' ');
  if (from !== undefined) return `${from.map(quote).join(' ')} | ${line}`;
  if (stdin === undefined) return line;
  return `${'text' in stdin ? `printf %s ${quote(stdin.text)}` : stdin.shown} | ${line}`;
}
export const shellLine = (command: Command): string => lineOf(command, quoted);
