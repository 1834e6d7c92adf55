/** The Consumers page: all groups that the user may read, or one of them. It does not need the feed. */
import type { GroupSummary } from '../../client/types.ts';
import { may } from '../access.ts';
import { place } from '../address.ts';
import { basePath } from '../basePath.ts';
import { log } from '../log.ts';
import '../overview/page.tsx'; // Otherwise the bundler cuts the first page into more chunks, which compress worse.
import { sparkline } from '../overview/sparkline.ts';
import { format } from '../preferences.ts';
import { Table } from '../table.tsx';
import { Group } from './group.tsx';
import { lastMinuteOf, type Sample, withSample } from './history.ts';
import { Counts, Progress, useEverySecond, words } from './parts.tsx';

/** This is outside the component, so that it survives a visit to another page. */
let samples: readonly Sample[] = [];

export function ConsumersPage() {
  const w = words.value;
  const listed = useEverySecond(async (options) => {
    const groups = await log.listGroups(options);
    samples = withSample(samples, groups, Date.now());
    return groups;
  });
  const name = place.value;
  const summary = listed.value?.find(({ group }) => group === name);
  return (
    <div class="consumers">
      <Progress {...listed} />
      {listed.value && name && !summary && <p class="banner warn">{w.noSuchGroup(name, may('read'))}</p>}
      {summary && <Group key={name} summary={summary} samples={samples} isOld={listed.error !== undefined} />}
      {listed.value && !summary && (
        <section class="panel" aria-labelledby="groups">
          <h3 id="groups">{w.groups}</h3>
          {listed.value.length > 0 ? <Groups groups={listed.value} /> : <HowToStart />}
        </section>
      )}
    </div>
  );
}

function Groups({ groups }: { readonly groups: readonly GroupSummary[] }) {
  const w = words.value;
  const minute = lastMinuteOf(samples);
  const lagsOf = (group: string) => minute.map((sample) => sample?.lags.get(group) ?? null);
  return (
    <>
      <Table label={w.tableOf(w.groups)} texts={[w.group]} numbers={[w.lag, w.leased, w.backingOff, w.dead]}>
        {groups.map(({ group, streams, lag, leased, backing_off, dead }) => (
          <tr key={group}>
            <th scope="row">
              <a href={`#consumers/${group}`}>{group}</a> <code class="faint">{streams}</code>
            </th>
            <td class="number">
              <svg
                class="spark"
                width="120"
                height="20"
                viewBox="0 0 120 20"
                preserveAspectRatio="none"
                role="img"
                aria-label={w.lagOverTime}
              >
                {sparkline(lagsOf(group), 120, 20).map((points) => (
                  <polyline key={points} points={points} />
                ))}
              </svg>{' '}
              <b>{format.value.count(lag)}</b>
            </td>
            <Counts plain={[leased]} alarming={[backing_off, dead]} />
          </tr>
        ))}
      </Table>
      <p class="note">{w.aboutLag}</p>
    </>
  );
}

function HowToStart() {
  const w = words.value;
  const url = `${location.origin}${basePath}`;
  return (
    <>
      <p>{w.noGroups(may('read'))}</p>
      <pre>{`distributed-log group audit --streams 'orders/*' --urls ${url}\ndistributed-log read --group audit --follow --urls ${url}`}</pre>
      <p>{w.fromCode}</p>
      <pre>{`log.consume('audit', { streams: 'orders/*' }, ({ value }) => console.log(value));`}</pre>
    </>
  );
}
