/** How the dashboard shows a queue or a workflow as one thing. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { workersOf } from '../../ui/consumers/kinds.ts';
import { itemsNamed, ownerOf, pageOf, rowsOf, streamsFor, type WatchedGroup } from '../../ui/consumers/owners.ts';

const aGroup = (group: string, streams: string, parts: Partial<WatchedGroup> = {}): WatchedGroup => ({
  ...{ group, streams, lease_ms: 1000, backoff_ms: 1000, tries: 10, lag: 0, leased: 0, backing_off: 0, dead: 0 },
  ...{ max_backoff_ms: 600_000, paused: false, replaying: 0, paused_streams: 0 },
  history: { per_second: 0, step_ms: 2000, lags: [0] },
  ...parts,
});
const declared = { queue: { ready: true, keep_finished: { seconds: 1, count: 1 } } };
const aShop = (parts: Readonly<Record<string, Partial<WatchedGroup>>> = {}) =>
  workersOf(
    Object.entries({
      audit: 'orders/*',
      carts: 'carts/*',
      'carts.tasks': 'tasks/carts/*',
      mail: 'jobs/mail/*',
    }).map(([name, streams]) => aGroup(name, streams, { ...(name === 'mail' && declared), ...parts[name] })),
  );
const stalled = { seconds: 30, oldest_seconds: 40, cause: 'unclaimed' } as const;

const Owners = suite('queues and workflows in the dashboard');

Owners('own their streams, of which only records and events are not helpers', () => {
  const expected = {
    'carts/eu/12': '#workflows/carts/eu%2F12',
    'tasks/carts/eu/12/a.1': '#workflows/carts/eu%2F12 helper',
    'snapshots/carts/12': '#workflows/carts/12 helper',
    'jobs/mail/a%2Fb': '#queues/mail/a%2Fb',
    'jobs/mail/progress/17': '#queues/mail/17 helper',
    'jobs/mail/attempts/17': '#queues/mail/17 helper',
    'jobs/mail/sequences/jane': '#queues/mail helper',
    'jobs/mail/schedules/nightly': '#queues/mail helper',
    'orders/12': undefined,
    'snapshots/orders/12': undefined,
    'jobs/mailing/1': undefined,
  };
  for (const [stream, page] of Object.entries(expected)) {
    const owner = ownerOf(aShop(), stream);
    assert.is(owner && `${pageOf(owner)}${owner.isHelper ? ' helper' : ''}`, page, stream);
  }
  assert.equal(streamsFor(aShop(), 'a/b'), ['carts/a/b', 'jobs/mail/a%2Fb']);
});

Owners('include a declared queue, but not plain groups with such names and streams', () => {
  const groups = [
    { ...aGroup('pdf', 'jobs/pdf/*'), ...declared },
    aGroup('raw', 'jobs/raw/*'),
    aGroup('raw.dead', 'dead/raw'),
  ];
  assert.equal(
    workersOf(groups).map(({ kind }) => kind),
    ['queue', 'group', 'group'],
  );
});

Owners('are the only result of a search unless another stream has the same id', () => {
  const search = (text: string, ...streams: string[]) => {
    const { items, only } = itemsNamed(aShop(), streams, text);
    return [items.length, only && pageOf(only)];
  };
  assert.equal(search('17', 'jobs/mail/17', 'jobs/mail/progress/17', 'carts/170', 'orders/117'), [
    1,
    '#queues/mail/17',
  ]);
  assert.equal(search('carts/17', 'carts/17', 'snapshots/carts/17'), [1, '#workflows/carts/17']);
  assert.equal(search('17', 'jobs/mail/17', 'carts/17'), [2, undefined]);
  assert.equal(search('17', 'orders/17', 'carts/17'), [1, undefined]);
  assert.equal(search('17', 'orders/17'), [0, undefined]);
});

Owners('have one row each, problems first, and never hide a dead letter', () => {
  const names = (parts: Parameters<typeof aShop>[0], showsHelpers = false) =>
    rowsOf(aShop(parts), showsHelpers)
      .map(({ name }) => name)
      .join(' ');
  assert.is(names({}), 'audit carts mail');
  assert.is(names({}, true), 'audit carts carts.tasks mail');
  assert.is(names({ carts: { dead: 1 }, mail: { stalled } }), 'mail carts audit');
  assert.is(names({ 'carts.tasks': { backing_off: 1 }, mail: { dead: 1 } }), 'mail carts audit');
  assert.is(names({ 'carts.tasks': { dead: 1 } }), 'carts.tasks audit carts mail');
});

Owners("count a workflow's tasks in its lag", () => {
  const lagging = (...lags: number[]) => ({ lag: lags.at(-1) ?? 0, history: { per_second: 1, step_ms: 2000, lags } });
  const shop = aShop({ carts: lagging(1, 2, 3), 'carts.tasks': lagging(10, 20) });
  const [, carts] = rowsOf(shop, false).map(({ total }) => total);
  assert.equal([carts?.lag, carts?.history.lags], [23, [1, 12, 23]]);
});

Owners.run();
