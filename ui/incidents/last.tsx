/** One line for the overview: the most recent outage, with a link to its card. */
import type { IncidentsView, Outage } from '../../http/incidents/view.ts';
import { isLive } from '../live.ts';
import { usePolled } from '../usePolled.ts';
import { linkTo } from './address.ts';
import { fetchIncidents, incidentPolling } from './fetching.ts';
import { merged, nextQuery, type Recent } from './recent.ts';
import { harmOf, headlineOf, lengthOf } from './summary.ts';
import { words } from './texts.ts';
import { timeOf } from './times.ts';

/** A long outage costs the node more to judge, so we ask about it less often. */
function pauseMs({ outages }: Recent): number {
  const ongoing = outages.find(({ goes_on }) => goes_on);
  return ongoing ? Math.min(60_000, 2000 + (ongoing.to - ongoing.from) / 20) : 10_000;
}

export function LastIncident() {
  const { value: recent, error } = usePolled<Recent>(
    async (_, before) => merged(before ?? null, (await fetchIncidents(nextQuery(before ?? null))) as IncidentsView),
    { ...incidentPolling, pauseMs },
  );
  const w = words.value;
  if (!recent) return <p class="last-incident faint">{error ? `${w.failure}.` : w.loading}</p>;
  const { outages, since, until } = recent;
  const isCurrent = isLive.value && !error;
  const last = outages.findLast(({ goes_on }) => goes_on) ?? outages.at(-1);
  const major = outages.findLast(({ severity }) => severity === 'major');
  const link = (outage: Outage) => (
    <a href={linkTo(outage)}>
      {timeOf(outage.from)} · {headlineOf(outage)}
    </a>
  );
  return (
    <p class="last-incident">
      {last === undefined ? (
        <a href="#incidents/1h">{w.noneSince(timeOf(since))}</a>
      ) : (
        <>
          {w.lastIncident}: {link(last)} · {lengthOf(last, isCurrent)} ·{' '}
          <span class={last === major ? 'bad' : 'faint'}>{harmOf(last)}</span>
        </>
      )}
      {major && major !== last && (
        <>
          . {w.lastMajor}: {link(major)}
        </>
      )}
      {!isCurrent && <span class="warn"> ({w.upTo(timeOf(until))})</span>}
    </p>
  );
}
