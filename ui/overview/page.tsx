/** The overview page: the nodes, the last incident, metrics, charts, messages, and a form to send one. */
import { Cards } from './cards.tsx';
import { Charts } from './charts.tsx';
import { Messages } from './messages.tsx';
import { Nodes } from './nodes.tsx';
import { SendBox } from './sendBox.tsx';

export function OverviewPage() {
  return (
    <>
      <Nodes />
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
