/**
 * Reads the result of the simulator's last long run (a campaign), and writes its description for docs/testing.md. Pure.
 *
 *   npm run simulate -- --minutes 90 --jobs 2 --json report/results/campaign.json    then npm run report puts it into the page
 *
 * Only a complete run is reported. A run that ended with a violation is an error.
 */
import { DataFault } from './data.ts';

export const campaignFile = 'report/results/campaign.json';
export const campaignPage = 'docs/testing.md';

const counts = [
  'from',
  'jobs',
  'seeds',
  'coreSeconds',
  'simulatedHours',
  'crashes',
  'powerCuts',
  'partitions',
  'elections',
  'voterChanges',
  'acknowledged',
  'reads',
  'streamWrites',
  'leases',
  'chunks',
  'restores',
] as const;

/** The fields that we report from the output of `npm run simulate -- --json`. `coreSeconds` is the CPU time of all jobs together. */
export interface Campaign extends Readonly<Record<(typeof counts)[number], number>> {
  /** The arguments that shaped each run, such as `--archive`. */
  readonly options: readonly string[];
}

export function campaignIn(json: string): Campaign {
  const { violation, ...campaign } = JSON.parse(json) as Campaign & { readonly violation: { seed: string } | null };
  if (violation !== null)
    throw new DataFault(
      `${campaignFile} ended at a violation, seed ${violation.seed}: fix it and run another campaign`,
    );
  const missing = [...counts, 'options' as const].filter((name) => campaign[name] === undefined);
  if (missing.length > 0) throw new DataFault(`${campaignFile} lacks ${missing.join(', ')}: run another campaign`);
  return campaign;
}

export const coreMinutesOf = ({ coreSeconds }: Campaign): number => Math.round(coreSeconds / 60);

function wordsOf(campaign: Campaign): string {
  const n = (name: (typeof counts)[number]): string => Math.round(campaign[name]).toLocaleString('en');
  const { from, seeds, jobs, options } = campaign;
  const again = [`--from ${from} --seeds ${seeds}`, ...(jobs > 1 ? [`--jobs ${jobs}`] : []), ...options].join(' ');
  return `The last long run found no violation in ${coreMinutesOf(campaign)} minutes of CPU time (\`npm run simulate -- ${again}\`):
${n('seeds')} seeds, ${n('simulatedHours')} simulated hours, ${n('crashes')} crashes, ${n('powerCuts')} power cuts, ${n('partitions')} partitions, ${n('elections')} elections,
${n('voterChanges')} voter changes, ${n('acknowledged')} acknowledged writes, ${n('reads')} reads, ${n('streamWrites')} stream writes, ${n('leases')} consumer leases,
${n('chunks')} archive chunks and ${n('restores')} restores.`;
}

/** Returns the page with this run's description between `<!-- campaign -->` and `<!-- /campaign -->`. */
export function toldIn(page: string, campaign: Campaign): string {
  const [begin, end] = ['<!-- campaign -->\n', '\n<!-- /campaign -->'];
  const [from, to] = [page.indexOf(begin), page.indexOf(end)];
  if (from < 0 || to < from) throw new DataFault(`${campaignPage} has no place for the campaign`);
  return `${page.slice(0, from + begin.length)}${wordsOf(campaign)}${page.slice(to)}`;
}
