/** Append streams write each value once, whatever happens to their connections. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { aSocket, connectWith } from './connectWith.ts';
import { fakeNodes, never } from './falseNodes.ts';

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
  const log = connect(['http://a.test', 'http://b.test'], { fetch: fakeNodes(never).fetch });
  assert.equal(await log.appendFrom(['1', '2', '3'], { session: 's' }), { count: 3, next: 4 });
  assert.equal(opened, ['?session=s&from=1', '?session=s&from=1']);
});

Streams.run();
