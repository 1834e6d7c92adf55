/**
 * One card for each outage, worst first, and the list of administrative changes. Only the selected card is unfolded.
 *
 * A node that is down cannot measure how long its clients wait. So the card of a long outage shows how long there was no leader
 * instead.
 */
import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { Incident } from '../../api/incidentKinds.ts';
import type { IncidentsView, Outage } from '../../api/incidentShapes.ts';
import { byHarm } from '../../diagnosis/incidents/outages.ts';
import { factsOf, sentence } from '../../diagnosis/incidents/words.ts';
import { format } from '../preferences.ts';
import { nameOfOutage } from './address.ts';
import { nameOf } from './answer.ts';
import { isChange } from './drawing.ts';
import { choose, isCurrent, selection } from './past.ts';
import { capital, headlineOf } from './summary.ts';
import { words } from './texts.ts';
import { timeOf } from './times.ts';

/** How many minor outages and changes are shown at first, and how many entries each "more" adds. */
const [few, many] = [5, 50];

/** A peer's times move by a millisecond or so between responses. A key that moved with them would lose the keyboard focus. */
const keyOf = (one: Incident): string =>
  `${one.kind} ${Math.round(one.from / 250)} ${'node' in one ? one.node : ''} ${'peer' in one ? one.peer : ''}`;

export function Cards({ view }: { readonly view: IncidentsView }) {
  const w = words.value;
  const added = useSignal(0);
  const ranked = [...view.outages].sort(byHarm);
  const majors = ranked.filter(({ severity }) => severity === 'major').length;
  const limit = Math.min(majors, many) + few + added.value;
  const listed = ranked.filter((one, i) => i < limit || one.goes_on || one === selection.value.outage);
  const changes = view.incidents.filter(isChange).reverse();
  const changeLimit = useSignal(few);
  return (
    <div class="happened">
      <h4 id="outages">{w.worstFirst}</h4>
      {ranked.length === 0 && <p>{w.nothing}</p>}
      <ol aria-labelledby="outages">
        {listed.map((outage) => (
          <Card key={keyOf(outage.details[0] as Incident)} outage={outage} view={view} />
        ))}
      </ol>
      <More shown={listed.length} all={ranked.length} limit={added} />
      {changes.length > 0 && <h4>{w.adminChanges}</h4>}
      <Lines incidents={changes.slice(0, changeLimit.value)} view={view} />
      <More shown={changeLimit.value} all={changes.length} limit={changeLimit} />
    </div>
  );
}

function More({ shown, all, limit }: Readonly<{ shown: number; all: number; limit: { value: number } }>) {
  return shown >= all ? null : (
    <button type="button" onClick={() => (limit.value += many)}>
      {words.value.andMore(format.value.count(shown), format.value.count(all))}
    </button>
  );
}

function Card({ outage, view }: { readonly outage: Outage; readonly view: IncidentsView }) {
  const w = words.value;
  const { severity, missing, details, harm } = outage;
  const isOpen = selection.value.outage === outage;
  const card = useRef<HTMLLIElement>(null);
  useEffect(() => {
    // Scroll only the list. Scrolling the page would take the chart away from a user who is selecting in it.
    const [item, list] = [card.current, card.current?.closest('.happened')];
    if (!isOpen || !item || !list) return;
    const lowest = item.offsetTop + item.offsetHeight - list.clientHeight;
    list.scrollTop = Math.min(item.offsetTop, Math.max(list.scrollTop, lowest));
  }, [isOpen]);
  return (
    <li ref={card} class={`outage ${severity}`}>
      <button type="button" aria-expanded={isOpen} onClick={() => choose(isOpen ? null : nameOfOutage(outage))}>
        {severity === 'major' && <span class="badge">{w.major}</span>} <strong>{headlineOf(outage)}</strong>{' '}
        <span class="facts">
          {timeOf(outage.from)} · <span class="harm">{factsOf(outage, w.sentences, isCurrent.value)}</span>
        </span>
      </button>
      {isOpen && (
        <div class="details">
          <Lines incidents={details} view={view} />
          {!!harm.waited && <p>{w.slowCalls(harm.waited)}</p>}
          {details.some(({ kind }) => kind === 'node_away') && <p>{w.uncounted}</p>}
          {missing.length > 0 && <p class="warn">⚠ {w.provisional(missing.join(', '))}</p>}
        </div>
      )}
    </li>
  );
}

function Lines({ incidents, view }: { readonly incidents: readonly Incident[]; readonly view: IncidentsView }) {
  return (
    <ol class="lines">
      {incidents.map((one) => (
        <li key={keyOf(one)}>
          <button
            type="button"
            aria-pressed={selection.value.detail === one}
            onClick={() => choose(nameOf(one, view.nodes))}
          >
            <time class="faint">{timeOf(one.from)}</time> {capital(sentence(one, words.value.sentences))}
          </button>
        </li>
      ))}
    </ol>
  );
}
