/** The listing of all schedules. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { TimerTable } from '../../../database/schema/timers.ts';
import { makeToken, tokensIn } from '../../../http/auth/tokenFile.ts';
import { schedulesIn } from '../../../http/streams/schedules.ts';
import { callAt, clusterTests, errorOf } from '../../support/nodeCalls.ts';
import { append, get, post } from '../jobCalls.ts';

const Schedules = suite('the listing of schedules');
const test = clusterTests(Schedules, { nodes: 1 });
const hourly = { every_ms: 3_600_000, value: 1 };

test('is sorted by stream and name, leaves out other timers, and has pages', async ([node]) => {
  const namesAt = async (query: string) =>
    (await get(node, `schedules?${query}`)).map(({ stream, timer }) => `${stream} ${timer}`);
  assert.equal(await namesAt(''), []);
  await append(node, { stream: 'c', timers: { x: hourly, once: { after_ms: 3_600_000, value: 1 } } });
  await append(node, { stream: 'b/1', timers: { y: hourly, x: { cron: '30 2 * * *', value: 2 } } });
  await append(node, { stream: 'a', timers: { x: hourly } });
  assert.equal(await namesAt(''), ['a x', 'b/1 x', 'b/1 y', 'c x']);
  assert.equal(await get(node, 'schedules?prefix=b/'), await get(node, 'timers/b/1'));
  assert.equal([await namesAt('contains=B/'), await namesAt('contains=y')], [['b/1 x', 'b/1 y'], ['b/1 y']]);
  assert.equal(await namesAt('limit=1'), ['a x']);
  assert.equal(await namesAt('limit=2&after=b/1&after_timer=x'), ['b/1 y', 'c x']);
  assert.equal(await namesAt('after=b/1'), ['c x']);
  await append(node, { stream: 'c', timers: { x: null, z: hourly } });
  assert.equal(await namesAt('after=b/1'), ['c z'], 'their number is the same');
  for (const query of ['limit=0', 'after_timer=x'])
    assert.is(errorOf(await callAt(node, `/v1/schedules?${query}`)), '400 PARAMETER_INVALID');
});

const team = makeToken('team', ['read:b/', 'read=c']);
const as = (token: string) => ({ Authorization: `Bearer ${token}` });
test(
  'has only the streams that the token may read',
  async ([node]) => {
    const appends = ['a', 'b/1', 'c', 'cc'].map((stream) => ({ stream, timers: { x: hourly } }));
    await post(node, 'append', { appends }, as('s3cret-of-the-owner'));
    const { body } = await callAt(node, '/v1/schedules', { headers: as(team.token) });
    assert.equal(String(body).match(/(?<="stream":")[^"]+/g), ['b/1', 'c']);
    assert.is(errorOf(await callAt(node, '/v1/schedules')), '401 TOKEN_REQUIRED');
  },
  { nodes: 1, http: { apiToken: 's3cret-of-the-owner', tokenFor: 'all', tokens: tokensIn(team.line) } },
);

Schedules('can pause after each timer, and searches them again only if the schedules have changed', () => {
  const table = new TimerTable();
  const timer = { name: 'x', dueAt: 1, value: '1', setAt: 1 };
  const repeats = { schedule: { everyMs: 100 }, lastAt: 0 };
  for (let stream = 1; stream < 1_000; stream++) table.set({ ...timer, stream });
  table.set({ ...timer, stream: 1_000, repeats });
  const memory = { keys: [] };
  const search = () => {
    const steps = [...schedulesIn(table.all, table.schedules, memory)];
    return { steps: steps.length, found: steps.flatMap((each) => each?.stream ?? []) };
  };
  assert.equal(search(), { steps: 1_000, found: [1_000] });
  assert.equal(search(), { steps: 2, found: [1_000] });
  table.set({ ...timer, stream: 1_000, setAt: 2 });
  table.set({ ...timer, stream: 5, setAt: 2, repeats });
  assert.equal(search(), { steps: 6, found: [5] });
});

Schedules.run();
