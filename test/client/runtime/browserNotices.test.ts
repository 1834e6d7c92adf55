/** The notices that the entry point for browsers must keep, however tight its size is. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/browser.ts';
import { fakeNodes, type Reply, says } from '../falseNodes.ts';

const Notices = suite('client: notices in browsers');

function aClient(reply: Reply) {
  const notices: string[] = [];
  const log = connect('http://node', { fetch: fakeNodes(reply).fetch, notice: (text) => notices.push(text) });
  return { log, notices };
}

Notices('a queue that cannot be declared is named once, and takes its jobs', async () => {
  const warning = 'no worker can run the jobs of the queue mail';
  const { log, notices } = aClient(() => says(200, { known: [], left_out: [], warning }));
  for (const value of [1, 2]) assert.ok((await log.queue('mail').add(value)).isNew);
  await log.close();
  assert.equal(notices, [warning]);
});

Notices.run();
