/**
 * Decides from a test process's output which of its files passed. Pure.
 *
 * The exit code is not enough, because uvu 0.5.6 exits with 0 when a hook throws or `.run()` is missing. A file passes only if it
 * ran a test, all its tests passed, its source runs every suite, and its process printed a summary and ended cleanly.
 */
export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

export interface FileOutcome {
  readonly name: string;
  readonly passed: number;
  readonly failed: number;
  /** Problems other than failed tests. */
  readonly problems: readonly string[];
  readonly output: string;
  readonly ms: number;
}

/** What a file printed. It is null if the process ended before it got to the file. */
export interface Section {
  readonly name: string;
  readonly source: string;
  readonly output: string | null;
  readonly ms: number;
}

export interface Ended {
  readonly sections: readonly Section[];
  /** What the process printed while it loaded the files. */
  readonly loading: string;
  readonly code: number | null;
  readonly signal: string | null;
  readonly timedOutAfterMs: number | null;
  /** How many processes outlived it. */
  readonly leftovers: number;
}

/** The suites that a test file creates but never runs. */
export function suitesNotRun(source: string): readonly string[] {
  const code = source.replace(/\/\*[\s\S]*?\*\/|(?<=^|\s)\/\/.*$/gm, '');
  const named = [...code.matchAll(/\bconst\s+(\w+)\s*=\s*suite\b/g)].map(([, name = '']) => name);
  // `for (const each of [A, B]) each.run()` runs every suite in the brackets.
  const looped = [...code.matchAll(/\bof\s*\[([^\]]*)\]\s*\)\s*\{?\s*\w+\.run\(/g)].flatMap(([, list = '']) =>
    list.split(',').map((name) => name.trim()),
  );
  return named.filter((name) => !looped.includes(name) && !new RegExp(`\\b${name}\\s*\\.\\s*run\\s*\\(`).test(code));
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** uvu ends each suite with a line like `(3 / 4)`. */
function testsIn(output: string): { readonly passed: number; readonly total: number } {
  const suites = [...output.matchAll(/ {2}\((\d+) \/ (\d+)\)$/gm)];
  return {
    passed: sum(suites.map(([, passed]) => Number(passed))),
    total: sum(suites.map(([, , all]) => Number(all))),
  };
}

/** The process's own problems are blamed on the file that it ran last. */
export function judge(ended: Ended): { readonly files: readonly FileOutcome[]; readonly skipped: number } {
  const { sections, loading, code, signal, timedOutAfterMs, leftovers } = ended;
  const started = sections.filter(({ output }) => output !== null);
  const last = started.at(-1) ?? sections[0];
  const summary = / {2}Total: +(\d+)\n {2}Passed: +(\d+)\n {2}Skipped: +(\d+)\n(?![\s\S]*Skipped: +\d)/.exec(
    last?.output ?? '',
  );
  const [, total, passed, skipped = 0] = summary?.map(Number) ?? [];
  const counted = testsIn(started.map(({ output }) => output).join('\n'));

  const ofProcess: string[] = [];
  if (timedOutAfterMs !== null) ofProcess.push(`timed out after ${timedOutAfterMs / 1000} s without a result`);
  else if (!summary) ofProcess.push('ended without a summary: did a hook throw, or a file fail to load?');
  else if (counted.total !== total || counted.passed !== passed) ofProcess.push('printed suites that do not add up');
  else if (code !== 0 && passed === total)
    ofProcess.push(signal === null ? `exit code ${code}` : `killed by ${signal}`);
  if (leftovers > 0) ofProcess.push(`left ${leftovers} process${leftovers === 1 ? '' : 'es'} behind (now killed)`);

  const files = sections.map((section): FileOutcome => {
    const { name, source, ms } = section;
    const output = `${section === last ? loading : ''}${section.output ?? ''}`;
    const tests = testsIn(section.output ?? '');
    const failed = tests.total - tests.passed;
    const problems = suitesNotRun(source).map((suite) => `the suite ${suite} is never run: ${suite}.run() is missing`);
    // uvu counts skipped tests only for the whole process.
    const mayHaveSkipped = skipped > 0 && (sections.length === 1 || source.includes('.skip'));
    if (section === last) problems.push(...ofProcess);
    if (section !== last && section.output === null)
      problems.push(`did not run, because ${last?.name} ended its process`);
    else if (tests.total === 0 && !mayHaveSkipped && problems.length === 0) problems.push('ran no test');
    if (failed > 0 && !output.includes(' FAIL ')) problems.push('tests did not run: a hook threw');
    return { name, passed: tests.passed, failed: failed || Math.min(1, problems.length), problems, output, ms };
  });
  return { files, skipped };
}

export const summaryLine = ({ passed, failed, skipped }: Counts): string =>
  `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;

/** One of uvu's failure reports in a line: the test, where it failed, and the message with the values that differ. */
function failureLine(report: string): string {
  const [text = ''] = report.split(/^ +at /m, 1);
  const [test, ...why] = text.split('\n');
  const place = /[^/\s]+\.test\.[jt]s:\d+/.exec(report.slice(text.length));
  return `${test}${place ? ` (${place[0]})` : ''}: ${why.join(' ').replace(/\s+/g, ' ').trim()}`;
}

/** Repeats a file's failures at the end of the run, because their full output may be thousands of lines further up. */
export function recapOf({ name, problems, output }: Pick<FileOutcome, 'name' | 'problems' | 'output'>): string {
  const [, ...reports] = output.split(/^ +FAIL +/m);
  const lines = [...problems, ...reports.map(failureLine)].map((line) => `    ${line.slice(0, 800)}`);
  return [`failed (see above): ${name}`, ...lines].join('\n');
}
