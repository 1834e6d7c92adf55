/** Shows an actor's recent events and state changes. */
import type { ActorView, ChartView } from '../../actors/observation.ts';
import { format, wordsOf } from '../preferences.ts';
import { type Change, takenBy } from './drawing.ts';
import { rareFirst } from './tree.ts';
import { actorWords } from './words.ts';

const Times = ({ times = 1 }: { readonly times?: number | undefined }) =>
  times > 1 ? <span class="times"> ×{format.value.count(times)}</span> : null;

const leafOf = (id: string): string => id.slice(id.lastIndexOf('.') + 1);

/** The reason for a change: the delivered event, then any event that the machine raised itself, and the guards. */
function Reason({ change, chart }: { readonly change: Change; readonly chart: ChartView }) {
  const w = wordsOf(actorWords);
  const way = takenBy(change, chart);
  const own = way.map(({ event }) => event).find((event) => event !== change.event && event !== 'always');
  const guards = way.flatMap(({ guard }) => guard ?? []);
  return (
    <>
      <code>{change.event}</code>
      {own !== undefined && (
        <>
          {' ⇒ '}
          <code>{own}</code>
        </>
      )}
      {guards.length > 0 && (
        <>
          {` ${w.because} `}
          <code>{guards.join(', ')}</code>
        </>
      )}
    </>
  );
}

export function LastChanges({ changes, chart }: { readonly changes: readonly Change[]; readonly chart: ChartView }) {
  const w = wordsOf(actorWords);
  return (
    <>
      <h5>{w.lastChanges}</h5>
      {changes.length === 0 ? (
        <p class="faint">{w.noChanges}</p>
      ) : (
        <ol class="last">
          {changes.toReversed().map((change) => (
            <li key={`${change.from} ${change.to} ${change.event}`}>
              <time class="faint">{format.value.clockMs(change.wallMs)}</time>{' '}
              <strong>
                {leafOf(change.from)} → {leafOf(change.to)}
              </strong>
              <Times times={change.times} />
              <br />
              <Reason change={change} chart={chart} />
            </li>
          ))}
        </ol>
      )}
    </>
  );
}

export function LastEvents({ last }: Pick<ActorView, 'last'>) {
  const w = wordsOf(actorWords);
  return (
    <>
      <h5>{w.lastEvents}</h5>
      {last.length === 0 ? (
        <p class="faint">{w.nothing}</p>
      ) : (
        <ul class="last">
          {rareFirst(last).map(({ event, from, wallMs, times }) => (
            <li key={`${event} ${from}`}>
              <code>{event}</code>
              <Times times={times} />{' '}
              <span class="faint">
                {from !== null && `${w.sender} ${from} · `}
                <time>{format.value.clockMs(wallMs)}</time>
              </span>
            </li>
          ))}
        </ul>
      )}
    </>
  );
}
