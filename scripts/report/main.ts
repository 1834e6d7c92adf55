/**
 * `npm run report`: builds report/report.pdf from the text, the source code and the results.
 *
 *   find the text's requests (asked.ts) > look up numbers, excerpts and pictures > LaTeX > check its log > report.pdf
 *
 * - The text contains no numbers or code of its own. If anything that it names is missing, the build fails and lists all of it,
 *   with the commands that produce it.
 * - A faulty PDF (too many pages, overlong lines, unknown references) never replaces a good one.
 * - The build is reproducible. The PDF's date is that of the newest result.
 */
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { optionsOrExit, parse } from '../../command/shared/arguments.ts';
import { Unusable } from '../experiment/cluster.ts';
import { newestRuns } from '../experiment/files.ts';
import { publish } from '../experiment/publish.ts';
import { experimentNames, labels, type Summary } from '../experiment/results.ts';
import { type Say, sayOn } from '../experiment/say.ts';
import { type AllAsked, askedIn, type Texts } from './asked.ts';
import { campaignFile, campaignIn, campaignPage, toldIn } from './campaign.ts';
import { DataFault, definition, figureNamed, RunMissing, type Sources, written } from './data.ts';
import { ExcerptFault, excerptsOf } from './excerpt.ts';
import { factsOf, timing } from './facts.ts';
import { judged } from './latexLog.ts';
import { run, toolsMissing, toolsWanted } from './tools.ts';

/** The directory of package.json. This file is compiled into <outDir>/scripts/report/. */
const root = join(import.meta.dirname, '../..');
const textFolder = join(root, 'report');
const resultFolder = join(textFolder, 'results');
const buildFolder = join(root, 'results', 'report');

const pagesMax = 6;
/** References and figure positions settle after three runs, so a fifth run would change nothing. */
const latexRunsMax = 4;

const usage = `npm run report                builds the PDF from report/results, and updates the simulator's figures in the docs
npm run report -- --newest    copies the newest experiment results first
  --out FILE                  writes another PDF (report/report.pdf)
Exit code: 0 the PDF was built, 1 it had errors and was left unchanged, 2 something is missing.
`;

/** Something is missing or wrong that the user has to fix. The message has one line per problem. */
export class ReportInputError extends Error {}

// ---------------------------------------------------------------------------------------------------------- inputs

export function textsIn(folder: string): Texts {
  const names = readdirSync(folder).filter((name) => name.endsWith('.tex'));
  return new Map(names.sort().map((name) => [name, readFileSync(join(folder, name), 'utf8')]));
}

export function summaryIn(folder: string): Summary {
  const path = join(folder, 'summary.json');
  if (!existsSync(path)) return { format: 1, made: '', runs: {}, table: [] };
  return JSON.parse(readFileSync(path, 'utf8')) as Summary;
}

export const sourcesOf = (summary: Summary, of: (file: string) => string): Sources => ({
  summary,
  facts: factsOf(of),
  timing,
});

/** The commands that produce the missing runs. */
export function commandsFor(missing: readonly RunMissing[]): readonly string[] {
  const commands = missing.map(({ label, experiment }) => {
    const where = { local: '', wan: ' --wan', cloud: ' --label cloud --urls …' }[label];
    return `npm run experiment -- ${experiment}${where}`;
  });
  return commands.length === 0 ? [] : [...new Set(commands), 'npm run report -- --newest'];
}

interface Made {
  readonly definitions: string;
  readonly excerpts: readonly string[];
}

/** Looks up everything that the text requests. On failure, throws one error with all problems, plus those in `wanting`. */
export function lookedUp(
  asked: AllAsked,
  sources: Sources,
  of: (file: string) => string,
  wanting: readonly string[] = [],
): Made {
  const faults: string[] = [];
  const missing: RunMissing[] = [];
  const tried = <T>(at: string, make: () => T): T | undefined => {
    try {
      return make();
    } catch (error) {
      if (error instanceof RunMissing) missing.push(error);
      const isKnown = error instanceof DataFault || error instanceof ExcerptFault;
      if (!isKnown) throw error;
      faults.push(`${at}: ${error.message}`);
      return undefined;
    }
  };
  const data = asked.data.map(({ at, first, second }) =>
    tried(at, () => definition('dato', first, second, written(figureNamed(sources, first), second))),
  );
  const excerpts: string[] = [];
  const code = asked.excerpts.map(({ at, first, second }) =>
    tried(at, () => {
      const text = tried(`${at}, ${first}`, () => excerptsOf(of(first), second));
      if (text === undefined) return '';
      excerpts.push(text);
      return definition('codigo', first, second, `codigo/${excerpts.length}.txt`);
    }),
  );
  const commands = commandsFor(missing);
  if (faults.length > 0) {
    const remedy = commands.length > 0 ? ['Run these commands to create what is missing:', ...commands] : [];
    throw new ReportInputError([...faults, ...remedy, ...wanting].join('\n'));
  }
  return { definitions: [...new Set([...data, ...code])].join(''), excerpts };
}

// -------------------------------------------------------------------------------------------------------- building

const epochOf = ({ runs }: Summary): string => {
  const began = labels.flatMap((label) => experimentNames.flatMap((name) => runs[label]?.[name]?.began ?? []));
  return String(Math.floor(Date.parse(began.sort().at(-1) ?? '1970-01-01') / 1000));
};

function drawPictures(asked: AllAsked, env: Record<string, string>): void {
  for (const { at, second: name } of asked.pictures) {
    const path = [textFolder, resultFolder].map((folder) => join(folder, `${name}.svg`)).find(existsSync);
    if (!path) throw new ReportInputError(`${at}: there is no ${name}.svg in report/ or report/results/`);
    // 504 px are the 252 pt of a column (experiment/pictures/chart.ts).
    const args = ['--format=pdf', '--dpi-x=144', '--dpi-y=144', `--output=${join('figuras', `${name}.pdf`)}`, path];
    const { ok, output } = run('rsvg-convert', args, buildFolder, env);
    if (!ok) throw new ReportInputError(`rsvg-convert cannot draw ${name}.svg: ${output}`);
  }
}

function typeset(env: Record<string, string>): ReturnType<typeof judged> {
  const args = ['-interaction=nonstopmode', '-halt-on-error', '-file-line-error', '-no-shell-escape', 'report.tex'];
  for (let runs = 1; ; runs++) {
    run('pdflatex', args, buildFolder, env);
    const path = join(buildFolder, 'report.log');
    const verdict = judged(existsSync(path) ? readFileSync(path, 'utf8') : '', pagesMax);
    if (verdict.pages === 0 || !verdict.again || runs === latexRunsMax) return verdict;
  }
}

const counted = ({ data, excerpts, pictures }: AllAsked): string =>
  `${data.length} numbers, ${excerpts.length} excerpts of the code, ${pictures.length} pictures`;

function build(out: string, say: Say): boolean {
  const texts = textsIn(textFolder);
  const asked = askedIn(texts);
  const summary = summaryIn(resultFolder);
  const of = (file: string): string => {
    const path = join(root, file);
    if (!existsSync(path)) throw new ExcerptFault(`there is no ${file}`);
    return readFileSync(path, 'utf8');
  };
  const missing = toolsMissing();
  const tools = missing.length > 0 ? [toolsWanted(missing)] : [];
  const { definitions, excerpts } = lookedUp(asked, sourcesOf(summary, of), of, tools);
  if (tools.length > 0) throw new ReportInputError(tools.join('\n'));

  rmSync(buildFolder, { recursive: true, force: true });
  for (const folder of ['codigo', 'figuras']) mkdirSync(join(buildFolder, folder), { recursive: true });
  writeFileSync(join(buildFolder, 'generated.tex'), definitions);
  excerpts.forEach((text, i) => {
    writeFileSync(join(buildFolder, 'codigo', `${i + 1}.txt`), text);
  });
  for (const [name, text] of texts) writeFileSync(join(buildFolder, name), text);
  // A fixed date makes the PDF reproducible, and `max_print_line` keeps LaTeX from wrapping its log lines.
  const env = { SOURCE_DATE_EPOCH: epochOf(summary), FORCE_SOURCE_DATE: '1', max_print_line: '10000', TZ: 'UTC' };
  drawPictures(asked, env);
  const { pages, faults } = typeset(env);
  if (faults.length > 0) {
    for (const fault of faults) say.line(fault);
    say.line(`${out} was left unchanged; see ${relative('.', join(buildFolder, 'report.log'))}`);
    return false; // Keep the previous PDF.
  }
  copyFileSync(join(buildFolder, 'report.pdf'), out);
  say.line(`${out}: ${pages} pages, with ${counted(asked)}`);
  return true;
}

/** Points out newer runs in results/, because a user who has just measured may want them in the report. */
function hint({ runs }: Summary, say: Say): void {
  const newer = newestRuns('results').filter(
    ({ run: { label, experiment, began } }) => began > (runs[label]?.[experiment]?.began ?? ''),
  );
  const names = newer.map(({ run: { label, experiment } }) => `${experiment} (${label})`);
  if (names.length > 0) say.line(`results/ has newer results for ${names.join(', ')}: npm run report -- --newest`);
}

/** Updates docs/testing.md with the numbers of the simulator's last long run. */
function tellCampaign(say: Say): void {
  const path = join(root, campaignPage);
  const text = readFileSync(path, 'utf8');
  const updated = toldIn(text, campaignIn(readFileSync(join(root, campaignFile), 'utf8')));
  if (updated === text) return;
  writeFileSync(path, updated);
  say.line(`${campaignPage} now describes the campaign in ${campaignFile}`);
}

function main(): number {
  const say = sayOn(process.stdout);
  const parsed = parse(process.argv.slice(2), { flags: ['newest'], values: ['out'] }, (given) => ({
    newest: given.has('newest'),
    out: given.matching('out', 'a file'),
  }));
  const values = optionsOrExit('npm run report', parsed, usage);
  if (values.newest) publish({ from: 'results', out: relative('.', resultFolder), language: 'es' }, say);
  else hint(summaryIn(resultFolder), say);
  tellCampaign(say);
  return build(values.out ?? relative('.', join(textFolder, 'report.pdf')), say) ? 0 : 1;
}

if (import.meta.main) {
  try {
    process.exitCode = main();
  } catch (error) {
    if (!(error instanceof ReportInputError || error instanceof DataFault || error instanceof Unusable)) throw error;
    process.stderr.write(`npm run report:\n${error.message}\n`);
    process.exitCode = 2;
  }
}
