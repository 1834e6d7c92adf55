/** One line for the overview: the most recent outage, with a link to its card. */
import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { IncidentsView, Outage } from '../../http/incidents/view.ts';
import { isLive } from '../live.ts';
import { linkTo } from './address.ts';
import { fetchIncidents, poll, retryMs } from './polling.ts';
import { merged, nextQuery, type Recent } from './recent.ts';
import { harmOf, headlineOf, lengthOf } from './summary.ts';
import { words } from './texts.ts';
import { timeOf } from './times.ts';

const recent = signal<Recent | null>(null);
const hasFailed = signal(false);

async function refresh(isWanted: () => boolean): Promise<number> {
  try {
    const view = (await fetchIncidents(nextQuery(recent.value))) as IncidentsView;
    if (isWanted()) recent.value = merged(recent.value, view);
    hasFailed.value = false;
    // A long outage costs the node more to judge, so we ask about it less often.
    const ongoing = view.outages.find(({ goes_on }) => goes_on);
    return ongoing ? Math.min(60_000, 2000 + (ongoing.to - ongoing.from) / 20) : 10_000;
  } catch {
    hasFailed.value = true;
    return retryMs;
  }
}

export function LastIncident() {
  useEffect(() => {
    recent.value = null;
    return poll(refresh);
  }, []);
  const w = words.value;
  if (recent.value === null) return <p class="last-incident faint">{hasFailed.value ? `${w.failure}.` : w.loading}</p>;
  const { outages, since, until } = recent.value;
  const isCurrent = isLive.value && !hasFailed.value;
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
