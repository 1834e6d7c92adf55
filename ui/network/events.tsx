/** The events that each node reported, newest first. The incidents page shows who led when, and why. */
import type { EventView } from '../../actors/observation.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { ownerOf, roundOf } from '../cluster.ts';
import { eventNameIn } from '../eventNames.ts';
import { state } from '../live.ts';
import { format, language } from '../preferences.ts';
import type { NodeEvents } from '../state.ts';
import { Count, Table } from '../table.tsx';
import { words } from './texts.ts';

const shownEvents = 60;

interface EventOfNode extends EventView {
  readonly node: NodeId;
}
const newestOf = (byNode: NodeEvents): readonly EventOfNode[] =>
  [...byNode]
    .flatMap(([node, events]) => events.map((one) => ({ ...one, node })))
    .sort((a, b) => b.wallMs - a.wallMs || b.lamport - a.lamport);

/** The other columns already describe these events fully. Other events show the node's own English text. */
const isSaidByColumns = new Set(['follows', 'campaigns']);
function detailOf({ event, words: said, epoch, election }: EventOfNode): string {
  if (event === 'promises') return `${ownerOf(epoch)}`;
  if (event === 'leads') return election ? words.value.promisedBy(election.promisedBy.join(', ')) : '';
  return isSaidByColumns.has(event) ? '' : said;
}

export function EventsPanel() {
  const w = words.value;
  const f = format.value;
  const all = newestOf(state.events.value);
  const newest = all.slice(0, shownEvents);
  return (
    <section class="panel wide" aria-labelledby="stories">
      <div class="panel-head">
        <h3 id="stories">{w.sinceStart}</h3>
        {all.length > shownEvents && <Count shown={shownEvents} of={all.length} />}
        <a href="#incidents">{w.toIncidents}</a>
      </div>
      {newest.length === 0 ? (
        <p class="empty">{w.noEvents}</p>
      ) : (
        <Table
          kind="stories"
          label={`${w.sinceStart}: ${w.event}`}
          texts={[w.time, w.node, w.event]}
          numbers={[w.epoch, w.leader, w.lamport]}
        >
          {newest.map((one) => (
            <tr key={`${one.node} ${one.wallMs} ${one.lamport} ${one.event}`}>
              <td>{f.clockMs(one.wallMs)}</td>
              <td>{one.node}</td>
              <td>
                <b>{eventNameIn(language.value, one.event)}</b>{' '}
                <span class="faint" lang={one.event === 'leads' ? undefined : 'en'}>
                  {detailOf(one)}
                </span>
              </td>
              <td class="number">{f.count(roundOf(one.epoch))}</td>
              <td class="number">{one.leader ?? '–'}</td>
              <td class="number">{f.count(one.lamport)}</td>
            </tr>
          ))}
        </Table>
      )}
    </section>
  );
}
