/** The network page: the nodes, their roles and progress, the round-trip times between them, and fault injection. */
import { mount } from '../access.ts';
import { ChaosPanel } from '../chaos/panel.tsx';
import { useSubscription } from '../live.ts';
import '../overview/page.tsx'; // Otherwise the bundler cuts the first page into more chunks, which compress worse.
import { EventsPanel } from './events.tsx';
import { Graph } from './graph.tsx';
import { HeatMap, NodesTable } from './tables.tsx';
import { words } from './texts.ts';

const everyMs = 200;

export function NetworkPage() {
  useSubscription({ everyMs });
  return (
    <div class="network">
      <section class="panel" aria-labelledby="graph">
        <div class="panel-head">
          <h3 id="graph">{words.value.clusterPicture}</h3>
        </div>
        <Graph />
      </section>
      {!mount.value && <ChaosPanel />}
      <HeatMap />
      <NodesTable />
      <EventsPanel />
    </div>
  );
}
