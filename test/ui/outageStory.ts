/**
 * Runs outages and observes them through a writer at each node, the nodes' logs, and browser pages of all three nodes.
 *
 * The pages' text is asserted. How closely the times agree depends on the machine, so that is only printed.
 * Set DASHBOARD_PICTURES to a folder to save screenshots.
 */
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import * as assert from 'uvu/assert';
import { ownerOf } from '../../actors/protocol/epoch.ts';
import type { IncidentsView } from '../../http/incidents/view.ts';
import { causeWords, sentence } from '../../http/incidents/words.ts';
import { pause, printNote, type RealCluster, type RealNode, until } from '../support/realCluster.ts';
import { type Faults, falseStatements, type Rendering, recordRenderings, takeRenderings } from './outageStatements.ts';

/** Writes one message at a time, and records each latency. */
class Writer {
  readonly #waits: { readonly endedAt: number; readonly ms: number }[] = [];
  readonly #done: Promise<void>;
  #writes = true;

  constructor(node: RealNode) {
    this.#done = this.#write(node);
  }
  async #write(node: RealNode): Promise<void> {
    while (this.#writes) {
      const at = Date.now();
      const answer = await node.post('tea', { timeoutMs: 15_000 }).catch(() => undefined);
      if (answer) this.#waits.push({ endedAt: Date.now(), ms: Date.now() - at });
      await pause(answer?.status === 200 ? 10 : 25);
    }
  }
  longest(from: number, to: number): number {
    return Math.max(0, ...this.#waits.filter(({ endedAt }) => endedAt >= from && endedAt < to).map(({ ms }) => ms));
  }
  stop(): Promise<void> {
    this.#writes = false;
    return this.#done;
  }
}

/** A page script that records each leader that the header shows, however briefly, and when. */
const keepLeaders = `(() => {
  const named = (window.leadersNamed = []);
  const header = document.querySelector('header');
  new MutationObserver(() => {
    const leader = Number(/★ (\\d+)/.exec(header.textContent)?.[1]);
    if (leader && leader !== named.at(-1)?.leader) named.push({ leader, at: Date.now() });
  }).observe(header, { subtree: true, childList: true, characterData: true });
})()`;

const electionsAt = (node: RealNode) =>
  node
    .logLines()
    .filter(({ event }) => event === 'leader_elected')
    .map(({ leader, epoch, time }) => ({ leader, epoch, at: Date.parse(`${time}`) }));

/** The elections that `winner` won with this node's vote. A winner names itself at once, but logs it only after its first commit. */
const votesAt = (node: RealNode, winner: number) =>
  node
    .logLines()
    .filter(({ event, epoch }) => event === 'promise_given' && ownerOf(Number(epoch)) === winner)
    .map(({ time }) => ({ leader: winner, at: Date.parse(`${time}`) }));

/** Unfolds one card after another on the Incidents page, and selects the first detail that matches. */
async function selectDetail(page: Page, wanted: RegExp): Promise<void> {
  const detail = page.locator('.happened .lines').getByRole('button', { name: wanted }).first();
  let tries = 0;
  const unfoldNext = async (): Promise<true | undefined> => {
    if (await detail.isVisible()) return true;
    const cards = await page.locator('.outage > button, .happened > button').all();
    await cards[tries++ % cards.length]?.click({ timeout: 5000 }).catch(() => {}); // New data may have replaced the card.
    return undefined;
  };
  await until(`a card with the detail ${wanted}`, unfoldNext, 30_000, 100).catch(async (error: Error) => {
    throw new Error(`${error.message}; after ${tries} clicks the page said: ${await page.locator('main').innerText()}`);
  });
  await detail.click();
}

export async function pageSays(page: Page, place: string, wanted: RegExp): Promise<void> {
  let text = '';
  const isSaid = async (): Promise<true | undefined> => {
    text = (await page.locator(place).allInnerTexts()).join('\n');
    return wanted.test(text) || undefined;
  };
  await until(`the page to say ${wanted}`, isSaid, 30_000, 200).catch((error: Error) => {
    throw new Error(`${error.message}; it says: ${text}`);
  });
}

export async function picture(page: Page, name: string): Promise<void> {
  const folder = process.env.DASHBOARD_PICTURES;
  if (folder) await page.screenshot({ path: join(folder, `outage-${name.replaceAll(' ', '-')}.png`), fullPage: true });
}

export class OutageRecorder {
  readonly cluster: RealCluster;
  readonly overview: Page;
  readonly incidents: Page;
  /** The overviews of nodes 1 and 3, and node 2's page, which alternates between Network and Cluster. */
  readonly pages: readonly [Page, Page, Page];
  readonly #writers: ReadonlyMap<number, Writer>;
  #faults: Faults = {};
  #count = 0;

  constructor(cluster: RealCluster, pages: readonly [Page, Page, Page], incidents: Page) {
    this.cluster = cluster;
    this.pages = pages;
    this.overview = pages[0];
    this.incidents = incidents;
    this.#writers = new Map(cluster.nodes.map((node) => [node.id, new Writer(node)]));
  }

  async begin(): Promise<void> {
    await pageSays(this.overview, '.cards', /Write latency\s+\d/);
    await this.overview.evaluate(keepLeaders);
    for (const page of this.pages) await recordRenderings(page);
  }
  /** Declares the faults of the current outage. The pages' statements are checked against them. */
  causes(faults: Faults): void {
    this.#faults = faults;
  }
  /** Waits until the health line matches, and checks that it keeps doing so in every rendering while `meanwhile` runs. */
  async keepsSaying(page: Page, wanted: RegExp, meanwhile: () => Promise<unknown>): Promise<void> {
    await pageSays(page, '.health', wanted);
    const first = await page.evaluate<number>('renderings.length');
    await meanwhile();
    for (const { health } of await page.evaluate<Rendering[]>(`renderings.slice(${first})`)) {
      // On a busy machine the feed has gaps, after which the page rightly says that it does not know.
      if (!/Checking…|Health unknown/.test(health)) assert.match(health, wanted, `the page went on to say: ${health}`);
    }
  }
  async end(): Promise<void> {
    await Promise.all([...this.#writers.values()].map((writer) => writer.stop()));
  }

  /** Runs an outage. Afterwards the Incidents page for that period must list `explained`, and show it when it is selected. */
  async outage(name: string, explained: RegExp, act: () => Promise<void>): Promise<IncidentsView> {
    const page = this.incidents;
    await this.pages[1].evaluate(`location.hash = '${this.#count++ % 3 === 2 ? 'cluster' : 'network'}'`);
    const from = Date.now();
    await Promise.all(this.pages.map(takeRenderings));
    await act();
    await this.cluster.ready(1, 2);
    await pageSays(this.overview, '.health', /Healthy/);
    await pageSays(this.pages[1], '.connection', /Live/);
    await pageSays(this.pages[2], '.health', /Healthy/);
    const renderings = await Promise.all(this.pages.map(takeRenderings));
    const to = Date.now();
    const view = await until(`what is known of ${name}`, () => this.#knownOf(from, to), 30_000, 250);
    printNote(`${name}:`);
    for (const one of view.incidents) printNote(`  ${one.from - from} to ${one.to - from} ms: ${sentence(one)}`);
    this.#compare(view);
    await this.#judgeOverview();
    const winners = this.#winnersSince(from);
    for (const [i, rendered] of renderings.entries()) {
      const wrong = falseStatements(i + 1, rendered, this.#faults, view, winners);
      assert.equal(wrong, [], `${name}, on the page of node ${i + 1}`);
    }
    printNote(`  ${renderings.flat().length} different renderings checked`);
    this.#faults = {};

    const span = [from - 500, view.to].map((at) => new Date(at).toISOString()).join('/');
    await page.evaluate(`location.hash = '#incidents/${span}'`);
    await selectDetail(page, explained).catch((error: Error) => {
      const gaps = view.incidents.filter(({ kind }) => kind === 'no_leader').map((one) => sentence(one));
      throw new Error(`node 1 reported ${JSON.stringify(gaps)}, and we ${error.message}`);
    });
    await pageSays(page, '.why', explained);
    await picture(page, name);
    return view;
  }

  /**
   * Checks the last outage afterwards: it has a card of its own, which is major and blames no link. The overview names it too. A busy
   * machine causes further outages, which may be worse or later.
   */
  async cardSays(headline: RegExp): Promise<void> {
    await pageSays(this.incidents, '.outage.major strong', headline);
    const card = this.incidents
      .locator('.outage.major', { has: this.incidents.locator('strong', { hasText: headline }) })
      .first();
    if (!(await card.locator('.details').isVisible())) await card.getByRole('button').first().click();
    const text = await card.innerText();
    assert.not.match(text, /ongoing|cut off/, `the card says: ${text}`);
    const isNamed = async (): Promise<true | undefined> => {
      if (headline.test(await this.overview.locator('.last-incident').innerText())) return true;
      const view = (await this.cluster.node(1).call('/incidents?since=5m')).json as unknown as IncidentsView;
      const major = view.outages.filter(({ severity }) => severity === 'major');
      const place = major.findLastIndex(({ cause }) => headline.test(causeWords(cause)));
      return (place >= 0 && place < major.length - 1) || undefined;
    };
    await until(`the overview to name ${headline}`, isNamed, 30_000, 500);
  }

  /** Switches the Incidents page back to following the current time. */
  async follow(): Promise<void> {
    await this.incidents.evaluate(`location.hash = '#incidents'`);
  }

  async #knownOf(from: number, to: number): Promise<IncidentsView | undefined> {
    const view = (await this.cluster.node(1).call(`/incidents?from=${from}`)).json as unknown as IncidentsView;
    return view.known_until > to + 1000 && view.nodes.every(({ heard }) => heard !== 'unreachable') ? view : undefined;
  }

  /** Among three voters, one other node's vote wins an election. */
  #winnersSince(from: number): readonly number[] {
    const { ids, nodes } = this.cluster;
    return ids.filter((id) => nodes.some((node) => node.id !== id && votesAt(node, id).some(({ at }) => at >= from)));
  }

  #compare({ nodes, leaders, from }: IncidentsView): void {
    for (const [id, writer] of this.#writers) {
      const slices = nodes.find((node) => node.id === id)?.slices ?? [];
      const shown = Math.round(Math.max(0, ...slices.map(({ writes }) => writes.max_ms ?? 0)));
      const had = writer.longest(slices[0]?.from ?? from, Math.max(...slices.map((slice) => slice.from + slice.ms)));
      printNote(`  longest write at ${id}: ${had} ms for its client, ${shown} shown; ${Math.abs(had - shown)} apart`);
    }
    for (const reign of leaders) {
      if (reign.leader === null) continue;
      const logged = electionsAt(this.cluster.node(reign.leader)).find(({ epoch }) => epoch === reign.epoch);
      assert.is(logged?.leader, reign.leader, `its log knows nothing of ${JSON.stringify(reign)}`);
      if (logged && logged.at > from)
        printNote(
          `  ${reign.leader} leads from ${logged.at - from} ms by its log; ${Math.abs(reign.from - logged.at)} apart`,
        );
    }
  }

  /** Checks that the overview showed only leaders that its node followed or became, in order, and none before its election. */
  async #judgeOverview(): Promise<void> {
    const named = await this.overview.evaluate<{ leader: number; at: number }[]>('leadersNamed');
    await until(`the log of 1 to have ${JSON.stringify(named)}`, () => {
      const won = [2, 3].flatMap((id) => votesAt(this.cluster.node(id), 1));
      let found = 0;
      for (const { leader, at } of [...electionsAt(this.cluster.node(1)), ...won].sort((a, b) => a.at - b.at))
        if (leader === named[found]?.leader && at <= (named[found]?.at ?? 0)) found++;
      return found === named.length || undefined;
    });
  }
}
