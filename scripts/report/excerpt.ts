/**
 * Extracts source excerpts by their first words, so that the report shows the code that really runs. Pure.
 *
 * A beginning is the start of a line, ignoring `export`, `const`, `function` and `#`. It can be a name (`nextEpoch`), a method
 * (`judgeProbe`), a branch (`case 'batch.stamp'`) or a statement. The excerpt ends where the statement ends.
 *
 * - A beginning that is missing or ambiguous is an error, so the report never shows the wrong code by accident.
 * - An excerpt must be ASCII, because LaTeX would drop other characters.
 */
export class ExcerptFault extends Error {}

const opening = /^(?:export |const |function |get |readonly |#)*/;
const bare = (line: string): string => line.trim().replace(opening, '');

/** A name only matches as a whole word, so `best` does not match `bestOf`. */
const begins = (line: string, beginning: string): boolean => {
  const [rest, wanted] = [bare(line), bare(beginning)];
  return rest.startsWith(wanted) && !(/\w$/.test(wanted) && /^\w/.test(rest.slice(wanted.length)));
};

/** How many more brackets a line opens than it closes, ignoring strings and comments. */
export function depthOf(line: string): number {
  const code = line
    .replace(/'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|`(?:\\.|[^`\\])*`/g, '')
    .replace(/\/\/.*$/, '')
    .replace(/\/\*.*?\*\//g, '');
  return (code.match(/[([{]/g)?.length ?? 0) - (code.match(/[)\]}]/g)?.length ?? 0);
}

const isEnd = (line: string): boolean => /[;},]$/.test(line.replace(/\s*\/\/.*$/, '').trimEnd());

function linesFrom(lines: readonly string[], from: number): readonly string[] {
  let depth = 0;
  for (let i = from; i < lines.length; i++) {
    const line = lines[i] ?? '';
    depth += depthOf(line);
    if (depth <= 0 && isEnd(line)) return lines.slice(from, i + 1);
  }
  return lines.slice(from);
}

function withoutIndent(lines: readonly string[]): readonly string[] {
  const indents = lines.filter((line) => line.trim() !== '').map((line) => line.search(/\S/));
  const indent = Math.min(...indents);
  return lines.map((line) => line.slice(indent));
}

export function excerptOf(source: string, beginning: string): string {
  const lines = source.split('\n');
  const found = lines.flatMap((line, i) => (begins(line, beginning) ? [i] : []));
  const [from] = found;
  if (from === undefined) throw new ExcerptFault(`nothing begins with "${beginning}"`);
  if (found.length > 1) {
    throw new ExcerptFault(`"${beginning}" begins lines ${found.map((i) => i + 1).join(', ')}; give a longer prefix`);
  }
  const text = withoutIndent(linesFrom(lines, from)).join('\n');
  const strange = /[^\n -~]/.exec(text);
  if (strange) throw new ExcerptFault(`"${beginning}" has a ${JSON.stringify(strange[0])}`);
  return text;
}

/** Joins several excerpts, leaving out whatever lies between them in the file. */
export const excerptsOf = (source: string, beginnings: string): string =>
  `${beginnings
    .split(' ; ')
    .map((beginning) => excerptOf(source, beginning))
    .join('\n')}\n`;
