/** A table row that says what a group is doing with one stream, with the buttons that change that. */
import type { ComponentChildren } from 'preact';
import type { GroupPosition, GroupSummary } from '../../client/index.ts';
import { oneLine } from '../messages/rowWindow.ts';
import { format } from '../preferences.ts';
import { Action } from './actions.tsx';
import { words } from './parts.tsx';

interface PositionProps {
  readonly summary: GroupSummary;
  readonly position: GroupPosition;
  /** What to say instead of "Nothing to deliver", if the stream may have dead letters. */
  readonly done?: ComponentChildren;
  readonly children: ComponentChildren;
}

function stateOf({ summary, position, done }: PositionProps): ComponentChildren {
  const w = words.value;
  const { worker, paused, lag, retry_at, waits_for_archive } = position;
  if (worker !== null) return w.leasedBy(oneLine(worker) || w.unnamed);
  if (paused) return w.paused;
  if (position.parked) return w.jobIsParked;
  // Passing a message is not success: its dead letter may have been discarded, or the task that it started may be failing.
  if (lag === 0) return done ?? w.nothingWaits;
  if (summary.paused) return w.groupPaused;
  if (waits_for_archive) return w.waitsForArchive;
  return retry_at ? w.waitsUntil(format.value.moment(Date.parse(retry_at))) : w.waitsForWorker;
}

export function PositionRow(props: PositionProps) {
  const { stream, lag, failures, error, retry_at, paused } = props.position;
  const target = { group: props.summary.group, isQueue: 'queue' in props.summary, targets: [{ stream }] };
  return (
    <tr>
      <th scope="row">{props.children}</th>
      <td>
        {stateOf(props)}
        {failures > 0 && (
          <small class="bad">
            {words.value.failedTimes(failures)}: {oneLine(error ?? '')}
          </small>
        )}
      </td>
      <td class="number">{format.value.count(lag)}</td>
      <td class="number buttons">
        {retry_at && <Action action="retry" {...target} />} <Action action={paused ? 'resume' : 'pause'} {...target} />
      </td>
    </tr>
  );
}
