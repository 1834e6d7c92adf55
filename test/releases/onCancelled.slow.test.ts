/** A node of the last release writes no notices, so it would never call `onCancelled`. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { lastRelease } from '../../tools/harness/releases.ts';
import { failureOf } from '../client/outcomes.ts';
import { ComparedNode } from './differential/node.ts';

const Cancelled = suite('a worker with onCancelled');

Cancelled(`stops at a node of ${lastRelease}, and leaves no group for its calls`, async () => {
  const node = await ComparedNode.start(lastRelease, 'nothing');
  const log = connect(node.url);
  try {
    const { code, message } = await failureOf(log.queue('q').work(() => {}, { onCancelled: () => {} }).done);
    assert.is(code, 'FORMAT_TOO_OLD');
    assert.match(message, 'onCancelled');
    assert.not.ok((await log.listGroups()).some(({ group }) => group === 'q.undo'));
  } finally {
    await log.close();
    await node.stop();
  }
});

Cancelled.run();
