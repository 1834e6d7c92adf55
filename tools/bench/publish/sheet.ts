/** Looks up the figures of a saved result, and formats them in the language of a page. */
import { outdatedIn } from './plan.ts';
import { figureIn, type Saved } from './saved.ts';

export type Language = 'en' | 'es';
const phrases = {
  en: {
    own: 'this log',
    result: 'result',
    wins: 'wins',
    loses: 'loses',
    narrowly: 'narrowly',
    absent: 'not measured',
    synced: 'synced before the answer by',
    syncedBy: { majority: 'a majority', none: 'no node', one: 'one node' },
    trial:
      '**These figures are from a quick trial run on a busy machine, with far smaller sizes than stated. Do not rely on them.**',
    outdated: (names: string) => `The figures of ${names} were measured with an earlier version of the method.`,
    tally: (won: number, lost: number) => `In the full comparison, this log wins ${won} rows and loses ${lost}.`,
  },
  es: {
    own: 'este registro',
    result: 'resultado',
    wins: 'gana',
    loses: 'pierde',
    narrowly: 'por poco',
    absent: 'sin medir',
    synced: 'en disco antes de responder en',
    syncedBy: { majority: 'una mayoría', none: 'ningún nodo', one: 'un nodo' },
    trial:
      '**Estas cifras son de una prueba rápida en una máquina ocupada, con tamaños mucho menores que los indicados. No son fiables.**',
    outdated: (names: string) => `Las cifras de ${names} se midieron con una versión anterior del método.`,
    tally: (won: number, lost: number) =>
      `En la comparación completa, este registro gana ${won} filas y pierde ${lost}.`,
  },
} as const;

export type Cells = readonly string[];
export const table = (head: Cells, rows: readonly Cells[]): string =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`.replace(/ {2,}/g, ' ')).join('\n');

/** Reads figures for one page, and notes those that the result lacks. */
export class Sheet {
  readonly lacking: { readonly scenario: string; readonly row: string }[] = [];
  readonly saved: Saved;
  readonly #language: Language;

  constructor(saved: Saved, language: Language = 'en') {
    this.saved = saved;
    this.#language = language;
  }

  get phrases() {
    return phrases[this.#language];
  }

  /** Ratios and short times get two decimals. */
  number(value: number, unit = ''): string {
    const digits = ['%', '/s', 'count'].includes(unit) ? 0 : Math.abs(value) < 10 ? 2 : 0;
    const text = value.toLocaleString('en-US', { minimumFractionDigits: digits, maximumFractionDigits: digits });
    const local = this.#language === 'en' ? text : text.replace(/[.,]/g, (mark) => (mark === '.' ? ',' : '.'));
    return unit === 'count' || unit === '' ? local : `${local}${unit === '/s' ? '' : ' '}${unit}`;
  }

  /** Says which of the scenarios that a page shows have figures that are older than their method. It is empty if none do. */
  outdatedNote(shown: readonly string[] = Object.keys(this.saved.scenarios)): string {
    const names = outdatedIn(this.saved)
      .filter((name) => shown.includes(name))
      .map((name) => `\`${name}\``);
    return names.length === 0 ? '' : this.phrases.outdated(new Intl.ListFormat(this.#language).format(names));
  }

  figure(scenario: string, row: string, unit = '', system = 'ours'): string {
    const figure = figureIn(this.saved, scenario, row, system);
    return figure ? this.number(figure[0], unit) : this.#absent(scenario, `${row} (${system})`);
  }

  value(scenario: string, id: string, unit = ''): string {
    const value = this.saved.scenarios[scenario]?.values[id];
    return value === undefined ? this.#absent(scenario, id) : this.number(value, unit);
  }

  #absent(scenario: string, row: string): string {
    this.lacking.push({ scenario, row });
    return this.phrases.absent;
  }
}
