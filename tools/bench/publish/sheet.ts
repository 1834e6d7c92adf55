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
    ties: 'ties',
    narrowly: 'narrowly',
    absent: 'not measured',
    synced: 'synced before the response by',
    syncedBy: { majority: 'a majority', none: 'no node', one: 'one node' },
    trial:
      '**These figures are from a quick trial run on a busy machine, with far smaller sizes than stated. Do not rely on them.**',
    measured: (day: string, commit: string) => `on ${day} at commit ${commit}`,
    withEarlierMethod: 'with an earlier version of the method',
    source: (parts: string) => `Measured ${parts}.`,
  },
  es: {
    own: 'este registro',
    result: 'resultado',
    wins: 'gana',
    loses: 'pierde',
    ties: 'empata',
    narrowly: 'por poco',
    absent: 'sin medir',
    synced: 'en disco antes de responder en',
    syncedBy: { majority: 'una mayoría', none: 'ningún nodo', one: 'un nodo' },
    trial:
      '**Estas cifras son de una prueba rápida en una máquina ocupada, con tamaños mucho menores que los indicados. No son fiables.**',
    measured: (day: string, commit: string) => `el ${day} en el commit ${commit}`,
    withEarlierMethod: 'con una versión anterior del método',
    source: (parts: string) => `Medido ${parts}.`,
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

  /** Says when and at which commit the scenarios of a table were measured. It names them only if they differ in that. */
  source(scenarios: readonly string[]): string {
    const outdated = outdatedIn(this.saved);
    const names = new Map<string, string[]>();
    for (const name of new Set(scenarios)) {
      const found = this.saved.scenarios[name];
      if (!found) continue;
      const when = this.phrases.measured(found.began.slice(0, 10), found.commit);
      const words = outdated.includes(name) ? `${when}, ${this.phrases.withEarlierMethod}` : when;
      names.set(words, [...(names.get(words) ?? []), `\`${name}\``]);
    }
    const parts = [...names].map(([words, all]) => (names.size === 1 ? words : `${words} (${all.join(', ')})`));
    return parts.length === 0 ? '' : this.phrases.source(parts.join('; '));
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
