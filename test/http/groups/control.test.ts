/** Retries, pauses and dead letters over HTTP, with the rights that they and timers need. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { bearer, callAt, clusterTests, errorOf, type Listening, tokensFor, trimAll } from '../../support/nodeCalls.ts';
import { append, get, hasMetrics, post, put, timeAt, Wall } from '../jobCalls.ts';

const Control = suite('job control over HTTP');
const { ports } = new Wall();
const test = clusterTests(Control, { ports });

type Fields = Record<string, unknown>;
/** The calls to one group. */
function groupAt(node: Listening, name: string) {
  const call = (kind: string, body?: object) => post(node, `groups/${name}/${kind}`, body);
  /** Returns the next message with its lease's `failures` and `replayed`, or undefined if none comes. */
  const next = async (timeout = 30_000): Promise<Fields | undefined> => {
    const answer = await call(`claim?timeout=${timeout}`, { max: 1 });
    if (answer.status === 204) return undefined;
    const { messages, failures, replayed } = answer.json;
    return { ...(messages as Fields[])[0], failures, replayed };
  };
  return {
    call,
    next,
    look: () => get<Fields>(node, `groups/${name}`),
    dead: (query = '') => get(node, `groups/${name}/dead${query}`),
    take: async (kind: string, choice = {}) => (await call(kind, choice)).json.letters,
    /** Ends each ready message in this way, and returns them. */
    async drain(kind: 'ack' | 'fail', fields = {}): Promise<Fields[]> {
      const { receipt, ...message } = (await next(0)) ?? {};
      if (!receipt) return [];
      assert.is((await call(kind, { receipt, ...fields })).status, 200);
      return [message, ...(await this.drain(kind, fields))];
    },
  };
}
const valuesOf = (list: Fields[]): string => list.map(({ value }) => value).join('');
const forGood = { permanent: true, error: 'gone' };

test('a waiting claim gets a stream when its back-off is ended, or it is resumed', async ([one, two]) => {
  const group = groupAt(one, 'hooks');
  await put(two, 'groups/hooks', { streams: 'hook', max_backoff_ms: 5 });
  await append(two, { stream: 'hook', values: [1, 2, 3] });
  await group.drain('fail', { retry_after_ms: 86_400_000 });
  await group.call('pause', { stream: 'hook' });
  await group.call('pause');
  const held = [{ stream: 'hook', lag: 3, worker: null, failures: 1, retry_at: timeAt(86_400_000), paused: true }];
  const { paused, max_backoff_ms, backoffs, pauses } = await group.look();
  assert.equal([paused, max_backoff_ms, backoffs, pauses], [true, 5, held, held]);
  await hasMetrics(one, ...['backoffs', 'paused', 'paused_streams'].map((name) => `group_${name}{group="hooks"} 1`));
  await group.call('resume');
  await group.call('resume', { stream: 'hook' });
  for (const [kind, body] of [
    ['retry', { stream: 'hook' }],
    ['resume', { stream: 'hook' }],
    ['resume', {}],
  ] as const) {
    if (kind === 'resume') await group.call('pause', body);
    const waiting = group.next();
    assert.is(await group.next(0), undefined);
    assert.is((await groupAt(two, 'hooks').call(kind, body)).status, 204);
    assert.is((await group.call('ack', { receipt: (await waiting)?.receipt })).status, 200);
  }
});

test('a stream counts as stuck from its fiftieth failure', async ([node]) => {
  const group = groupAt(node, 'stuck');
  await put(node, 'groups/stuck', { streams: 'stuck', tries: 0 });
  await append(node, { stream: 'stuck', values: [1] });
  for (let i = 0; i < 48; i++) await group.call('fail', { receipt: (await group.next())?.receipt, retry_after_ms: 0 });
  for (const count of [0, 1]) {
    await group.call('fail', { receipt: (await group.next())?.receipt, retry_after_ms: 86_400_000 });
    await hasMetrics(node, `group_stuck_streams{group="stuck"} ${count}`);
    await group.call('retry', { stream: 'stuck' });
  }
});

test('bad input to these calls is refused with its cause', async ([node]) => {
  const group = groupAt(node, 'strict');
  await put(node, 'groups/strict', { streams: 'strict' });
  await append(node, { stream: 'strict', values: [1, 2] });
  const { receipt } = (await group.call('claim')).json;
  for (const [kind, body, error] of [
    ['fail', { receipt, retry_after_ms: 31 * 86_400_000 }, /^400 "retry_after_ms" must be/],
    ['fail', { receipt, retry_after_ms: 1, permanent: true }, /^400 .*"permanent" together with "retry_after_ms"/],
    ['fail', { receipt, permanent: true }, /^400 .*no message that matches/],
    ['retry', {}, /^400 .*needs "stream" or "all"/],
    ['pause', { stream: null }, /^400 "stream" must be the name of a stream/],
    ['pause', { stream: 'none' }, /^404 .*does not read this stream/],
    ['discard', { letter: null }, /^400 "letter" must be/],
    ['discard', { letters: null }, /^400 "letters" must be a list of 1 to/],
    ['discard', { letters: [] }, /^400 "letters" must be a list of 1 to/],
    ['replay', { letters: [7] }, /^400 "letters\[0\]" must be an offset/],
    ['discard', { streams: 'strict' }, /^400 .*unknown field "streams"/],
  ] as const) {
    const { status, json } = await group.call(kind, body);
    assert.match(`${status} ${json.detail}`, error);
  }
  const { paused, leased } = await group.look();
  assert.equal([paused, leased], [false, 1]);
});

test('dead letters are listed, discarded, and replayed as they were, to their own group only', async ([one, two]) => {
  const [group, other] = [groupAt(one, 'mail'), groupAt(two, 'audit')];
  for (const name of ['mail', 'audit']) await put(one, `groups/${name}`, { streams: 'mail/*' });
  await append(one, { stream: 'mail/a', values: [1, 2, 3] }, { stream: 'mail/b', values: [4, 5, 6] });
  await other.drain('ack');
  const [first] = await group.drain('fail', forGood);
  const letters = await group.dead();
  const letterOf = (value: number) => letters.find((letter) => letter.value === value)?.letter;
  const original = { stream: 'mail/a', offset: first?.offset, time: timeAt(0), value: 1 };
  assert.equal([letters.length, letters[0]], [6, { letter: letterOf(1), ...original, failures: 1, error: 'gone' }]);
  assert.is(valuesOf(await group.dead(`?stream=mail/b&limit=1&after=${letterOf(4)}`)), '5');
  assert.equal(
    [await group.take('discard', { letter: letterOf(2) }), await group.take('replay', { letter: letterOf(2) })],
    [1, 0],
  );

  const waiting = group.next();
  assert.is(await groupAt(two, 'mail').take('replay', { letter: letterOf(1) }), 1);
  const { receipt, ...again } = (await waiting) ?? {};
  assert.equal(again, { ...original, failures: 0, replayed: true });
  await hasMetrics(one, 'group_replaying{group="mail"} 1', 'group_dead_letters{group="mail"} 4');
  await group.call('ack', { receipt });

  await append(one, { stream: 'mail/b', values: [7] });
  assert.is(await group.take('replay', { stream: 'mail/b' }), 3);
  assert.equal([valuesOf(await group.drain('ack')), valuesOf(await other.drain('ack'))], ['4567', '7']);
  assert.equal([valuesOf(await group.dead()), await group.take('discard'), await group.take('replay')], ['3', 1, 0]);
  const { dead, replaying, lag } = await group.look();
  assert.equal([dead, replaying, lag, await get(two, 'stream/mail/a')], [0, 0, 0, [1, 2, 3]]);
});

test(
  'a replay outlasts its stream, a trim and a restart, has all its tries, and can be dead again',
  async ([node], cluster) => {
    const group = groupAt(node, 'g');
    await put(node, 'groups/g', { streams: 'in/*', tries: 2, backoff_ms: 0 });
    await append(node, { stream: 'in/deleted', base64: ['AP8='] }, { stream: 'in/trimmed', values: [1] });
    await group.drain('fail', { error: 'first' });
    const letters = await group.dead();
    await append(node, { stream: 'in/deleted', finish: { keep_seconds: 3_600 } });
    assert.is((await post(node, 'delete', { prefix: 'in/', finished: true })).json.streams, 1);
    assert.is(await group.take('replay'), 2);
    await trimAll(node);
    await node.kill();
    await node.start();
    await cluster.settle();
    const tries = await group.drain('fail', { error: 'second' });
    assert.equal(tries.map(({ stream, failures }) => `${stream} ${failures}`).sort(), [
      'in/deleted 0',
      'in/deleted 1',
      'in/trimmed 0',
      'in/trimmed 1',
    ]);
    const again = await group.dead();
    assert.is(again.length, 2);
    for (const old of letters) {
      const found = again.find(({ stream }) => stream === old.stream);
      assert.equal({ ...found, letter: old.letter }, { ...old, error: 'second' });
    }
  },
  { nodes: 1 },
);

const [guarded, worker, viewer] = tokensFor(
  ['read:in/', 'write=dead/g', 'write=out'],
  ['read:in/', 'read=dead/g', 'read=out'],
);
const controls = ['pause', 'resume', 'retry', 'replay', 'discard'];
const timerIn = (stream: string) => ({ appends: [{ stream, timers: { t: { after_ms: 60_000, value: 1 } } }] });

test(
  'changing needs write for dead/GROUP or for the stream of the timer, and listing needs read',
  async ([node]) => {
    await put(node, 'groups/g', { streams: 'in/*' }, bearer(worker));
    const statusesOf = async (token?: string) => {
      const answers = [await post(node, 'append', timerIn('out'), bearer(token))];
      for (const kind of controls)
        answers.push(await post(node, `groups/g/${kind}`, { stream: 'in/1' }, bearer(token)));
      for (const path of ['timers/out', 'groups/g/dead'])
        answers.push(await callAt(node, `/v1/${path}`, { headers: bearer(token) }));
      return answers.map(({ status }) => status).join(' ');
    };
    assert.is(await statusesOf(worker), '200 404 404 404 200 200 403 403');
    assert.is(await statusesOf(viewer), '403 403 403 403 403 403 200 200');
    assert.match(String((await callAt(node, '/v1/groups/g/dead', { headers: bearer(worker) })).json.detail), 'dead/g');
  },
  guarded,
);

test(
  'restoring needs the rights of a worker and valid positions, and listing positions needs read for all streams',
  async ([node]) => {
    await put(node, 'groups/g', { streams: 'in/*' }, bearer(worker));
    await post(node, 'append', { appends: [{ stream: 'out', values: [1] }] }, bearer(worker));
    const restore = async (body: object, token = worker) => errorOf(await post(node, 'restore', body, bearer(token)));
    const position = { group: 'g', stream: 'out', offset: '0000000000000001_0000000000000000', acknowledged: 0 };
    assert.is(await restore({ resume: ['g'] }, viewer), '403 RIGHT_MISSING');
    assert.is(await restore({ resume: ['g', 'missing'] }), '404 GROUP_NOT_FOUND');
    assert.is(await restore({ positions: [position] }), '404 STREAM_NOT_FOUND');
    const lists = [[7], [position, position], [{ ...position, offset: 1 }], [{ ...position, error: 'no' }]];
    for (const positions of lists) assert.is(await restore({ positions }), '400 PARAMETER_INVALID');
    const listing = await callAt(node, '/v1/streams?prefix=in/&groups=true', { headers: bearer(viewer) });
    assert.is(errorOf(listing), '403 RIGHT_MISSING');
  },
  guarded,
);

Control.run();
