/** How a position is shown between its last failure and its dead letter. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { StreamsView } from '../../../actors/facade.ts';
import type { ListedPosition } from '../../../api/groupStatus.ts';
import { positionsIn } from '../../../api/mapping/groupProgress.ts';
import { offsetText } from '../../../database/schema/envelopes.ts';
import { streamListsOf } from '../../../http/groups/listing.ts';
import { atNodes } from '../../support/nodeCalls.ts';
import { append, get, post, put } from '../jobCalls.ts';

const Dying = suite('a dying position');

Dying(
  'is not shown as a back-off, and is restored as a permanent failure',
  atNodes(
    async ([node]) => {
      await put(node, 'groups/g', { streams: 's', tries: 1 });
      await append(node, { stream: 's', values: [1] });
      const { streams } = node.parts.facade;
      const { table } = streams.view() as StreamsView;
      const id = table.named('s')?.id ?? 0;
      // The position lasts for only one commit, which is too short for a request.
      let shown: unknown;
      let listed: ListedPosition[] | undefined;
      streams.watch('*', () => {
        const group = table.groups.named('g');
        const stream = table.streams.get(id);
        if (!stream || !group?.dying.has(id)) return;
        shown = streamListsOf({ table }, group);
        listed = positionsIn(table.groups, stream);
      });
      await post(node, 'groups/g/fail', { receipt: (await post(node, 'groups/g/claim')).json.receipt, error: 'no' });
      const failure = { failures: 1, error: 'no' };
      assert.equal(shown, {
        behind: [{ stream: 's', lag: 1, worker: null, ...failure, dying: true }],
        leases: [],
        backoffs: [],
        pauses: [],
      });
      assert.equal(listed, [{ group: 'g', unacknowledged: 1, ...failure, permanent: true }]);

      await put(node, 'groups/copy', { streams: 's' });
      await post(node, 'groups/copy/pause');
      const position = {
        group: 'copy',
        stream: 's',
        offset: offsetText(id),
        acknowledged: 0,
        ...failure,
        permanent: true,
      };
      await post(node, 'restore', { positions: [position] });
      await post(node, 'restore', { resume: ['copy'] });
      assert.is((await post(node, 'groups/copy/claim?timeout=0')).status, 204);
      assert.equal(
        (await get(node, 'groups/copy/dead')).map(({ error }) => error),
        ['no'],
      );
    },
    { nodes: 1 },
  ),
);

Dying.run();
