/**
 * Looks up each number of the report by name, and formats it in Spanish style. Pure.
 *
 *   local.concurrency.latencyMs.average    from a run, by label and experiment: first from its `figures`, then from the run itself
 *   wan.latency.pairs.us-eu.ms.stdev       from a list of pairs, by source and target region
 *   table.latency.us-eu.plan               from the summary table: plan, local, wan, cloud, floor-wan and so on
 *   fact.seeds, timing.heartbeatMs         values that no experiment measures (facts.ts)
 *
 * Formats: 0 to 3 give that many decimals, s0 to s3 also convert milliseconds to seconds, and g1 gives as many decimals as needed
 * but at most 1. The other formats are `text` and `date`.
 *
 * A value that is missing or does not fit its format is an error. Nothing is ever left blank.
 */
import {
  type ExperimentName,
  experimentNames,
  type Label,
  labels,
  type PairFigures,
  type Summary,
} from '../experiment/results.ts';

export class DataFault extends Error {}
/** The run that a number should come from is missing. */
export class RunMissing extends DataFault {
  readonly label: Label;
  readonly experiment: ExperimentName;
  constructor(label: Label, experiment: ExperimentName) {
    super(`there is no run of ${experiment} (${label})`);
    this.label = label;
    this.experiment = experiment;
  }
}

export interface Sources {
  readonly summary: Summary;
  readonly facts: Readonly<Record<string, number | string>>;
  readonly timing: Readonly<Record<string, number>>;
}

const isOneOf = <T extends string>(all: readonly T[], word: string): word is T =>
  (all as readonly string[]).includes(word);

function member(value: unknown, path: readonly string[]): unknown {
  let at: unknown = value;
  for (const name of path) {
    if (typeof at !== 'object' || at === null) return undefined;
    at = Array.isArray(at) ? pairNamed(at, name) : (at as Readonly<Record<string, unknown>>)[name];
  }
  return at;
}

const pairNamed = (pairs: readonly Partial<PairFigures>[], name: string): Partial<PairFigures> | undefined =>
  pairs.find(({ sourceRegion, targetRegion }) => `${sourceRegion}-${targetRegion}` === name);

function ofTable({ table }: Summary, path: readonly string[]): unknown {
  const column = path.at(-1) ?? '';
  const row = table.find(({ key }) => key === path.slice(0, -1).join('.'));
  if (!row) return undefined;
  if (column === 'plan') return row.plan;
  if (column.startsWith('floor-')) return member(row.floor, [column.slice('floor-'.length)]);
  return member(row.ours, [column]);
}

function ofRun({ runs }: Summary, label: Label, path: readonly string[]): unknown {
  const [experiment = '', ...rest] = path;
  if (!isOneOf(experimentNames, experiment)) return undefined;
  const run = runs[label]?.[experiment];
  if (!run) throw new RunMissing(label, experiment);
  return member(run.figures, rest) ?? member(run, rest);
}

export function figureNamed(sources: Sources, name: string): number | string {
  const [first = '', ...rest] = name.split('.');
  const found = isOneOf(labels, first)
    ? ofRun(sources.summary, first, rest)
    : first === 'table'
      ? ofTable(sources.summary, rest)
      : first === 'fact'
        ? member(sources.facts, rest)
        : first === 'timing'
          ? member(sources.timing, rest)
          : undefined;
  if (typeof found === 'number' || typeof found === 'string') return found;
  throw new DataFault(`there is no figure ${name}${found === null ? ': it was not measured (null)' : ''}`);
}

// --------------------------------------------------------------------------------------------------------- formatting

const special: Readonly<Record<string, string>> = {
  '\\': '\\textbackslash{}',
  '~': '\\textasciitilde{}',
  '^': '\\textasciicircum{}',
};
export const escaped = (text: string): string =>
  text.replace(/[\\{}$&#%_~^]/g, (character) => special[character] ?? `\\${character}`);

/** Uses a decimal comma and, from five digits on, thin spaces between thousands, as the Real Academia Española recommends. */
export function spanish(value: number, digits: number): string {
  const [whole = '', part] = Math.abs(value).toFixed(digits).split('.');
  const grouped = whole.length > 4 ? whole.replace(/\B(?=(?:\d{3})+$)/g, '\\,') : whole;
  const isZero = Number(value.toFixed(digits)) === 0;
  return `${value < 0 && !isZero ? '\\textminus{}' : ''}${grouped}${part ? `,${part}` : ''}`;
}

const months = 'enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre'.split(' ');
function spanishDate(iso: string): string {
  const [, year, month, day] = /^(\d{4})-(\d{2})-(\d{2})/.exec(iso) ?? [];
  const name = months[Number(month) - 1];
  if (!name) throw new DataFault(`${iso} is not a date`);
  return `${Number(day)} de ${name} de ${year}`;
}

export function written(value: number | string, how: string): string {
  if (how === 'text') return escaped(String(value));
  if (how === 'date') return spanishDate(String(value));
  const [, kind, digits] = /^([sg]?)([0-3])$/.exec(how) ?? [];
  if (digits === undefined) throw new DataFault(`"${how}" is not a known number format`);
  if (typeof value !== 'number') throw new DataFault(`"${value}" is not a number`);
  const scaled = kind === 's' ? value / 1000 : value;
  return spanish(scaled, kind === 'g' ? digitsOf(scaled, Number(digits)) : Number(digits));
}
const digitsOf = (value: number, most: number): number =>
  String(Number(value.toFixed(most))).split('.')[1]?.length ?? 0;

/** A LaTeX definition that `\dato` or `\codigo` looks up. */
export const definition = (kind: 'dato' | 'codigo', first: string, second: string, value: string): string =>
  `\\expandafter\\def\\csname ${kind}@\\detokenize{${first}:${second}}\\endcsname{${value}}\n`;
