/** The lists of streams in `GET /v1/groups/NAME`, made from a real stream table. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { shownPositions } from '../../../api/groupStatus.ts';
import { firstOf, streamListsOf } from '../../../http/groups/listing.ts';
import { append, putGroup, StreamWorld, toGroup } from '../../support/streamWorld.ts';

const Listing = suite('describing a group');

/** A group over `count` streams. The stream `jobs/N` has N % 7 + 1 messages. */
function aGroup(count: number) {
  const world = new StreamWorld();
  world.write(putGroup('g', 'jobs/*'));
  for (let n = 0; n < count; n++)
    world.write(append(`jobs/${n}`, { ifMissing: { keep: false } }, ...'1'.repeat((n % 7) + 1)));
  const group = world.table.groups.named('g')!;
  return {
    lists: () => streamListsOf(world, group),
    claim: (worker: string) => world.write(toGroup({ kind: 'claim', group: group.row.id, worker, max: 1 })),
    end: (kind: 'fail' | 'postpone', name: string) => {
      const position = group.positionIn(world.row(name).id);
      const receipt = { ...position, lease: position.lease?.number ?? 0 };
      world.write(toGroup({ kind, group: group.row.id, receipt, error: 'no' }));
    },
  };
}

Listing('shows leases and back-offs on streams that are not among those with the most lag', () => {
  const { lists, claim, end } = aGroup(200);
  for (const worker of ['a', 'b', 'c', 'd']) claim(worker);
  end('postpone', 'jobs/1');
  end('fail', 'jobs/2');
  const { behind, leases, backoffs } = lists();
  assert.equal(
    behind.map(({ stream }) => stream),
    Array.from({ length: 20 }, (_, i) => `jobs/${7 * i + 6}`),
  );
  assert.equal(leases, [
    { stream: 'jobs/0', lag: 1, worker: 'a', failures: 0 },
    { stream: 'jobs/3', lag: 4, worker: 'd', failures: 0 },
  ]);
  assert.equal(backoffs, [
    { stream: 'jobs/2', lag: 3, worker: null, failures: 1, error: 'no', retry_at: '1970-01-01T00:16:41.131Z' },
    { stream: 'jobs/1', lag: 2, worker: null, failures: 0, waits_for_archive: true },
  ]);
});

Listing('keeps the oldest leases if there are too many', () => {
  const { lists, claim } = aGroup(shownPositions + 1);
  for (let n = 0; n <= shownPositions; n++) claim(`${n}`);
  assert.equal(
    lists().leases.map(({ worker }) => Number(worker)),
    [...Array(shownPositions).keys()],
  );
});

Listing('picks the first 20 of 100,000 with a few comparisons each, in any order of arrival', () => {
  const size = 100_000;
  for (const step of [1, size - 1, 7919]) {
    const items = Array.from({ length: size }, (_, i) => (i * step) % size);
    let comparisons = 0;
    const first = firstOf(items, 20, (a, b) => {
      comparisons++;
      return a - b;
    });
    assert.equal(first, [...Array(20).keys()]);
    assert.ok(comparisons < 8 * size, `${comparisons} comparisons`);
  }
});

Listing.run();
