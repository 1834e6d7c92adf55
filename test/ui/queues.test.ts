/** The logic of the pages of queues and schedules. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { kindOfError } from '../../database/schema/errorKinds.ts';
import { queueLink } from '../../ui/consumers/kinds.ts';
import { filterIn, listLink, placeIn } from '../../ui/queues/address.ts';
import { firstFailingStep, groupFailures } from '../../ui/queues/failures.ts';
import { cut, idOf, listingsFor, reasonOfJob, type ShownJob, type Standing } from '../../ui/queues/jobs.ts';
import { hasEarlierFailures, triesOf } from '../../ui/queues/tries.ts';
import { lastRunIdOf, ownerOf, runBodyOf, type Schedule, schedulesIn } from '../../ui/schedules/runs.ts';

const Jobs = suite('a job');

const counts = {
  lease_ms: 30_000,
  backoff_ms: 1,
  tries: 3,
  lag: 1,
  leased: 0,
  backing_off: 0,
  dead: 0,
  max_backoff_ms: 600_000,
  paused: false,
  replaying: 0,
  paused_streams: 0,
};
function kindOf(group: Partial<Standing>, job: Partial<ShownJob> = {}, position = {}): string {
  const own = { stream: 'jobs/q/1', lag: 1, worker: null, failures: 0, ...position };
  const standing = { group: 'q', streams: 'jobs/q/*', ...counts, ...group, position: own };
  return reasonOfJob({ state: 'waiting', ...job }, { group: standing, seesGroup: true }).kind;
}
const stalled = (cause: 'unclaimed' | 'leased') => ({ stalled: { seconds: 31, oldest_seconds: 31, cause } });

Jobs('is said to have no worker only on evidence', () => {
  assert.equal([kindOf({}), kindOf(stalled('leased')), kindOf(stalled('unclaimed'))], ['turn', 'turn', 'noWorker']);
  assert.is(reasonOfJob({ state: 'waiting' }, { group: undefined, seesGroup: true }).kind, 'noGroup');
  assert.is(reasonOfJob({ state: 'waiting' }, { group: undefined, seesGroup: false }).kind, 'hidden');
  assert.is(kindOf(stalled('unclaimed'), { limit: 'tenant_rate' }), 'limit');
});

Jobs('is listed at an address that keeps any tenant', () => {
  const place = listLink('a@b', 'dead', 'x/y?z&%').slice('#queues/'.length);
  assert.equal({ ...placeIn(place), ...filterIn(place) }, { queue: 'a@b', id: '', state: 'dead', tenant: 'x/y?z&%' });
  assert.equal(filterIn('q?state=lost'), { state: undefined, tenant: '' });
});

Jobs('shows each error with its causes, and leaves out tries that are not well formed', () => {
  const times = { started_at: '2030-01-31T00:00:00Z', ended_at: '2030-01-31T00:00:01Z' };
  const cause = { name: 'OSError', message: 'reset', stack: 'File "a.py"', cause: 'unplugged' };
  const error = { name: 'Error', message: 'no', stack: 'Error: no\n at send', cause };
  const attempts = [
    null,
    { worker: 1 },
    { ...times, error },
    { ...times, error: { name: 'WorkerCrashed', stack: {} } },
  ];
  assert.equal(
    triesOf({ state: 'running', started_at: times.ended_at, attempts }).map(({ kind, traces }) => [kind, ...traces]),
    [
      ['failed', 'Error: no\n at send', 'OSError: reset\nFile "a.py"', 'unplugged'],
      ['crashed', 'WorkerCrashed'],
      ['running'],
    ],
  );
});

Jobs('has failed more often than its count says if it was retried by hand', () => {
  const attempt = { started_at: '2030-01-31T00:00:00Z', ended_at: '2030-01-31T00:00:01Z', error: 'no' };
  assert.equal(
    [1, 2].map((failures) => hasEarlierFailures({ state: 'dead', failures, attempts: [attempt, attempt] })),
    [true, false],
  );
});

Jobs('is grouped with those whose errors differ only in an id or an address', () => {
  const counted = (...errors: string[]) =>
    errors.map((error) => ({ kind: kindOfError(error), error, id: error, count: 2 }));
  const dead = counted(
    '404 for order 1',
    '503 for order 417',
    '503 for order a3-f9',
    'the mail server for b2 is down',
    '17',
  );
  const retrying = counted('503 for order ann@example.com', 'the mail server for c3 is full');
  const recent = ['503 for order 5: a cause', 'lost 3 times'].map((message) => ({
    id: '',
    at: '',
    name: 'Error',
    message,
  }));
  assert.equal(
    groupFailures({ dead, retrying }, recent).map(({ kind, counts }) => [kind, counts.dead, counts.retrying]),
    [
      ['503 for order *', 4, 2],
      ['404 for order *', 2, 0],
      ['the mail server for * is down', 2, 0],
      ['*', 2, 0],
      ['the mail server for * is full', 0, 2],
      ['lost * times', 0, 0],
    ],
  );
});

Jobs('belongs to a run of failures that only a long gap ends', () => {
  assert.equal([firstFailingStep([1, 0, 0, 2, 0, 5, 0], 1), firstFailingStep([0, 0], 1)], [3, undefined]);
});

Jobs('runs on during a pause, which otherwise comes before its back-off', () => {
  const paused = { state: 'retrying', waits_for: 'pause' } as const;
  assert.is(kindOf({ paused: true }, { state: 'running' }), 'running');
  assert.is(kindOf({ paused: true }, paused), 'queuePaused');
  assert.is(kindOf({}, paused, { paused: true }), 'streamPaused');
  assert.is(kindOf({}, { state: 'retrying' }), 'backingOff');
});

Jobs('does not take the lease of an earlier job for its own', () => {
  assert.is(kindOf({}, { waits_for: 'sequence' }, { worker: 'w' }), 'sequence');
});

Jobs('has an address for any id, and only a well-formed text is an id', () => {
  for (const id of ['17', 'a/b', '100%', '#?', '🌳'])
    assert.equal(placeIn(queueLink('a@b', id).slice('#queues/'.length)), { queue: 'a@b', id });
  assert.equal(placeIn('q/100%'), { queue: 'q', id: '100%' });
  assert.equal([null, { id: 5 }, { id: '\ud800' }].map(idOf), [undefined, undefined, undefined]);
  assert.equal([cut('a🌳', 2), cut('a🌳', 3)], ['a…', 'a🌳']);
});

Jobs('is looked for only where the token may read', () => {
  assert.equal(listingsFor(['orders/', 'jo']), [{ prefix: 'jobs/', limit: 1_000 }]);
  assert.equal(listingsFor(['orders/', 'jobs/mail/', 'jobs/team-']), [
    { prefix: 'jobs/mail/', limit: 1 },
    { prefix: 'jobs/team-', limit: 1_000 },
  ]);
});

const Runs = suite('a schedule');

const run = { value: 1 };
const done = { state: 'done' };
/** Each message has its index as its time. */
function idIn(...values: unknown[]) {
  return lastRunIdOf(
    'a',
    values.map((value, i) => ({ stream: 's', offset: `${i}`, time: new Date(i), value })),
  );
}

Runs('has as its last run the first one after the previous outcome', () => {
  assert.equal([idIn(), idIn(done)], [undefined, undefined]);
  assert.is(idIn(run, done), 'a@1970-01-01T00:00:00.000Z');
  assert.is(idIn(run, done, run, run, done), 'a@1970-01-01T00:00:00.002Z');
  assert.is(idIn(run, done, run, run), 'a@1970-01-01T00:00:00.002Z');
  assert.is(idIn(run, { state: 'dead' }, done), 'a@1970-01-01T00:00:00.000Z');
});

Runs('is run by hand with exactly its value', () => {
  const line =
    '{"stream":"jobs/q/schedules/a%2Fb","timer":"run","at":"","value":{"a":1,"value":12345678901234567890}}\n';
  const schedule = schedulesIn(line)[0] as Schedule;
  assert.equal(ownerOf(schedule), { queue: 'q', name: 'a/b' });
  assert.is(ownerOf({ ...schedule, timer: 'other' }), undefined);
  assert.is(
    runBodyOf(schedule, '-1'),
    '{"appends":[{"stream":"jobs/q/schedules/a%2Fb","expected":"-1","values":[{"a":1,"value":12345678901234567890}]}]}',
  );
});

for (const each of [Jobs, Runs]) each.run();
