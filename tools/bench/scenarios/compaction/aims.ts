/** Records the figures of the scenario `compaction`, and judges them. */
import { type Aim, rowMaker } from '../../engine/book.ts';
import { VerdictBuilder } from '../../engine/own.ts';
import type { Bench } from '../../engine/stage.ts';
import { figureWords } from '../../engine/table.ts';

/** One row of the scenario, on a number of nodes. `side` names its column. */
export interface Part extends Bench {
  readonly nodes: number;
  readonly side: string;
}

export interface Figure {
  readonly id: string;
  readonly text: string;
  readonly unit: string;
  readonly value: number;
}

export const mib = 1024 * 1024;

export function record({ book, scenario, side, say }: Part, { id, text, unit, value }: Figure): void {
  book.add(rowMaker(scenario, `${scenario} `)(id, text, unit, unit.endsWith('/s') ? 'high' : 'low'), side, value);
  say(`    ${text}: ${figureWords(value, unit)} ${unit}`);
}

export function judge(part: Part, figure: Figure, limit: Pick<Aim, 'least' | 'most'>): void {
  const { id, text, unit, value } = figure;
  record(part, figure);
  const bound = `at ${limit.least === undefined ? 'most' : 'least'} ${figureWords(limit.least ?? limit.most ?? 0, unit)}`;
  const verdict = new VerdictBuilder();
  verdict.aim(`${part.scenario} ${id}`, value, limit, `${text}: ${figureWords(value, unit)} ${unit}, target ${bound}`);
  part.book.verdicts.push(verdict.verdict(part.scenario, part.side));
}
