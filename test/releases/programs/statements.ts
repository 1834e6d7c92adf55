/**
 * Splits a TypeScript file into its top-level statements. Pure.
 *
 * This is no parser. It relies on our formatter, which starts only top-level statements in the first column.
 */

/** A name that a file imports. */
export interface Binding {
  readonly local: string;
  readonly imported: string;
  /** As written, such as `type A as B`. */
  readonly text: string;
}

export interface Statement {
  /** Includes the blank lines and comments that follow it, so the texts of all statements add up to the file. */
  readonly text: string;
  /** The text without comments, and with single spaces. It is empty for the comment at the top of the file. */
  readonly code: string;
  readonly declares: readonly string[];
  /** The names that it may refer to. A local name or a key that looks like a top-level name is included. */
  readonly mentions: ReadonlySet<string>;
  /** Set if it is an import. */
  readonly from: string | undefined;
  readonly bindings: readonly Binding[];
}

const commentsAndStrings = /\/\*[\s\S]*?\*\/|(?<!\\)\/\/.*|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`/g;
const declaration = /^(?:export )?(?:async )?(?:const|let|function\*?|class|interface|type) (\w+|\[.*?\]|\{.*?\})/;

/** The source without comments, and with single spaces. */
export const codeOf = (source: string): string =>
  source
    .replace(commentsAndStrings, (token) => (token.startsWith('/') ? '' : token))
    .replace(/\s+/g, ' ')
    .trim();

function bindingsOf(code: string): Binding[] {
  const namespace = /^import (?:type )?\* as (\w+)/.exec(code)?.[1];
  if (namespace) return [{ local: namespace, imported: '*', text: `* as ${namespace}` }];
  const list = /^import (?:type )?\{(.*?)\}/.exec(code)?.[1] ?? '';
  return [...list.matchAll(/(?:type )?(\w+)(?: as (\w+))?/g)].map(([text, imported = '', local = imported]) => ({
    local,
    imported,
    text,
  }));
}

function statementOf(text: string): Statement {
  const code = codeOf(text);
  // Template literals stay, because they may contain expressions.
  const unquoted = code.replace(commentsAndStrings, (token) => (token.startsWith('`') ? token : "''"));
  const from = /^import .* from '(.*)';$/.exec(code)?.[1];
  return {
    text,
    code,
    declares: declaration.exec(unquoted)?.[1]?.match(/\w+/g) ?? [],
    mentions: new Set(from === undefined ? unquoted.match(/(?<![^.]\.)\b[a-z_]\w*/gi) : []),
    from,
    bindings: bindingsOf(code),
  };
}

export function statementsOf(source: string): Statement[] {
  const masked = source.replace(commentsAndStrings, (token) => ' '.repeat(token.length));
  const starts = [...new Set([0, ...[...masked.matchAll(/^[a-z(]/gim)].map(({ index }) => index)])];
  return starts.map((start, i) => statementOf(source.slice(start, starts[i + 1])));
}

/** In a test file, every statement that neither declares anything nor runs a suite adds a test, or several in a loop. */
export const isTest = ({ code, declares }: Statement): boolean =>
  code !== '' && declares.length === 0 && !/^(?:import |\w+\.(?:run|before|after)\b)/.test(code);

/** The name of a test, as its source has it. */
export const titleOf = ({ code }: Statement): string =>
  /(?<!needs)\( ?(['"`])((?:\\.|(?!\1).)*)\1,/.exec(code)?.[2] ?? code.slice(0, 80);
