/** The dashboard of one simulated node, without a browser. It runs the page's own state and judgements on the node's views. */
import type { Node } from '../../actors/node.ts';
import type { SeenView } from '../../actors/observation.ts';
import { toLiveView } from '../../http/live/viewers.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { disagreement, leaderOf, membersOf } from '../../ui/cluster.ts';
import { staleAfterMs } from '../../ui/feed.ts';
import { formats } from '../../ui/format.ts';
import { healthOf, settleMs } from '../../ui/health.ts';
import { adviceFor } from '../../ui/membership/parts.ts';
import { clusterWords } from '../../ui/membership/words.ts';
import { LiveState } from '../../ui/state.ts';
import { words } from '../../ui/words.ts';
import { aHello } from './fakeFeed.ts';
import type { SimulatedCluster } from './simulatedCluster.ts';

const tickMs = 200;
/** Times and durations are left out, so that a statement stays the same while it holds. */
const timeless = { ...formats('en'), span: () => '…', clock: () => '…' };

export class SimulatedPage {
  /** What the page has said, with the time of each change. */
  readonly statements: { readonly at: number; readonly text: string }[] = [];
  readonly #cluster: SimulatedCluster;
  readonly #self: NodeId;
  readonly #state = new LiveState();
  #node: Node | undefined;
  #views: SeenView[] = [];
  #agreedAt = 0;

  constructor(cluster: SimulatedCluster, self: NodeId) {
    this.#cluster = cluster;
    this.#self = self;
    this.#tick();
  }

  #tick(): void {
    const [cluster, self, at] = [this.#cluster, this.#self, this.#cluster.clock.now()];
    cluster.clock.setTimeout(() => this.#tick(), tickMs);
    const isConnected = cluster.serves(self);
    if (isConnected && !cluster.isPaused(self)) this.#receive(cluster.node(self), at);
    const text = this.#statement(at, isConnected && at - this.#state.heardAtMs.value < staleAfterMs);
    if (text !== this.statements.at(-1)?.text) this.statements.push({ at, text });
  }

  #receive(node: Node, at: number): void {
    if (node !== this.#node) {
      this.#node = node;
      this.#views = [];
      this.#state.take(aHello({ node: this.#self, voters: this.#cluster.voters, views: [] }), at);
      node.facade.watch({ trace: false, actors: false, oneOf: 1 }, (views) => this.#views.push(...views));
    }
    const views = this.#views.splice(0).map(({ view, ageMs }) => ({ view: toLiveView(view), ageMs }));
    this.#state.take({ type: 'tick', wallMs: at, missed: 0, views, cluster: node.facade.cluster() }, at);
  }

  #statement(at: number, isLive: boolean): string {
    const { nodes, heardAtMs, heardSinceMs, cluster } = this.#state;
    const [self, asOfMs, sinceMs] = [this.#self, heardAtMs.value, heardSinceMs.value];
    const members = membersOf({ self, voters: this.#cluster.voters, nodes: nodes.value, asOfMs, sinceMs });
    if (disagreement(members).length === 0) this.#agreedAt = at;
    const { kind, reasons } = healthOf({
      ...{ self, members, cluster: cluster.value, heardAtMs: asOfMs, leaderlessMs: settleMs },
      split: disagreement(members, this.#agreedAt + settleMs),
      listenedMs: isLive ? asOfMs - sinceMs : null,
    });
    const health = [words.en[kind], ...(kind === 'healthy' ? [] : reasons.map((say) => say(words.en, timeless)))];
    const advice = cluster.value ? adviceFor(self, cluster.value, members, { kind, reasons }, clusterWords.en) : [];
    // The last resort, which begins with "If", is left out for brevity.
    const advised = advice.map(({ text }) => `Advice: ${text.replace(/\. If .*/, '.')}`);
    return [`leader ${leaderOf(members, self) ?? '-'}`, ...health, ...advised]
      .join(' | ')
      .replaceAll(', last update …', '');
  }
}
