import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LeaderNews, lastLeaderOf, leaderOf, waitingFor } from '../../../command/localCluster/leader.ts';
import type { NodeReport } from '../../../server/chaos/messages.ts';

const Leader = suite('cluster leader');
const News = suite('a cluster leader announcement');

const report = (nodeId: number, role: string, leaderId: number | null, epoch: number): NodeReport => ({
  type: 'status',
  nodeId,
  role,
  leaderId,
  epoch,
  formed: true,
  trouble: null,
});
const ours = new Set([1, 2, 3]);

Leader('is the node that reports itself as leading', () => {
  assert.is(leaderOf([report(1, 'follower', 3, 5), report(3, 'leading', 3, 5)], ours), 3);
  assert.is(leaderOf([report(1, 'follower', 3, 5), report(3, 'establishing', 3, 5)], ours), null);
});
Leader('is not a former leader that others still follow', () => {
  assert.is(
    leaderOf([report(1, 'follower', 3, 5), report(2, 'follower', 3, 5), report(3, 'follower', null, 5)], ours),
    null,
  );
});
Leader('is the one with the newest epoch', () => {
  assert.is(leaderOf([report(3, 'leading', 3, 5), report(2, 'leading', 2, 6)], ours), 2);
});
Leader('may run elsewhere', () => {
  assert.is(leaderOf([report(1, 'follower', 9, 5)], ours), 9);
});
Leader('was the one that the newest epoch names, even before it reported leading', () => {
  const reports = [report(2, 'leading', 2, 5), report(1, 'follower', 3, 6), report(3, 'candidate', null, 6)];
  assert.is(lastLeaderOf(reports), 3);
  assert.is(lastLeaderOf([report(1, 'follower', null, 5)]), null);
});

News('names the new leader and the length of the gap', () => {
  const news = new LeaderNews(3);
  assert.is(news.note(3, 0), null);
  assert.is(news.note(null, 1000), null);
  assert.is(news.note(null, 1100), null);
  assert.is(news.note(2, 1250), '2 leads now, after 0.25 s');
  assert.is(news.note(3, 9000), '3 leads now');
});
News('is skipped for a short gap that ends with the same leader', () => {
  const news = new LeaderNews(3);
  news.note(null, 1000);
  assert.is(news.note(3, 1400), null);
});
News('says once that there is no leader, and later who leads again', () => {
  const news = new LeaderNews(3);
  assert.is(news.leaderless(3, 5000), null);
  news.note(null, 5000);
  assert.is(news.leaderless(3, 6000), null);
  assert.is(news.leaderless(3, 6001), 'no leader: writes are refused until 2 of 3 nodes can reach each other');
  assert.is(news.leaderless(3, 7000), null);
  assert.is(news.note(3, 8000), '3 leads again, after 3.0 s');
});

News('says what a lone node is waiting for: all nodes the first time, a majority afterwards', () => {
  const alone = report(2, 'follower', null, 0);
  assert.is(
    waitingFor({ ...alone, formed: false }, [1, 3], [1, 2, 3]),
    '2 is waiting for the others: the cluster forms once 1, 2, 3 have all connected, and 1, 3 are not running',
  );
  assert.is(
    waitingFor(alone, [1], [1, 2, 3]),
    '2 is waiting for a leader: 2 of 3 nodes must see each other, and 1 is not running',
  );
});

for (const each of [Leader, News]) each.run();
