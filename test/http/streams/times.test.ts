/** The times of messages, and reads with `since` and `until` (R75). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { atNodes, callAt, errorOf, type Listening, trimAll } from '../../support/nodeCalls.ts';
import { append, get, put, timeAt, Wall } from '../jobCalls.ts';

const Times = suite('reads by time');
const wall = new Wall();
const options = { nodes: 1, ports: wall.ports };

/** At each of these times, appends that number to a plain and a kept stream, and a message to the log. */
async function writeAt(node: Listening, ...times: number[]): Promise<void> {
  for (wall.ms of times) {
    await append(node, { stream: 't/plain', values: [wall.ms] }, { stream: 'kept', keep: true, values: [wall.ms] });
    await callAt(node, '/', { body: '{"message":"between"}' });
  }
}
/** Returns the values of all pages, or the error. A message's value is also the time that it must have. */
async function between(node: Listening, stream: string, since: number | null, until: number | null) {
  const values: number[] = [];
  const path = `/v1/stream/${stream}?envelope=true${until === null ? '' : `&until=${timeAt(until)}`}`;
  for (let from = since === null ? '' : `&since=${timeAt(since)}`; ;) {
    const answer = await callAt(node, path + from);
    if (answer.status !== 200) return errorOf(answer);
    for (const { time, value } of JSON.parse(String(answer.body))) {
      assert.is(time, timeAt(value));
      values.push(value);
    }
    if (answer.headers['stream-up-to-date']) return values;
    from = `&offset=${answer.headers['stream-next-offset']}`;
  }
}

const times = [1, 2, 2, 3, 20_000, 20_001, 60_000];
async function findsAllRanges(node: Listening, stream: string): Promise<void> {
  const ranges = [0, 2, 3, 4, 20_001, 60_000, 60_001].flatMap((ms) => [
    [ms, null],
    [null, ms],
    [ms, ms + 2],
  ]);
  for (const [since = null, until = null] of ranges) {
    const expected = times.filter((ms) => ms >= (since ?? 0) && ms < (until ?? 1e9));
    assert.equal(await between(node, stream, since, until), expected, `${stream} from ${since} until ${until}`);
  }
}

Times(
  'a range includes since but not until, in a stream, a prefix and a fork',
  atNodes(async ([node]) => {
    await writeAt(node, ...times);
    await put(node, 'stream/fork', [], { 'Stream-Forked-From': '/v1/stream/t/plain' });
    for (const stream of ['t/plain', 't/*', 'fork']) await findsAllRanges(node, stream);
    assert.equal(await get(node, `stream/t/plain?since=2030-01-31T01:00:20+01:00&until=${timeAt(20_001)}`), [20_000]);
    assert.equal(await get(node, 'stream/t/plain?since=2030-01-31%2005:31+0530'), [60_000]);
    assert.equal(await get(node, `stream/t/plain?since=${timeAt(60_000)}&live=long-poll`), [60_000]);
    const [since, until] = [`since=${timeAt(2)}`, `until=${timeAt(1)}`];
    for (const query of ['since=2030-01-31', 'until=', `${since}&${until}`, `${since}&offset=-1`, `${until}&live=sse`])
      assert.is(errorOf(await callAt(node, `/v1/stream/kept?${query}`)), '400 PARAMETER_INVALID', query);
  }, options),
);

Times(
  'after a trim, a kept stream has all its times, and other ranges fail if they may include trimmed messages',
  atNodes(async ([node]) => {
    await writeAt(node, ...times.slice(0, 5));
    await trimAll(node);
    await writeAt(node, ...times.slice(5));
    await append(node, { stream: 'young', values: [60_000] });
    await findsAllRanges(node, 'kept');
    for (const stream of ['t/plain', 't/*']) {
      assert.equal(await between(node, stream, 20_001, 60_000), [20_001]);
      for (const until of [3, 60_000, null]) assert.is(await between(node, stream, 2, until), '410 OFFSET_GONE');
    }
    assert.equal([await between(node, 'young', 2, null), await between(node, 'young', 2, 3)], [[60_000], []]);
  }, options),
);

Times.run();
