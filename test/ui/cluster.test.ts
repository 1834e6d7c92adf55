/** The Cluster page's calculations. The next step that it suggests is tested in test/command/cluster/electorate.test.ts. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { reasonFor, type Step } from '../../diagnosis/cluster/clusterSteps.ts';
import { copiedShare, cutOffIn } from '../../ui/membership/parts.ts';
import { clusterWords } from '../../ui/membership/words.ts';
import { aCluster } from '../support/fakeFeed.ts';

const Page = suite('the Cluster page');

Page('explains a step in the selected language', () => {
  const step: Step = { kind: 'replace', lost: [8001, 8002], command: 'voters 8003,8004,8005' };
  assert.match(reasonFor(step, clusterWords.en.steps), /^If the data folder of 8001, 8002 /);
  assert.match(reasonFor(step, clusterWords.es.steps), /^Si la carpeta de datos de 8001, 8002 /);
});

Page('shows a learner at 100 % only when nothing is missing', () => {
  assert.equal(
    [copiedShare(0, 1000), copiedShare(1, 1000), copiedShare(1000, 1000), copiedShare(0, 0)],
    [1, 0.99, 0, 1],
  );
});

Page('does not treat a node as lost while other nodes hear it', () => {
  const voters = aCluster.nodes.slice(0, 3); // 8002 is unreachable.
  const member = (node: number, heardBy: readonly number[]) =>
    ({
      node,
      standing: node === 8002 ? 'unheard' : 'follower',
      view: null,
      madeAtMs: null,
      heardBy,
      fitness: { state: 'fit' },
    }) as const;
  const cutOff = (heardBy: readonly number[]) =>
    cutOffIn(voters, [member(8001, [8003]), member(8002, heardBy), member(8003, [])]).map(({ node }) => node);
  assert.equal([cutOff([8003]), cutOff([])], [[8002], []]);
});

Page.run();
