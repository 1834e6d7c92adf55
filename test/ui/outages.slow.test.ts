/** Thirteen outages of real processes as the dashboard shows them, during and afterwards (outageStory.ts). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Cause, Incident, IncidentsView } from '../../http/incidents/view.ts';
import { reasonAgainstTracing, refuseRoom, slowSyncs } from '../../tools/torture/root/tracing.ts';
import { run } from '../command/running.ts';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { builtPage } from '../support/fakeFeed.ts';
import { allowed } from '../support/needs.ts';
import { pause, untilTrue, withRunningCluster } from '../support/realCluster.ts';
import { OutageRecorder, pageSays, picture } from './outageStory.ts';

const Outages = suite('thirteen outages');
const test = hasBrowser() ? Outages : Outages.skip;

const causesOf = ({ incidents }: IncidentsView, kind: Incident['kind']): readonly Cause[] =>
  incidents.filter((one) => one.kind === kind).map(({ cause }) => cause);
function says(view: IncidentsView, kind: Incident['kind'], cause: Partial<Cause>): void {
  const found = causesOf(view, kind);
  const fits = (one: Cause): boolean =>
    Object.entries(cause).every(([name, value]) => JSON.stringify(one[name as 'kind']) === JSON.stringify(value));
  assert.ok(found.some(fits), `${kind}: ${JSON.stringify(found)}, not ${JSON.stringify(cause)}`);
}
const ledOn = ({ leaders }: IncidentsView): void =>
  assert.equal(new Set(leaders.map(({ leader }) => leader)), new Set([3]));

test('are shown as what they are, each with its cause', async () => {
  builtPage();
  await withRunningCluster({ cables: true }, (cluster) =>
    inBrowser(async (browser) => {
      const pageOf = async (id: number, hash: string) =>
        (await visitOf(browser, `http://127.0.0.1:${cluster.node(id).port}/dashboard?lang=en#${hash}`)).page;
      const pages = [await pageOf(1, 'overview'), await pageOf(2, 'network'), await pageOf(3, 'overview')] as const;
      const story = new OutageRecorder(cluster, pages, await pageOf(1, 'incidents'));
      try {
        await story.begin();
        await cluster.leads(3);
        await silences(story);
        if (allowed(reasonAgainstTracing())) await disks(story);
        await blackouts(story);
        await comingsAndGoings(story);
      } finally {
        await story.end();
      }
    }),
  );
});

async function silences(story: OutageRecorder): Promise<void> {
  const { cluster, overview } = story;
  const frozen = await story.outage('a leader that is frozen', /No leader for .*: 3 stalled for/, async () => {
    story.causes({ down: [3] });
    cluster.pause(3);
    await pause(2000);
    await pageSays(overview, 'main', /Node 1 cannot reach 3, last update/);
    await pageSays(overview, 'header', /Leader\s*★ 2/);
    await picture(overview, 'frozen meanwhile');
    cluster.resume(3);
    await cluster.leads(3);
  });
  says(frozen, 'no_leader', { kind: 'paused', node: 3 });
  says(frozen, 'writes', { kind: 'paused', node: 3 });

  const cutOff = /Writes at 1 took .*: 1 was cut off from 3/;
  const deaf = await story.outage('a leader that one follower does not hear', cutOff, async () => {
    story.causes({ links: [[1, 3]] });
    const lift = cluster.silence(3, 1);
    await pause(2500);
    lift();
  });
  ledOn(deaf);
  says(deaf, 'writes', { kind: 'cut_off', node: 1, peers: [3] });

  const cut = await story.outage('a follower that is cut off from its leader alone', cutOff, async () => {
    story.causes({ links: [[1, 3]] });
    const lift = cluster.trouble({ cut: true }, 3, 1);
    await pause(2500);
    await pageSays(overview, 'main', /Node 1 has had no leader for .*, but 2 reports 3 as the leader/);
    await pageSays(overview, 'main', /Node 1 cannot reach 3, .*but 2 can: the node is up, so check the link/);
    await pageSays(overview, '.cards', /Write latency\s+\d[\d.]* sec/);
    await picture(overview, 'cut meanwhile');
    lift();
  });
  ledOn(cut);
  assert.ok(cut.incidents.some((one) => one.kind === 'link_lost' && one.node === 1 && one.peer === 3));
  says(cut, 'writes', { kind: 'cut_off', node: 1, peers: [3] });

  const alone = await story.outage(
    'a leader that is cut off from both',
    /No leader for .*: 3 was cut off from 1 and 2/,
    async () => {
      story.causes({
        links: [
          [1, 3],
          [2, 3],
        ],
      });
      const lift = cluster.trouble({ cut: true }, 3);
      await pause(2000);
      lift();
      await cluster.leads(3);
    },
  );
  says(alone, 'no_leader', { kind: 'cut_off', node: 3, peers: [1, 2] });

  const far = await story.outage(
    'a link that is slow',
    /Writes at 1 took .*: round trips between 1 and 3 took up to/,
    async () => {
      story.causes({ links: [[1, 3]] });
      const lift = cluster.trouble({ delayMs: 150 }, 3, 1);
      await pause(4000);
      lift();
    },
  );
  ledOn(far);
  assert.ok(far.incidents.some((one) => one.kind === 'link_slow' && one.node === 1 && one.peer === 3));
}

async function disks(story: OutageRecorder): Promise<void> {
  const { cluster } = story;
  const { pid } = cluster.node(3).process as { pid: number };
  const slow = await story.outage(
    'a disk that syncs slowly',
    /Writes at \d took .*: disk writes on 3 took up to/,
    async () => {
      story.causes({ disks: [3] });
      const tracer = await slowSyncs(pid, 300);
      await pause(3000);
      await tracer.detach();
      await cluster.leads(3);
    },
  );
  assert.ok(slow.incidents.some((one) => one.kind === 'disk_slow' && one.node === 3));

  const full = await story.outage('a full disk', /No leader for .*: the disk on 3 was full/, async () => {
    story.causes({ disks: [3] });
    const tracer = await refuseRoom(pid);
    await cluster.leader(1, 2);
    await tracer.detach();
    await cluster.leads(3);
  });
  assert.ok(full.incidents.some((one) => one.kind === 'disk_full' && one.node === 3));
  says(full, 'no_leader', { kind: 'disk_full', nodes: [3] });
}

/** Outages in which no node can serve a write, or in which the page loses its own node. */
async function blackouts(story: OutageRecorder): Promise<void> {
  const { cluster, overview, pages } = story;
  const silent = /Health unknown Node \d is not responding/;
  await story.outage('both followers paused', /No leader for .*: there was no majority without 1 and 2/, async () => {
    story.causes({ down: [1, 2] });
    for (const id of [1, 2]) cluster.pause(id);
    await story.keepsSaying(pages[2], /No majority Node 3 lacks the votes of 1, 2 /, async () => {
      await pageSays(overview, '.health', silent);
      // No write has ended, so this can only be the one that is still waiting.
      await pageSays(pages[2], '[aria-labelledby=latency] .legend', /maximum [\d.]+ sec/);
      await picture(pages[2], 'no majority meanwhile');
    });
    for (const id of [1, 2]) cluster.resume(id);
    await cluster.leads(3);
  });
  await story.cardSays(/no majority without 1 and 2, which had stalled/);

  await story.outage('all nodes killed', /No leader for .*: there was no majority/, async () => {
    story.causes({ down: cluster.ids });
    await Promise.all(cluster.ids.map((id) => cluster.kill(id)));
    for (const page of pages) await pageSays(page, '.health', silent);
    await picture(overview, 'all killed meanwhile');
    cluster.start();
    await cluster.leads(3);
  });
  await story.cardSays(/no majority without 1, 2 and 3, which had crashed or been killed/);

  const backlog = 20_000;
  await story.outage("the page's own node killed", /1 crashed or was killed/, async () => {
    story.causes({ down: [1] });
    await cluster.kill(1);
    await story.keepsSaying(overview, silent, async () => {
      const body = JSON.stringify(Array(backlog / 2).fill('missed'));
      for (const id of [2, 3]) assert.is((await cluster.node(id).call('/messages', { body })).status, 200);
      await pageSays(pages[2], '.health', /Degraded Node 3 cannot reach 1/);
    });
    cluster.start(1);
    await pageSays(overview, '.cards', /Messages received\s+2\d,\d{3}/);
  });
  await story.cardSays(/1 crashed or was killed/);
  // The three writers cannot exceed 300 messages per second. The backlog would add at least 2,000.
  const chart = await overview.locator('[aria-labelledby=throughput] .picture').getAttribute('aria-label');
  assert.match(chart ?? '', /now \d{1,3}\/s, maximum \d{1,3}\/s/);
  await pageSays(overview, '.nodes', /3\s+★ leader\s+up to date/);
  await picture(overview, 'own node back');
}

async function comingsAndGoings(story: OutageRecorder): Promise<void> {
  const { cluster, overview, incidents } = story;
  const killed = await story.outage(
    'a leader that is killed',
    /No leader for .*: 3 crashed or was killed/,
    async () => {
      story.causes({ down: [3] });
      await cluster.kill(3);
      await pageSays(overview, 'header', /Leader\s*★ 2/);
      await story.follow();
      await pageSays(incidents, '.told', /3 did not answer/);
      await pageSays(incidents, '.happened', /3 was unreachable from .*\s+.* ongoing for .* no leader for/);
      await picture(incidents, 'killed meanwhile');
      cluster.start(3);
      await cluster.leads(3);
    },
  );
  says(killed, 'no_leader', { kind: 'died', node: 3 });
  says(killed, 'node_away', { kind: 'died', node: 3 });

  const restarted = await story.outage('a rolling restart', /No leader for .*: 3 was shut down/, async () => {
    story.causes({ down: cluster.ids });
    for (const id of cluster.ids) {
      await cluster.kill(id, 'SIGTERM');
      cluster.start(id);
      await cluster.ready(id);
    }
    await cluster.leads(3);
  });
  says(restarted, 'no_leader', { kind: 'stopped', node: 3 });
  for (const node of cluster.ids) says(restarted, 'node_away', { kind: 'stopped', node });

  const fourth = await cluster.join(4);
  fourth.start();
  // The node that gets the request to promote 4 must be connected to it.
  await untilTrue('4 to copy', async () => {
    const views = await Promise.all([1, 2, 3].map((id) => cluster.node(id).call('/cluster')));
    return views.every(({ body }) => /"role":"copies"[^}]*"is_up":true/.test(`${body}`));
  });
  const changed = await story.outage(
    'a change of voters',
    /No leader for .*: the voters changed to 1, 2 and 4/,
    async () => {
      const urls = cluster.nodes.map(({ port }) => `http://127.0.0.1:${port}`);
      const { code, err } = await run(urls, ['voters', '1,2,4', '--yes']);
      assert.is(code, 0, err);
      await cluster.leads(4);
    },
  );
  assert.ok(changed.incidents.some((one) => one.kind === 'voters_changed' && `${one.voters}` === '1,2,4'));
  says(changed, 'no_leader', { kind: 'voters_changed', voters: [1, 2, 4] });

  const urls = cluster.nodes.map(({ port }) => `http://127.0.0.1:${port}`);
  const { out } = await run(urls, ['incidents', '--since', '1h']);
  assert.match(out, /3 crashed or was killed/);
}

Outages.run();
