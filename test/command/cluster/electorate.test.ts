/** How a list of voters is planned, and which command is suggested next. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterView, MemberView } from '../../../api/cluster.ts';
import { faultOfVoters, idsIn, planOf } from '../../../command/cluster/electorate.ts';
import { keepLess, stepsFor } from '../../../diagnosis/cluster/clusterSteps.ts';

/** Builds a view from entries such as `8001 votes`, `8003 votes down` and `8003 copies`. Each gets its own disk, and 8002 leads. */
function clusterOf(words: string, more: Partial<ClusterView> = {}): ClusterView {
  const nodes = words.split(', ').map((text, i): MemberView => {
    const [id, role, down] = text.split(' ');
    const is_up = down === undefined;
    return {
      id: Number(id),
      disk: `disk${i}`,
      role: role as MemberView['role'],
      release: is_up ? '0.15.0' : null,
      format: is_up ? 11 : null,
      address: null,
      missing: is_up ? 0 : null,
      is_leader: is_up && id === '8002',
      is_up,
      log_bytes: is_up ? 10e9 : null,
      free_bytes: is_up ? 40e9 : null,
    };
  });
  return {
    revision: 5,
    format: { agreed: 11, known: 11 },
    first_id: 1,
    keep: { bytes: 0, seconds: 0 },
    is_changing: false,
    rescue: null,
    nodes,
    ...more,
  };
}
const three = '8001 votes, 8002 votes, 8003 votes';
const format = { agreed: 10, known: 11 };

const List = suite('a list of voters');

List('is an odd number of distinct ids, separated by commas or spaces', () => {
  assert.equal(idsIn(['8001,8002', '8004'], 'LIST'), [8001, 8002, 8004]);
  for (const wrong of ['x', '0', '65536', '-1', '1.5']) assert.match(String(idsIn([wrong], 'LIST')), `LIST: ${wrong};`);
  for (const ids of [[], [1, 2], [1, 1, 2], [1, 2, 3, 4, 5, 6, 7, 8, 9]])
    assert.match(String(faultOfVoters(ids)), 'LIST');
  for (const ids of [[1], [1, 2, 3], [1, 2, 3, 4, 5, 6, 7]]) assert.is(faultOfVoters(ids), undefined);
});

List('identifies new voters by the disk that was shown, and describes the change', () => {
  const plan = planOf([8002, 8003, 8004], [], clusterOf('8001 votes down, 8002 votes, 8003 votes, 8004 copies'));
  assert.ok(plan.kind === 'change');
  assert.equal(plan.voters, [{ id: 8002 }, { id: 8003 }, { id: 8004, disk: 'disk3' }]);
  assert.is(
    plan.words,
    'Node 8004 will become a voter.\nNode 8001 will no longer vote.\nVoters after the change: 8002, 8003 and 8004. The cluster can tolerate 1 of 3 failing.',
  );
});

List('replaces a lost disk only with --new-disk', () => {
  const cluster = clusterOf('8001 votes, 8002 votes, 8003 votes down, 8003 copies');
  const same = planOf([8001, 8002, 8003], [], cluster);
  assert.is(same.kind, 'refused', 'the node that runs as 8003 does not vote');
  assert.match(same.words, 'add --new-disk 8003');
  const plan = planOf([8001, 8002, 8003], [8003], cluster);
  assert.equal(plan.kind === 'change' && plan.voters[2], { id: 8003, disk: 'disk3' });
  assert.match(plan.words, /^Node 8003 will become a voter in place of its lost disk\.\nVoters after the change/);
});

List('says what to do first when it is refused', () => {
  const refusal = (ids: readonly number[], newDisks: readonly number[], cluster: ClusterView): string => {
    const plan = planOf(ids, newDisks, cluster);
    return plan.kind === 'refused' ? plan.words : plan.kind;
  };
  assert.match(refusal([8001, 8002, 8004], [], clusterOf(three)), 'Node 8004 is not connected: start it');
  const down = clusterOf('8001 votes, 8002 votes, 8003 votes down');
  assert.match(refusal([8001, 8002, 8003], [8003], down), 'is not running on a new disk');
  assert.is(refusal([8001, 8002, 8003], [8003], clusterOf(three)), 'done', 'a second run finds it done');
  assert.match(refusal([8001], [8003], clusterOf(three)), '--new-disk 8003 is not in the list');
});
List.run();

const Next = suite('the suggested command');
const next = (words: string, more: Partial<ClusterView> = {}): readonly string[] =>
  stepsFor(clusterOf(words, more)).map(({ command }) => command);

Next('is absent if there is nothing to do, or a change is in progress', () => {
  assert.equal(next(three), []);
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down'), [], 'no learner could replace it');
  assert.equal(next(`${three}, 8004 copies`), [], 'the learner may be intentional');
  assert.equal(next('8001 votes down, 8002 votes, 8003 joins, 8004 copies', { is_changing: true }), []);
});
Next('replaces a voter that is down with a learner', () => {
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down, 8004 copies'), ['voters 8001,8002,8004']);
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down, 8003 copies, 8004 copies'), [
    'voters 8001,8002,8003 --new-disk 8003',
  ]);
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down, 8004 copies down'), []);
});
Next('upgrades the log when all voters support it', () => {
  assert.equal(next(three, { format }), ['upgrade']);
  assert.equal(next('8001 votes', { format }), [], 'a new cluster without a leader has yet to get its format');
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down', { format }), []);
  assert.equal(next('8001 votes down, 8002 votes, 8003 votes, 8004 copies', { format }), ['voters 8002,8003,8004']);
});
Next('sets a size limit that fits the smallest disk of a voter, before it fills up', () => {
  const keep = (bytes: number, days = 0): Partial<ClusterView> => ({
    keep: { bytes, seconds: days * 86_400 },
  });
  const cluster = clusterOf(three);
  /** Nodes with 50 GB of space each, except for the last one. */
  const nodes = (used: number, last = 50e9): readonly MemberView[] =>
    cluster.nodes.map((node, i) => {
      const log_bytes = used * (i === 2 ? last : 50e9);
      return { ...node, log_bytes, free_bytes: (i === 2 ? last : 50e9) - log_bytes };
    });
  const step = (used: number, last: number, more: Partial<ClusterView>): readonly string[] =>
    next(three, { ...more, nodes: nodes(used, last) });
  assert.equal(step(0.1, 50e9, keep(45e9)), [], 'it fits');
  assert.equal(step(0.1, 50e9, keep(46e9)), ['retention --gb 40']);
  assert.equal(step(0.1, 20e9, keep(45e9)), ['retention --gb 16']);
  assert.equal(step(0.1, 50e9, keep(46e9, 7)), [], 'age may come first');
  assert.equal(step(0.81, 50e9, keep(46e9, 7)), ['retention --days 7 --gb 40'], 'it did not');
  assert.equal(step(0.81, 50e9, keep(40e9, 7)), [], 'and now it is certain');
  assert.equal(step(0.81, 50e9, keep(0)), ['retention --gb 40'], 'there is no retention limit');
  const week = { bytes: 0, seconds: 7 * 86_400 };
  assert.is(keepLess({ ...cluster, nodes: nodes(0.1) }, week, 30e9), null);
  assert.is(keepLess({ ...cluster, nodes: nodes(0.1) }, week, 60e9)?.command, 'retention --days 7 --gb 40');
  assert.is(
    keepLess({ ...cluster, nodes: cluster.nodes.map((node) => ({ ...node, log_bytes: null })) }, week, 60e9),
    null,
  );
});
Next.run();
