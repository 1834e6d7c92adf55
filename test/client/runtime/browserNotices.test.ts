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

for (const [code, notice] of [
  ['GROUP_DIFFERS', 'no worker can run the jobs of the queue mail: Refused'],
  ['GROUP_LIMIT', 'the jobs of the queue mail must wait: Refused. Delete a group.'],
]) {
  Notices(`a queue whose declaration gets ${code} is named once, and takes its jobs`, async () => {
    const refusal = { code, error: 'Refused', hint: 'Delete a group.' };
    const { log, notices } = aClient(() => says(200, { known: [], left_out: [], undeclared: refusal }));
    for (const value of [1, 2]) assert.ok((await log.queue('mail').add(value)).isNew);
    await log.close();
    assert.equal(notices, [notice]);
  });
}

Notices.run();
