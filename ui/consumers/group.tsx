/** One consumer group. One tab has its lag over time and the streams that hold it up, and the other its dead letters. */

import type { GroupPosition } from '../../client/index.ts';
import { may } from '../access.ts';
import { Outcome } from '../actions.tsx';
import { call } from '../api.ts';
import { isReadOnly } from '../mounted.ts';
import { Chart, type Line } from '../overview/chart.tsx';
import { format } from '../preferences.ts';
import { Tenants } from '../queues/tenants.tsx';
import { Count, Table } from '../table.tsx';
import { usePolled } from '../usePolled.ts';
import { Action, missingRight } from './actions.tsx';
import { Stall, type WatchedGroup } from './groups.tsx';
import { Letters } from './letters.tsx';
import { StreamLink, words } from './parts.tsx';
import { PositionRow } from './position.tsx';

/** `atMs` is when the summary was read. */
type Props = { readonly summary: WatchedGroup; readonly atMs: number };

export function Group({ summary, atMs, showsLetters }: Props & { readonly showsLetters: boolean }) {
  const [w, f] = [words.value, format.value];
  const { group, streams, lease_ms, backoff_ms, tries, paused, dead } = summary;
  const target = { group, isQueue: 'queue' in summary };
  const missing = missingRight(target);
  return (
    <>
      <div>
        <div class="panel-head">
          <h3>
            <a href="#consumers">{w.groups}</a> / {group} <code class="faint">{streams}</code>
          </h3>
          <Action {...target} action={paused ? 'resume' : 'pause'} />
        </div>
        <Stall {...summary} />
        <p class="note">
          {w.settings(f.span(lease_ms), (backoff_ms < 1000 ? f.duration : f.span)(backoff_ms), tries)}{' '}
          {missing && !isReadOnly.value && w.buttonsNeedRight(missing)}
        </p>
      </div>
      <nav class="tabs" aria-label={group}>
        <a href={`#consumers/${group}`} aria-current={!showsLetters}>
          {w.progress}
        </a>
        <a href={`#consumers/${group}/dead`} aria-current={showsLetters}>
          {w.dead} ({f.count(dead)})
        </a>
      </nav>
      <Outcome />
      {!showsLetters && <Streams summary={summary} atMs={atMs} />}
      {showsLetters && (may(`read=dead/${group}`) ? <Letters {...summary} /> : <p>{w.mayNotRead(group)}</p>)}
    </>
  );
}

const lines: readonly Line<{ readonly lag: number | null }>[] = [
  { word: 'lag', colour: '--accent', value: ({ lag }) => lag },
];
/** A short history is padded to this length, so that its chart spans a minute. */
const minPoints = 30;

function Streams({ summary, atMs }: Props) {
  const w = words.value;
  const { lags, step_ms } = summary.history;
  const points = Array.from({ length: Math.max(minPoints, lags.length) }, (_, i) => ({
    wallMs: atMs - i * step_ms,
    lag: lags.at(-1 - i) ?? null,
  }));
  const params = { name: summary.group };
  const status = usePolled((signal) => call('GET /v1/groups/:name', { params, signal }), {
    pauseMs: () => 1000,
    inputs: [params.name],
  }).value;
  const panel = (title: string, rows: readonly GroupPosition[] = [], all?: number) =>
    rows.length > 0 && (
      <section class="panel" aria-label={title}>
        <h3>
          {title} <Count shown={rows.length} of={all} />
        </h3>
        <Table label={w.tableOf(title)} texts={[w.stream, w.status]} numbers={[w.lag, w.actions]}>
          {rows.map((position) => (
            <PositionRow key={position.stream} summary={summary} position={position}>
              <StreamLink name={position.stream} />
            </PositionRow>
          ))}
        </Table>
      </section>
    );
  return (
    <>
      <Chart
        id="lag"
        title={w.lagChart}
        lines={lines}
        points={points.reverse()}
        say={format.value.count}
        note={w.aboutLag}
      />
      {status && <Tenants status={status} />}
      {panel(w.pausedStreams, status?.pauses, status?.paused_streams)}
      {panel(w.backingOff, status?.backoffs, status?.backing_off)}
      {panel(w.leased, status?.leases, status?.leased)}
      {panel(w.behind, status?.behind, status?.lagging_streams)}
    </>
  );
}
