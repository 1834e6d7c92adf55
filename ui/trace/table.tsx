/** The accessible alternative to the diagram: a table with the same events, order, selection and keys. */
import { format, wordsOf } from '../preferences.ts';
import { choose, nodes, picture, relations, selected, shown, textContext } from './store.ts';
import { sayFate, sayRelation, sayWhat, sayWhy, spanOf } from './texts.ts';
import { traceWords } from './words.ts';

export function EventTable() {
  const w = wordsOf(traceWords);
  const f = format.value;
  const relation = relations.value;
  const { graph } = picture.value;
  if (nodes.value.length === 0 || shown.value.length === 0) return <p>{w.empty}</p>;
  return (
    <table class="events">
      <thead>
        <tr>
          <th class="number">Lamport</th>
          <th>{w.node}</th>
          <th>{w.event}</th>
          <th class="ids">{w.messages}</th>
          <th class="clock">{w.time}</th>
          {relation !== null && <th>{w.relation}</th>}
        </tr>
      </thead>
      <tbody>
        {shown.value.map((event) => {
          const how = relation?.(event);
          const more = event.kind === 'send' ? sayFate(graph.fate(event), w) : sayWhy(event, w);
          return (
            <tr
              key={event.id}
              class={how === 'concurrent' ? 'concurrent' : ''}
              {...(event === selected.value && { 'aria-current': 'true' as const })}
              onClick={() => choose(event.id)}
            >
              <td class="number">{f.count(event.lamport)}</td>
              <td>{event.node}</td>
              <td>
                <span class={`group ${event.group}`} aria-hidden="true" /> {sayWhat(event, textContext.value)}
                {more !== '' && <span class="faint"> ({more})</span>}
                {event.violation && <strong class="bad"> ✕ {w.violation}</strong>}
              </td>
              <td class="ids">{spanOf(event, f.count)}</td>
              <td class="clock">{f.clockMs(event.wallMs)}</td>
              {how !== undefined && <td>{sayRelation(how, w)}</td>}
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}
