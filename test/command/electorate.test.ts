/** What a list of voters means, and what a person is told to do next. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { keepLess, stepsFor } from '../../http/figures/clusterSteps.ts';
import type { ClusterView, MemberView } from '../../http/figures/clusterView.ts';
import { faultOfVoters, idsIn, planOf } from '../../scripts/command/electorate.ts';

/** `8001 votes`, `8003 votes down`, `8003 copies`: a disk for each. */
function clusterOf(words: string, more: Partial<ClusterView> = {}): ClusterView {
  const nodes = words.split(', ').map((text, i): MemberView => {
    const [id, role, down] = text.split(' ');
    const is_up = down === undefined;
    return {
      id: Number(id),
      disk: `disk${i}`,
      role: role as MemberView['role'],
      release: is_up ? '0.4.0' : null,
      format: is_up ? 3 : null,
      address: null,
      missing: is_up ? 0 : null,
      is_leader: false,
      is_up,
      log_bytes: is_up ? 10e9 : null,
      free_bytes: is_up ? 40e9 : null,
    };
  });
  return {
    revision: 5,
    format: { agreed: 2, known: 2 },
    first_id: 1,
    keep: { bytes: 0, seconds: 0 },
    is_changing: false,
    nodes,
    ...more,
  };
}
const three = '8001 votes, 8002 votes, 8003 votes';
const format = { agreed: 1, known: 2 };

const List = suite('a list of voters');

List('is ids with commas or spaces, an odd number of them, each once', () => {
  assert.equal(idsIn(['8001,8002', '8004'], 'LIST'), [8001, 8002, 8004]);
  for (const wrong of ['x', '0', '65536', '-1', '1.5']) assert.match(String(idsIn([wrong], 'LIST')), `LIST: ${wrong};`);
  for (const ids of [[], [1, 2], [1, 1, 2], [1, 2, 3, 4, 5, 6, 7, 8, 9]])
    assert.match(String(faultOfVoters(ids)), 'LIST');
  for (const ids of [[1], [1, 2, 3], [1, 2, 3, 4, 5, 6, 7]]) assert.is(faultOfVoters(ids), undefined);
});

List('names newcomers by the disk that was shown, and says what will happen', () => {
  const plan = planOf([8002, 8003, 8004], [], clusterOf('8001 votes down, 8002 votes, 8003 votes, 8004 copies'));
  assert.ok(plan.kind === 'change');
  assert.equal(plan.voters, [{ id: 8002 }, { id: 8003 }, { id: 8004, disk: 'disk3' }]);
  assert.is(
    plan.words,
    '8004 votes from now on.\n8001 does not vote any more.\nThen 3 vote: 8002, 8003 and 8004. 1 of them may fail.',
  );
});

List('takes a new disk for a lost one only when it is told to', () => {
  const cluster = clusterOf('8001 votes, 8002 votes, 8003 votes down, 8003 copies');
  const same = planOf([8001, 8002, 8003], [], cluster);
  assert.is(same.kind, 'refused', 'the node that runs as 8003 does not vote');
  assert.match(same.words, 'add --new-disk 8003');
  const plan = planOf([8001, 8002, 8003], [8003], cluster);
  assert.equal(plan.kind === 'change' && plan.voters[2], { id: 8003, disk: 'disk3' });
  assert.match(plan.words, /^8003 votes on its new disk\. The lost one never votes again\.\nThen 3 vote/);
});

List('is refused, with what to do first', () => {
  const refusal = (ids: readonly number[], newDisks: readonly number[], cluster: ClusterView): string => {
    const plan = planOf(ids, newDisks, cluster);
    return plan.kind === 'refused' ? plan.words : plan.kind;
  };
  assert.match(refusal([8001, 8002, 8004], [], clusterOf(three)), 'Node 8004 is not there: start it');
  const down = clusterOf('8001 votes, 8002 votes, 8003 votes down');
  assert.match(refusal([8001, 8002, 8003], [8003], down), 'does not run on a new disk');
  assert.is(refusal([8001, 8002, 8003], [8003], clusterOf(three)), 'done', 'a second run finds it done');
  assert.match(refusal([8001], [8003], clusterOf(three)), '--new-disk 8003 is not among');
  const old = refusal([8001], [], clusterOf(three, { format }));
  assert.match(old, /First: .*distributed-log upgrade\n.*older releases cannot join or come back/);
});
List.run();

const Next = suite('the next command');
const next = (words: string, more: Partial<ClusterView> = {}): readonly string[] =>
  stepsFor(clusterOf(words, more)).map(({ command }) => command);

Next('is none where nothing is to be done, or a change is under way', () => {
  assert.equal(next(three), []);
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down'), [], 'nobody could take its place');
  assert.equal(next(`${three}, 8004 copies`), [], 'that may be as somebody wants it');
  assert.equal(next('8001 votes down, 8002 votes, 8003 joins, 8004 copies', { is_changing: true }), []);
});
Next('exchanges who is down for who copies', () => {
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down, 8004 copies'), ['voters 8001,8002,8004']);
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down, 8003 copies, 8004 copies'), [
    'voters 8001,8002,8003 --new-disk 8003',
  ]);
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down, 8004 copies down'), []);
});
Next('upgrades the log, once all can read it, or where that must come first', () => {
  assert.equal(next(three, { format }), ['upgrade']);
  assert.equal(next('8001 votes, 8002 votes, 8003 votes down', { format }), []);
  assert.equal(next('8001 votes down, 8002 votes, 8003 votes, 8004 copies', { format }), [
    'upgrade',
    'voters 8002,8003,8004',
  ]);
});
Next('keeps what fits on the smallest disk of a voter, before one is full', () => {
  const agreed = { agreed: 3, known: 3 };
  const keep = (bytes: number, days = 0): Partial<ClusterView> => ({
    format: agreed,
    keep: { bytes, seconds: days * 86_400 },
  });
  const cluster = clusterOf(three);
  /** Of 50 GB each but for the last one. */
  const nodes = (used: number, last = 50e9): readonly MemberView[] =>
    cluster.nodes.map((node, i) => {
      const log_bytes = used * (i === 2 ? last : 50e9);
      return { ...node, log_bytes, free_bytes: (i === 2 ? last : 50e9) - log_bytes };
    });
  const step = (used: number, last: number, more: Partial<ClusterView>): readonly string[] =>
    next(three, { ...more, nodes: nodes(used, last) });
  assert.equal(step(0.1, 50e9, keep(45e9)), [], 'it fits');
  assert.equal(step(0.1, 50e9, keep(46e9)), ['keep --gb 40']);
  assert.equal(step(0.1, 20e9, keep(45e9)), ['keep --gb 16']);
  assert.equal(step(0.1, 50e9, keep(46e9, 7)), [], 'age may come first');
  assert.equal(step(0.81, 50e9, keep(46e9, 7)), ['keep --days 7 --gb 40'], 'it did not');
  assert.equal(step(0.81, 50e9, keep(40e9, 7)), [], 'and now it is certain');
  assert.equal(step(0.81, 50e9, keep(0)), ['keep --gb 40'], 'nothing goes by itself');
  assert.equal(step(0.9, 1e9, { ...keep(0), format: { agreed: 2, known: 2 } }), [], 'nothing can go yet');
  const week = { bytes: 0, seconds: 7 * 86_400 };
  assert.is(keepLess({ ...cluster, nodes: nodes(0.1) }, week, 30e9), null);
  assert.is(keepLess({ ...cluster, nodes: nodes(0.1) }, week, 60e9)?.command, 'keep --days 7 --gb 40');
  assert.is(keepLess({ ...cluster, nodes: cluster.nodes.map(({ log_bytes: _, ...old }) => old) }, week, 60e9), null);
});
Next.run();
