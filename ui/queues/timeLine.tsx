/** The tries of a job on a timeline, and below it each one's worker, duration and stack. */
import { manyLines } from '../messages/rowWindow.ts';
import { format } from '../preferences.ts';
import { cut, type ShownJob } from './jobs.ts';
import { lengthOf, Text, words } from './parts.tsx';
import { type Try, triesOf } from './tries.ts';

const tones = { succeeded: 'good', failed: 'bad', crashed: 'warn', running: '' };
const keptTries = 5;
/** This is more than the nodes store of a worker's error. */
const maxTraceLength = 8_000;
/** A try of a millisecond must be visible between back-offs of minutes. The unit is a percent of the timeline. */
const minBarWidth = 1;

export function TimeLine({ job }: { readonly job: ShownJob }) {
  const w = words.value;
  const { moment } = format.value;
  const tries = triesOf(job);
  if (tries.length === 0) return null;
  const endOf = ({ startedAt, endedAt }: Try): number => endedAt ?? Math.max(startedAt, Date.now());
  const from = Math.min(...tries.map(({ startedAt }) => startedAt));
  const to = Math.max(from + 1, ...tries.map(endOf));
  const widthOf = (ms: number): number => ((100 - minBarWidth) * ms) / (to - from);
  const lastFailure = tries.findLast(({ traces }) => traces.length > 0);
  return (
    <section class="panel job-tries" aria-label={w.tries}>
      <h3>{w.tries}</h3>
      <svg viewBox="0 0 100 10" preserveAspectRatio="none" role="img" aria-label={w.timeLine}>
        {tries.map((each) => (
          <rect
            key={each.startedAt}
            class={tones[each.kind]}
            x={widthOf(each.startedAt - from)}
            width={Math.max(minBarWidth, widthOf(endOf(each) - each.startedAt))}
            height={10}
          />
        ))}
      </svg>
      <p class="note time-axis">
        <span>{moment(from)}</span> <span>{lengthOf(to - from)}</span> <span>{moment(to)}</span>
      </p>
      <ol reversed>
        {tries.toReversed().map((each) => (
          <li key={each.startedAt}>
            <b class={tones[each.kind]}>{w[`try_${each.kind}`](lengthOf(endOf(each) - each.startedAt))}</b>{' '}
            <span class="faint">
              {w.started}: {moment(each.startedAt)}. {w.worker}: <Text of={each.worker || w.unnamed} />
            </span>
            {each.traces[0] !== undefined && (
              <details open={each === lastFailure}>
                <summary>
                  <Text of={each.traces[0].replace(/\n.*/s, '')} />
                </summary>
                <pre>{manyLines(cut(each.traces.join(`\n\n${w.causedBy}: `), maxTraceLength))}</pre>
              </details>
            )}
          </li>
        ))}
      </ol>
      {job.attempts?.length === keptTries && <p class="note">{w.onlyLastTries}</p>}
    </section>
  );
}
