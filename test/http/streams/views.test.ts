/** A new cluster with slow disks can take longer to agree on its log format than a call may wait. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeFacade } from '../../../actors/facade.ts';
import { newestFormat } from '../../../actors/protocol/formats/logFormats.ts';
import type { HttpError } from '../../../http/errors.ts';
import { viewAt } from '../../../http/streams/views.ts';

const Views = suite('a stream call before the cluster has streams');

async function codeOn({ format = 1, maxInitialFormat = newestFormat, lastId = 0 }) {
  const node = {
    readPoint: async () => ({ kind: 'point', lastId }),
    streams: { view: () => ({ kind: 'view', format, maxInitialFormat: () => maxInitialFormat }) },
  } as unknown as NodeFacade;
  return ((await viewAt(node, { timeoutMs: 1, linearizable: true })) as HttpError).code;
}

Views('is told to retry while a new cluster is still agreeing on its format', async () => {
  assert.equal([await codeOn({ format: 1 }), await codeOn({ format: 2 })], ['STARTING', 'STARTING']);
});

Views('is refused if only `upgrade` can bring streams', async () => {
  for (const cluster of [{ lastId: 1 }, { format: 3 }, { maxInitialFormat: 1 }])
    assert.is(await codeOn(cluster), 'FORMAT_TOO_OLD');
});

Views.run();
