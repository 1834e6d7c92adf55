/**
 * Reads the result of the simulator's last long run (a campaign), and writes its description for docs/testing.md. Pure.
 *
 *   npm run simulate -- --minutes 60 --json report/results/campaign.json    then npm run report puts it into the page
 *
 * Only a complete run is reported. A run that ended with a violation is an error.
 */
import { DataFault } from './data.ts';

export const campaignFile = 'report/results/campaign.json';
export const campaignPage = 'docs/testing.md';

/** The fields that we report from the output of `npm run simulate -- --json`. */
export interface Campaign {
  readonly from: number;
  readonly seeds: number;
  readonly coreSeconds: number;
  readonly simulatedHours: number;
  readonly crashes: number;
  readonly powerCuts: number;
  readonly partitions: number;
  readonly elections: number;
  readonly acknowledged: number;
  readonly reads: number;
}

export function campaignIn(json: string): Campaign {
  const { violation, ...campaign } = JSON.parse(json) as Campaign & { readonly violation: { seed: string } | null };
  if (violation === null) return campaign;
  throw new DataFault(`${campaignFile} ended at a violation, seed ${violation.seed}: fix it and run another campaign`);
}

export const coreMinutesOf = ({ coreSeconds }: Campaign): number => Math.round(coreSeconds / 60);

function wordsOf(campaign: Campaign): string {
  const figure = (value: number): string => Math.round(value).toLocaleString('en');
  const { from, seeds, simulatedHours, crashes, powerCuts, partitions, elections, acknowledged, reads } = campaign;
  return `The last long run, ${coreMinutesOf(campaign)} minutes of one core (\`npm run simulate -- --from ${from} --seeds ${seeds}\` repeats it):
${figure(seeds)} seeds, ${figure(simulatedHours)} simulated hours, ${figure(crashes)} crashes, ${figure(powerCuts)} power cuts, ${figure(partitions)} partitions,
${figure(elections)} elections, ${figure(acknowledged)} acknowledged writes, ${figure(reads)} reads: 0 violations of what is promised.`;
}

/** Returns the page with this run's description between `<!-- campaign -->` and `<!-- /campaign -->`. */
export function toldIn(page: string, campaign: Campaign): string {
  const [begin, end] = ['<!-- campaign -->\n', '\n<!-- /campaign -->'];
  const [from, to] = [page.indexOf(begin), page.indexOf(end)];
  if (from < 0 || to < from) throw new DataFault(`${campaignPage} has no place for the campaign`);
  return `${page.slice(0, from + begin.length)}${wordsOf(campaign)}${page.slice(to)}`;
}
