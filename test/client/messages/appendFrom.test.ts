/** Append streams write each value once, whatever happens to their connections. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { tokensFor } from '../../support/nodeCalls.ts';
import { aSocket, connectWith } from '../connectWith.ts';
import { fakeNodes, forbidsStreams } from '../falseNodes.ts';
import { all, failureOf } from '../outcomes.ts';
import { clientTests } from '../world.ts';

const Streams = suite('client: streams');

Streams('ignore an acknowledgement that arrives after its connection has ended', async () => {
  const opened: string[] = [];
  let answerLate: () => void = () => {};
  const connect = connectWith((url) => {
    opened.push(new URL(url).search);
    if (opened.length > 1)
      return aSocket((frame, { answer }) => {
        if (frame === 1) answerLate();
        if (frame === 3) answer(3, 3);
      });
    return aSocket((frame, { answer, end }) => {
      if (frame < 2) return;
      answerLate = () => answer(2, 2);
      end();
    });
  });
  const log = connect(['http://a.test', 'http://b.test'], { fetch: fakeNodes(forbidsStreams).fetch });
  assert.equal(await log.appendFrom(['1', '2', '3'], { session: 's' }), { count: 3, next: 4 });
  assert.equal(opened, ['?session=s&from=1', '?session=s&from=1']);
});

const test = clientTests(Streams);
const forgetful = { node: { keyMemory: { volumes: 4, marks: 64, lastMs: 1 } } };

test(
  'skip what an earlier run appended, and refuse to run once its keys are forgotten',
  async ({ log, cluster }) => {
    const withoutSockets = connectWith(() => undefined)(cluster.urls);
    await log.appendFrom(['1', '2'], { session: 'import' });
    assert.equal(await log.appendFrom(['1', '2', '3'], { session: 'import' }), { count: 3, next: 4 });
    for (let round = 0; round < 20; round++) {
      await Promise.all(Array.from({ length: 20 }, (_, i) => log.session().append('other', { key: `${round}-${i}.` })));
      await cluster.advance(5);
    }
    for (const client of [log, withoutSockets]) {
      const { code, message } = await failureOf(client.appendFrom(['1', '2', '3'], { session: 'import' }));
      assert.match(`${code}: ${message}`, /^KEY_EXPIRED: the session import has run before/);
    }
    await log.appendFrom(['4'], { session: 'import', from: 4 });
    await withoutSockets.appendFrom(['5'], { session: 'new' });
    const values = (await all(log.read())).map(({ value }) => value);
    assert.equal(
      values.filter((value) => value !== 'other'),
      ['1', '2', '3', '4', '5'],
    );
  },
  forgetful,
);

const [guarded, token = ''] = tokensFor(['read:other/', 'write']);
test(
  'say so if their token cannot use the register of sessions',
  async ({ client }) => {
    const { log, notices } = client({ auth: token });
    assert.is((await log.appendFrom(['1'], { session: 's' })).count, 1);
    assert.match(notices.join(), 'running the session s again is safe only for ten minutes');
  },
  guarded,
);

Streams.run();
