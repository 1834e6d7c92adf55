/** Which calls of `add` share a request. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { outgoingJob } from '../../../client/queues/adding/outgoingJob.ts';
import { Batch } from '../../../client/queues/adding/routes.ts';
import { Layout } from '../../../client/queues/layout.ts';
import type { JobOptions } from '../../../client/queues/types.ts';

const Routes = suite('the routes of added jobs');
const layout = new Layout('mails', 60, 10);
const aJob = (options: JobOptions) => outgoingJob(layout, 1, options, () => 'made-up');

function aBatch(hasAddMany: boolean, ...jobs: JobOptions[]) {
  const batch = new Batch(hasAddMany);
  for (const options of jobs) batch.add(aJob(options));
  return batch;
}

Routes('a joint append has each id once, so that the nodes judge every job', () => {
  assert.ok(aBatch(false, { id: 'a' }).accepts(aJob({ id: 'b' })));
  assert.not(aBatch(false, { id: 'a' }).accepts(aJob({ id: 'a' })));
});

Routes('add-many can repeat an id, but its batch then takes no job that would make it a joint append', () => {
  const delayed = aJob({ id: 'c', afterMs: 5 });
  assert.ok(aBatch(true, { id: 'a' }).accepts(aJob({ id: 'a' })));
  assert.ok(aBatch(true, { id: 'a' }, { id: 'b' }).accepts(delayed));
  assert.not(aBatch(true, { id: 'a' }, { id: 'a' }).accepts(delayed));
});

Routes.run();
