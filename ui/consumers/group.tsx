/** One consumer group: its lag over time, the streams that hold it up, its leases and its dead letters. */
import { useMemo } from 'preact/hooks';
import type { GroupPosition, GroupSummary } from '../../client/types.ts';
import { may } from '../access.ts';
import { log } from '../log.ts';
import { idIn, linkTo } from '../messages/address.ts';
import { oneLine } from '../messages/rowWindow.ts';
import { Chart, type Line } from '../overview/chart.tsx';
import { format } from '../preferences.ts';
import { Table } from '../table.tsx';
import { type Sample, withMinute } from './history.ts';
import { Counts, Progress, useEverySecond, words } from './parts.tsx';

const shownLetters = 20;

/** With `isOld`, the page already says that the node does not answer. */
type Props = { readonly summary: GroupSummary; readonly isOld: boolean };

export function Group({ summary, samples, isOld }: Props & { readonly samples: readonly Sample[] }) {
  const [w, f] = [words.value, format.value];
  const { group, streams, lease_ms, backoff_ms, tries } = summary;
  const status = useEverySecond((options) => log.describeGroup(group, options));
  const lines = useMemo<Line<Sample>[]>(
    () => [{ word: 'lag', colour: '--accent', value: ({ lags }) => lags.get(group) ?? null }],
    [group],
  );
  const shown = status.value;
  return (
    <>
      <div>
        <h3>
          <a href="#consumers">{w.groups}</a> / {group} <code class="faint">{streams}</code>
        </h3>
        <p class="note">{w.settings(f.count(lease_ms), f.count(backoff_ms), tries)}</p>
      </div>
      <Chart
        id="lag"
        title={w.lagChart}
        lines={lines}
        points={withMinute(samples)}
        say={f.count}
        choice={<span class="note">{w.aboutLag}</span>}
      />
      {!isOld && <Progress {...status} />}
      <div class="charts">
        {shown && <Positions title={w.behind} none={w.caughtUp} rows={shown.behind} />}
        {shown && <Positions title={w.leased} none={w.noLeases} rows={shown.leases} of={shown.leased} />}
        {shown && <Positions title={w.backingOff} none={w.noBackoffs} rows={shown.backoffs} of={shown.backing_off} />}
        <section class="panel" aria-label={w.dead}>
          <Title text={w.dead} count={summary.dead} />
          {summary.dead === 0 && <p class="faint">{w.noLetters}</p>}
          {summary.dead > 0 &&
            (may(`read=dead/${group}`) ? <Letters summary={summary} isOld={isOld} /> : <p>{w.mayNotRead(group)}</p>)}
        </section>
      </div>
    </>
  );
}

const Title = ({ text, count }: { readonly text: string; readonly count: number | undefined }) => (
  <h3>
    {text} {count !== undefined && <span class="faint">{format.value.count(count)}</span>}
  </h3>
);

/** `of` is the number of such streams, which may be more than the node lists. */
type PositionsProps = Readonly<{ title: string; none: string; rows: readonly GroupPosition[]; of?: number }>;

function Positions({ title, none, rows, of }: PositionsProps) {
  const w = words.value;
  const hasWorkers = rows.some(({ worker }) => worker !== null);
  return (
    <section class="panel" aria-label={title}>
      <Title text={title} count={of} />
      {rows.length === 0 && <p class="faint">{none}</p>}
      {rows.length > 0 && (
        <Table
          label={w.tableOf(title)}
          texts={hasWorkers ? [w.stream, w.worker] : [w.stream]}
          numbers={[w.lag, w.failures]}
        >
          {rows.map(({ stream, worker, lag, failures, error, waits_for_archive }) => (
            <tr key={stream}>
              <th scope="row">
                <a href={linkTo(stream)}>{oneLine(stream)}</a>
                {waits_for_archive && <small class="warn">{w.waitsForArchive}</small>}
                {error && <small class="bad">{oneLine(error)}</small>}
              </th>
              {hasWorkers && <td>{worker === null ? '' : oneLine(worker) || <i>{w.unnamed}</i>}</td>}
              <Counts plain={[lag]} alarming={[failures]} />
            </tr>
          ))}
        </Table>
      )}
      {rows.length < (of ?? 0) && <p class="note">{w.onlyFirst(rows.length)}</p>}
    </section>
  );
}

function Letters({ summary: { group, dead }, isOld }: Props) {
  const w = words.value;
  const name = `dead/${group}`;
  const read = useEverySecond<{ readonly dead: number; readonly letters: readonly Letter[] }>(
    async (options, before) => {
      if (before?.dead === dead) return before;
      const letters: Letter[] = [];
      for await (const { offset, value } of log.stream(name).read({ ...options, last: Math.min(dead, shownLetters) }))
        letters.unshift({ ...(ArrayBuffer.isView(value) ? {} : Object(value)), value: undefined, at: offset });
      return { dead, letters };
    },
  );
  const letters = read.value?.letters ?? [];
  return (
    <>
      {!isOld && <Progress {...read} />}
      {letters.length > 0 && (
        <Table label={w.tableOf(w.dead)} texts={[w.newestFirst, w.open]}>
          {letters.map((letter) => (
            <tr key={letter.at}>
              <th scope="row">
                <WhatHappened {...letter} />
              </th>
              <td>
                <a href={linkTo(name, Number.parseInt(letter.at, 10))}>{w.letter}</a>
              </td>
            </tr>
          ))}
        </Table>
      )}
      <p class="note">
        {(read.value?.dead ?? 0) > shownLetters && w.onlyFirst(letters.length)}{' '}
        <a href={linkTo(name)}>{w.allLetters(name)}</a>
      </p>
    </>
  );
}

/** Whoever may write to `dead/GROUP` can put anything there, so no field is trusted. `at` is the letter's own offset. */
type Letter = Readonly<Record<string, unknown> & { at: string }>;

function WhatHappened({ stream, offset, failures, error, lost }: Letter) {
  const w = words.value;
  const isLost = typeof lost === 'number';
  if (typeof stream !== 'string' || !/^\P{Cs}{1,255}$/u.test(stream) || !(isLost || typeof failures === 'number'))
    return <i>{w.notALetter}</i>;
  return (
    <>
      <a href={linkTo(stream, (typeof offset === 'string' && idIn(offset)) || undefined)}>{oneLine(stream)}</a>{' '}
      {!isLost && <span class="faint">{w.failedTimes(Number(failures))}</span>}
      {isLost && <small class="warn">{w.lost(format.value.count(lost))}</small>}
      {typeof error === 'string' && <small class="bad">{oneLine(error.slice(0, 255))}</small>}
    </>
  );
}
