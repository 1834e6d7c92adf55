/** Describes an outage in one line, for its card, the chart and the overview. */
import type { Outage } from '../../http/incidents/view.ts';
import { causeWords } from '../../http/incidents/words.ts';
import { words } from './texts.ts';

export const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

export const headlineOf = ({ cause }: Outage): string =>
  cause.kind === 'unknown' ? words.value.unexplained : capital(causeWords(cause, words.value.sentences));

/** Only current data can tell that an outage is ongoing. In other data, it merely had not ended yet. */
export function lengthOf({ from, to, goes_on }: Outage, isCurrent: boolean): string {
  const w = words.value;
  return (goes_on ? (isCurrent ? w.goesOn : w.lastedAtLeast) : w.lasted)(to - from);
}

export function harmOf({ harm: { leaderless_ms, longest_wait_ms, failed }, severity }: Outage): string {
  const w = words.value;
  return [
    leaderless_ms > 0 && w.leaderless(leaderless_ms),
    longest_wait_ms > 0 && w.waitedUpTo(longest_wait_ms),
    failed > 0 && w.callsFailed(failed),
    severity === 'minor' && longest_wait_ms === 0 && w.harmless,
  ]
    .filter(Boolean)
    .join(', ');
}
