/** The Workflows page: all workflows (`#workflows`), one of them (`/NAME`), or one instance (`/NAME/ID`). It does not need the feed. */
import { workflowNameError } from '../../client/workflows/inspection.ts';
import { place } from '../address.ts';
import { decodeAddress } from '../messages/parseAddress.ts';
import '../overview/page.tsx'; // Otherwise the bundler cuts the first page into more chunks, which compress worse.
import { Outcome } from '../actions.tsx';
import { InstancePage } from './instance.tsx';
import { AllWorkflows, OneWorkflow } from './lists.tsx';
import { words } from './parts.tsx';
import { textOf } from './steps.ts';

function Content() {
  const [name = '', ...rest] = place.value.split('/').map(decodeAddress);
  const id = rest.join('/');
  if (name === '') return <AllWorkflows />;
  if (workflowNameError(name)) return <p class="banner warn">{words.value.noSuchWorkflow(textOf(name))}</p>;
  return id === '' ? <OneWorkflow name={name} /> : <InstancePage name={name} id={id} />;
}

export const WorkflowsPage = () => (
  <div class="consumers workflows" key={place.value}>
    <Outcome />
    <Content />
  </div>
);
