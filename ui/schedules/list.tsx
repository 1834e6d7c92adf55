/**
 * A table of schedules, with their last and next runs, and a button to run each now.
 *
 * For a queue's schedule, *Run now* is disabled while a run is unfinished. Runs that become due during that time count as waiting
 * jobs, until a worker skips them.
 */

import { useState } from 'preact/hooks';
import { errorCode } from '../../protocol/unknown.ts';
import { may } from '../access.ts';
import { failure, type Result, success } from '../actions.tsx';
import { send } from '../api.ts';
import { confirm } from '../confirm.tsx';
import { queueLink } from '../consumers/kinds.ts';
import { Progress } from '../consumers/parts.tsx';
import { SearchBox } from '../controls.tsx';
import { linkTo } from '../messages/address.ts';
import { oneLine } from '../messages/rowWindow.ts';
import { isReadOnly } from '../mounted.ts';
import { usePages } from '../pages.tsx';
import { format } from '../preferences.ts';
import { spanOf, Text, words } from '../queues/parts.tsx';
import { timeoutMs } from '../queues/streams.ts';
import { Table } from '../table.tsx';
import { usePolled } from '../usePolled.ts';
import { LastRun, type Runs, runsOf } from './lastRun.tsx';
import { ownerOf, runBodyOf, type Schedule, schedulesIn } from './runs.ts';

const pageRows = 25;
const pollMs = 2_000;
/** A node with millions of timers may have to search them all. */
const listTimeoutMs = 30_000;

type Place = Pick<Schedule, 'stream' | 'timer'>;

/** Asks for one more than a page, to know whether more follow. */
async function pageOf(
  prefix: string,
  contains: string,
  last: Place | undefined,
  signal: AbortSignal,
): Promise<Schedule[]> {
  const after = last && { after: last.stream, after_timer: last.timer };
  const query = { prefix, contains, limit: pageRows + 1, ...after };
  return schedulesIn(await (await send('GET /v1/schedules', { query, signal, timeoutMs: listTimeoutMs })).text());
}

/** With a `prefix`, this is a part of another page, and shows nothing if there is no schedule. */
export function Schedules({ prefix = '' }: { readonly prefix?: string }) {
  const w = words.value;
  const { contains, after, pager, search } = usePages<Place>('schedules');
  const read = usePolled((signal) => pageOf(prefix, contains ?? '', after, signal), {
    pauseMs: () => pollMs,
    inputs: [contains, after],
  });
  if (!read.value) return prefix && !read.error ? null : <Progress {...read} />;
  const schedules = read.value.slice(0, pageRows);
  // Once the user has searched, the box stays even if the list is empty.
  if (schedules.length === 0 && !after && contains === undefined && !read.error) return prefix ? null : <HowToStart />;
  const last = read.value.length > pageRows && schedules.at(-1);
  return (
    <section class="panel schedules" aria-label={w.schedules}>
      <div class="panel-head">
        <h3>{w.schedules}</h3>
        <SearchBox label={w.findSchedule} initial={contains} onSearch={search} />
      </div>
      <Progress {...read} />
      <Table label={w.tableOf(w.schedules)} texts={[w.schedule, w.lastRun, w.nextRun]} numbers={[w.actions]}>
        {schedules.map((schedule) => (
          <Row key={`${schedule.stream}\n${schedule.timer}`} schedule={schedule} namesQueue={!prefix} />
        ))}
      </Table>
      <p class="note">
        {schedules.length > 0 ? w.localTimes(Intl.DateTimeFormat().resolvedOptions().timeZone) : w.noScheduleMatches}
      </p>
      <p class="paging">{pager(last && { stream: last.stream, timer: last.timer })}</p>
    </section>
  );
}

const HowToStart = () => (
  <div class="panel">
    <p>{words.value.noSchedules(may('read'))}</p>
    <pre>{`await log.queue('reports').schedule('nightly', { kind: 'sales' }, { cron: '30 2 * * *' });`}</pre>
  </div>
);

function Row({ schedule, namesQueue }: { readonly schedule: Schedule; readonly namesQueue: boolean }) {
  const [w, f] = [words.value, format.value];
  const { stream, timer, at, last_at, cron, time_zone, every_ms = 0 } = schedule;
  const owner = ownerOf(schedule);
  const name = owner?.name ?? timer;
  const [outcome, setOutcome] = useState<Result>();
  const runs = usePolled<Runs | undefined>(
    async (signal, before) => owner && runsOf(owner.queue, name, signal, before),
    {
      pauseMs: () => (owner ? pollMs : Infinity),
      inputs: [last_at, outcome, !owner],
    },
  );

  const run = async (): Promise<void> => {
    if (!(await confirm(`${w.runNow}: ${oneLine(name)}`, [owner ? w.runWill : w.appendWill]))) return;
    setOutcome({ tone: 'faint', text: w.sending });
    try {
      await send('POST /v1/append', { encoded: runBodyOf(schedule, runs.value?.tail), timeoutMs });
      setOutcome(success((owner ? w.runAdded : w.valueAppended)(f.clock(Date.now()))));
    } catch (error) {
      const isOvertaken = errorCode(error) === 'OFFSET_CONFLICT';
      setOutcome(isOvertaken ? { tone: 'bad', text: w.runOvertaken } : failure(w.notConfirmed, error));
    }
  };
  const fired = last_at ? w.fired(f.moment(Date.parse(last_at))) : w.notFiredYet;
  const isAllowed = may(`write=${stream}`);
  const refusal = isAllowed
    ? runs.value?.isUnfinished
      ? w.wouldBeSkipped
      : undefined
    : w.needsRight(`write=${oneLine(stream)}`);
  return (
    <tr>
      <th scope="row">
        <strong>
          <Text of={name} />
        </strong>
        {!owner && (
          <small>
            {w.stream}{' '}
            <a href={linkTo(stream)}>
              <Text of={stream} />
            </a>
          </small>
        )}
        {owner && namesQueue && (
          <small>
            {w.queue} <a href={queueLink(owner.queue)}>{owner.queue}</a>
          </small>
        )}
        <small class="faint">
          {cron ? <code>{oneLine(cron)}</code> : w.every(spanOf(every_ms))} {time_zone}
        </small>
      </th>
      <td data-label={w.lastRun}>
        {!owner && fired}
        {owner && runs.value && <LastRun queue={owner.queue} runs={runs.value} fired={fired} />}
        {owner && runs.error && <small class="warn">{w.cannotReadRuns}</small>}
      </td>
      <td data-label={w.nextRun}>{f.moment(Date.parse(at))}</td>
      <td class="number">
        <button
          type="button"
          class="small"
          disabled={!!refusal || (!!owner && !runs.value) || outcome?.tone === 'faint'}
          hidden={isReadOnly.value}
          title={refusal}
          onClick={run}
        >
          {w.runNow}
        </button>
        <small role="status" class={outcome?.tone}>
          {outcome?.text}
        </small>
      </td>
    </tr>
  );
}
