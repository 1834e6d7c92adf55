/** A list that is cut off never passes for complete, even when its connection ends as if all were well. */
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { type HttpWorld, httpSuite } from '../../support/httpWorld.ts';
import { someOf } from '../../support/seeds.ts';
import { failureOf, idsOf } from '../outcomes.ts';
import { type Rewrite, withProxy } from '../proxy.ts';

const Lists = httpSuite('client: lists that are cut off');

const upTo = (last: number, first = 1): number[] => Array.from({ length: last - first + 1 }, (_, i) => first + i);
const fill = ({ node }: HttpWorld, count: number) => node.fill(upTo(count).map((n) => `message ${n}`));

const firstLines = (body: string, count: number): string => body.split(/(?<=\n)/, count).join('');
const cuts: Readonly<Record<string, (body: string) => string>> = {
  'at a line end': (body) => firstLines(body, 2),
  'within a line': (body) => firstLines(body, 3).slice(0, -20),
  'before the first byte': () => '',
};

/** Cuts the first `times` responses. */
const cutting = (cut: (body: string) => string, times: number): Rewrite => {
  let count = 0;
  return (body) => (count++ < times ? cut(body) : body);
};

for (const [where, cut] of someOf(Object.entries(cuts))) {
  Lists(`are continued after a cut ${where}`, async (world) => {
    fill(world, 3_000);
    const cases = [
      [{}, upTo(3_000)],
      [{ after: 2_990 }, upTo(3_000, 2_991)],
      [{ last: 10 }, upTo(3_000, 2_991)],
      [{ after: 5, limit: 10 }, upTo(15, 6)],
    ] as const;
    for (const [options, expected] of cases) {
      await withProxy(world.url, cutting(cut, 2), async (url) => {
        // This session has seen the newest message, so the Lamport-Time of the response tells it nothing new.
        const log = connect(url, { bookmark: `${world.node.logId()}@${world.timeOf(3000)}` });
        assert.equal(await idsOf(log.read(options)), expected, JSON.stringify(options));
      });
    }
  });
}

Lists('end although writes go on and every answer is cut', async (world) => {
  fill(world, 6);
  const cutAndWrite = (body: string): string => {
    fill(world, 5);
    return firstLines(body, 2);
  };
  await withProxy(world.url, cutting(cutAndWrite, Number.POSITIVE_INFINITY), async (url) => {
    assert.equal(await idsOf(connect(url).read()), upTo(6));
  });
});

Lists('fail when the rest never comes', async (world) => {
  fill(world, 6);
  const rewrite = cutting((body) => body.slice(0, 20), Number.POSITIVE_INFINITY);
  await withProxy(world.url, rewrite, async (url) => {
    const error = await failureOf(idsOf(connect(url).read({ timeoutMs: 300 })));
    assert.is(error.name, 'LogError');
  });
});

Lists('are not suspected when they are empty, or end before a gap', async (world) => {
  await withProxy(world.url, cutting(String, 0), async (url) => {
    const notices: string[] = [];
    const log = connect(url, { notice: (text) => notices.push(text) });
    assert.equal(await idsOf(log.read()), []);
    await log.appendBatch(['1', '2', '3']);
    for (const options of [{ after: 3 }, { after: 9 }, { last: 0 }, { limit: 0 }])
      assert.equal(await idsOf(log.read(options)), []);
    await world.node.change({ next_id: 2_000_000 });
    assert.equal(await idsOf(log.read()), [1, 2, 3]);
    await world.expireAll();
    assert.equal(await idsOf(log.read()), []);
    assert.equal(notices, []);
  });
});

Lists.run();
