/** The overview page: the nodes, the last incident, metrics, charts, messages, and a form to send one. */
import { computed, signal } from '@preact/signals';
import type { ComponentType } from 'preact';
import { useEffect } from 'preact/hooks';
import { state } from '../live.ts';
import { Cards } from './cards.tsx';
import { Charts } from './charts.tsx';
import { Messages } from './messages.tsx';
import { Nodes } from './nodes.tsx';
import { SendBox } from './sendBox.tsx';

/** The last incident needs the Incidents page's texts, so it loads after the first view. If that fails, its place stays empty. */
const lastIncident = signal<ComponentType>(() => <p class="last-incident" />);
/** The cluster's status comes with the first tick, by which time the newest messages have been requested. */
const hasTicked = computed(() => state.cluster.value !== null);
function loadLastIncident(): void {
  import('../incidents/last.tsx').then(({ LastIncident }) => (lastIncident.value = LastIncident)).catch(() => {});
}

export function OverviewPage() {
  useEffect(() => void (hasTicked.value && loadLastIncident()), [hasTicked.value]);
  const LastIncident = lastIncident.value;
  return (
    <>
      <Nodes />
      <LastIncident />
      <Cards />
      <Charts />
      <div class="columns">
        <Messages />
        <div class="side">
          <SendBox />
        </div>
      </div>
    </>
  );
}
