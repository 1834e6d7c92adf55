/**
 * The incidents page: why was the cluster slow, or without a leader, at three o'clock? Shows all nodes' history on one timeline.
 */
import { useSignal } from '@preact/signals';
import type { IncidentsView } from '../../api/incidentShapes.ts';
import { factsOf, sentence } from '../../diagnosis/incidents/words.ts';
import { useSubscription } from '../live.ts';
import { format } from '../preferences.ts';
import { Cards } from './cards.tsx';
import { Controls } from './controls.tsx';
import { isCall } from './drawing.ts';
import {
  closeFile,
  failure,
  file,
  isCurrent,
  open,
  selection,
  shown,
  shownPlace,
  shownSpan,
  unreadable,
  useAnswers,
} from './past.ts';
import { momentText } from './strip.tsx';
import { capital, headlineOf } from './summary.ts';
import { words } from './texts.ts';
import { TimeLine } from './timeLine.tsx';
import { timeOf } from './times.ts';

const everyMs = 1000;

export function IncidentsPage() {
  useSubscription({ everyMs });
  useAnswers();
  const w = words.value;
  const isOver = useSignal(false);
  const [view, span] = [shown.value, shownSpan.value];
  return (
    <section
      class={isOver.value ? 'panel incidents over' : 'panel incidents'}
      aria-labelledby="incidents"
      onDragOver={(event) => {
        event.preventDefault();
        isOver.value = true;
      }}
      onDragLeave={() => {
        isOver.value = false;
      }}
      onDrop={(event) => {
        event.preventDefault();
        isOver.value = false;
        const [dropped] = event.dataTransfer?.files ?? [];
        if (dropped) void open(dropped);
      }}
    >
      <div class="panel-head">
        <h3 id="incidents">{w.incidents}</h3>
      </div>
      <File />
      <Controls span={span} />
      {failure.value !== null && (
        <p class="banner warn" role="status">
          ⚠ {view ? w.outdated(timeOf(view.known_until)) : w.failure} (<span lang="en">{failure.value}</span>).{' '}
          {w.retrying}
        </p>
      )}
      {view ? (
        <div class="findings">
          <Cards view={view} />
          <div>
            <div class="why" role="status">
              <Why />
            </div>
            <TimeLine view={view} span={span} />
            <Told view={view} />
          </div>
        </div>
      ) : (
        failure.value === null && <p class="loading">{w.loading}</p>
      )}
    </section>
  );
}

function File() {
  const w = words.value;
  const wrong = unreadable.value;
  const opened = file.value;
  return (
    <div role="status">
      {wrong && <p class="bad">⚠ {w.unreadable[wrong.why](wrong.name, wrong.detail)}</p>}
      {opened && (
        <p class="banner warn">
          {w.ofFile(opened.name, opened.view.node)}{' '}
          <button type="button" onClick={closeFile}>
            {w.closeFile}
          </button>
        </p>
      )}
    </div>
  );
}

/** Explains the selection in one sentence, with the numbers behind it and the nodes that reported it. */
function Why() {
  const w = words.value;
  if (shownPlace.value.chosen === null) return <p class="faint">{w.intro}</p>;
  const { answer, outage } = selection.value;
  if (answer === null)
    return <p>{outage ? `${headlineOf(outage)}: ${factsOf(outage, w.sentences, isCurrent.value)}.` : w.noLonger}</p>;
  const { incident, slice } = answer;
  const { kind, seen_by } = incident;
  const counts = slice && isCall(kind) ? slice[kind] : null;
  const count = (value: number): string => format.value.count(value);
  return (
    <>
      <p>
        <strong>{capital(sentence(incident, w.sentences))}.</strong>
      </p>
      <p class="faint">
        {slice && isCall(kind) ? momentText(slice, kind) : timeOf(incident.from, true)}
        {counts && `; ${w.counts(count(counts.done), count(counts.failed), count(counts.waiting))}`}.{' '}
        {'node' in incident && isCall(kind) ? w.byClients(incident.node) : w.seenBy(seen_by.join(', '))}
      </p>
    </>
  );
}

/** Lists where the data comes from, and which nodes' data is missing. */
function Told({ view: { node, nodes, from, to } }: { readonly view: IncidentsView }) {
  const w = words.value;
  const silent = nodes
    .filter(({ heard }) => heard === 'unreachable')
    .map(({ id }) => id)
    .join(', ');
  return (
    <ul class="told faint">
      <li>{w.asked(node, timeOf(to))}</li>
      {silent !== '' && <li class="warn">⚠ {w.unreachable(silent)}</li>}
      {nodes.map(
        ({ id, since }) => since !== null && since > from && <li key={id}>{w.sinceOnly(id, timeOf(since))}</li>,
      )}
    </ul>
  );
}
