/** The leader gets SIGTERM under load, and then a follower does. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { startLoad } from '../support/loadClient.ts';
import { type LogLine, longTimeouts, pause, untilTrue } from '../support/realCluster.ts';
import { heavy } from '../support/seeds.ts';
import { SharedCluster } from '../support/sharedCluster.ts';

const Stop = suite('SIGTERM under load');

const isHandover = ({ event, handover }: LogLine): boolean => event === 'election_started' && handover === true;
/** Leaves enough time for a leadership transfer even if a disk stalls for a second. */
const unhurried = { ...longTimeouts, HANDOVER_MS: '2500' };
const shared = new SharedCluster(Stop, { env: unhurried });

/** Asserts that every write got a definite response. A refused one is safe to retry. */
function assertAnswered(counts: Readonly<Record<string, number>>): void {
  for (const outcome of Object.keys(counts)) assert.match(outcome, /^(done$|not_done 503 )/);
}

Stop('makes the leader transfer leadership, drain, and exit with 0', async () => {
  await shared.use(async (cluster) => {
    const load = startLoad({ targets: cluster.targets, connections: 32, name: 'leader' });
    await load.progress(400);
    const heirs = [1, 2].map((id) => cluster.node(id));
    const linesOf = (): LogLine[] => heirs.flatMap((node) => node.logLines());
    const campaignsBefore = linesOf().filter(isHandover).length;
    const { code, signal } = await cluster.kill(3, 'SIGTERM');
    await load.progress(200);
    const operations = await load.stop();

    assert.is(signal, null);
    assert.is(code, 0);
    assert.equal(await shared.faults(operations, 1, 2), []);
    assertAnswered(load.counts);
    const events = cluster
      .node(3)
      .logLines()
      .map(({ event }) => event);
    assert.ok(events.includes('node_stopped'));
    await untilTrue(
      'an election that the transfer started',
      () => linesOf().filter(isHandover).length > campaignsBefore,
    );
  });
});

heavy(Stop)('stops a follower without pausing the other nodes; a second signal ends it while it drains', async () => {
  await shared.use(async (cluster) => {
    const load = startLoad({ targets: cluster.targets.slice(1), connections: 16, name: 'others' });
    const own = startLoad({ targets: cluster.targets, connections: 16, name: 'own' });
    await own.progress(200);
    assert.is((await cluster.kill(1, 'SIGTERM')).code, 0);
    await own.progress(200);
    cluster.start(1);
    await cluster.ready(1);
    const operations = [...(await load.stop()), ...(await own.stop())];
    assert.equal(Object.keys(load.counts), ['done']);
    assertAnswered(own.counts);
    assert.equal(await shared.faults(operations), []);
    assert.is((await cluster.leader()).id, 3);

    // No peer acknowledges this write, so the node would wait several seconds for it.
    for (const id of [2, 3]) cluster.pause(id);
    const node = cluster.node(1);
    const write = node.post('last').catch(({ code }: NodeJS.ErrnoException) => code);
    await untilTrue('the write arrives', async () => {
      const metrics = await node.call('/metrics', { headers: { accept: 'text/plain' } });
      return /\ndlog_http_open_connections 2\n/.test(`${metrics.body}`);
    });
    const linesBefore = node.logLines().length;
    const ended = node.kill('SIGTERM');
    await untilTrue('it to drain', () =>
      node
        .logLines()
        .slice(linesBefore)
        .some(({ event }) => event === 'node_stopping'),
    );
    await pause(600); // Signals within half a second count as one.
    node.signal('SIGTERM');
    assert.equal(await ended, { code: 1, signal: null }, 'the second signal ends it');
    assert.is(await write, 'ECONNRESET');
  });
});

Stop.run();
