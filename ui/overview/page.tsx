/** The overview page: the nodes, the last incident, metrics, queues, consumer groups, charts, messages, and a form to send one. */
import { computed } from '@preact/signals';
import { hasOnlyStreams, hasStreams, state } from '../live.ts';
import { styled } from '../pagesStyle.ts';
import { useLoaded } from '../usePolled.ts';
import { Cards } from './cards.tsx';
import { Charts } from './charts.tsx';
import { Messages } from './messages.tsx';
import { Nodes } from './nodes.tsx';

/** The cluster's status comes with the first tick, by which time the newest messages have been requested. */
const hasTicked = computed(() => state.cluster.value !== null);
const hasGroups = computed(() => state.application.value.groups > 0);

export function OverviewPage() {
  const incidents = useLoaded(hasTicked.value, () => import('../incidents/last.tsx'));
  const form = useLoaded(true, () => import('./sendBox.tsx'));
  const application = useLoaded(hasGroups.value || hasStreams.value, () =>
    styled().then(() => import('./application.tsx')),
  );
  return (
    <>
      {application && <application.Findings />}
      <Nodes />
      {incidents ? <incidents.LastIncident /> : <p class="last-incident" />}
      <Cards />
      {application && hasGroups.value && <application.Work />}
      <Charts />
      <div class="columns">
        <div class="side">
          {application && hasStreams.value && <application.StreamMessages />}
          {!hasOnlyStreams.value && <Messages />}
        </div>
        <div class="side">{form && <form.SendBox />}</div>
      </div>
    </>
  );
}
