import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodePast } from '../../../api/incidentShapes.ts';
import { investigate } from '../../../diagnosis/incidents/investigate.ts';

const Investigation = suite('an investigation of incidents');

Investigation('lets the node work while it judges a long history, and gives up if the client leaves', async () => {
  const absences = Array.from({ length: 1000 }, (_, i) => ({
    from: i * 1e5,
    to: i * 1e5 + 500,
    kind: 'paused' as const,
  }));
  const history: NodePast = { id: 1, heard: 'itself', clock: null, since: 0, events: [], slices: [], absences };
  let hasWorked = false;
  setImmediate(() => (hasWorked = true));
  const judged = (isWanted: boolean) =>
    investigate(
      async () => [history],
      { from: 0, to: 1e8 },
      1e8,
      () => isWanted,
    );
  assert.is((await judged(true))?.outages.length, 1000);
  assert.ok(hasWorked);
  assert.is(await judged(false), undefined);
});

Investigation.run();
