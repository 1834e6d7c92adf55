/**
 * Polls each node for the leader that it reports, and afterwards fetches the events that the nodes recorded themselves.
 *
 * A spell (a period with the same leader) starts when a poll first sees it, and the previous one lasts until then. So a change is
 * always noticed late, never early.
 */
import { WebSocket } from 'ws';
import type { Hello, Tick, Want } from '../../api/live/protocol.ts';
import type { Health, NodeClient } from '../../command/localCluster/nodeClient.ts';
import { pause } from '../../command/localCluster/waiting.ts';
import { type Cluster, leaderNamed, leaderOfAll, majorityOf } from './cluster.ts';
import type { LeaderSpell, StoryMark } from './results.ts';
import { ms } from './statistics.ts';

export interface WatchOptions {
  readonly everyMs: number;
  /** A node that takes longer to respond counts as silent. */
  readonly answerWithinMs: number;
  /** Called when a node reports another leader, or falls silent. */
  readonly changed?: (node: number, health: Health | undefined) => void;
}

type Spell = { -readonly [Key in keyof LeaderSpell]: LeaderSpell[Key] };

export class LeaderWatch {
  readonly #cluster: Cluster;
  readonly #now: () => number;
  readonly #healths = new Map<number, Health | undefined>();
  readonly #spells: Spell[] = [];
  #watching: Promise<void>[] = [];
  #stopping = false;

  constructor(cluster: Cluster, now: () => number) {
    this.#cluster = cluster;
    this.#now = now;
  }

  start(options: WatchOptions = { everyMs: 10, answerWithinMs: 1_000 }): this {
    this.#watching = this.#cluster.nodes.map((node) => this.#watch(node, options));
    return this;
  }

  /** The leader that a majority currently reports. */
  get leader(): number | null {
    const named = [...this.#healths.values()].map((health) => health?.leader);
    return leaderNamed(named, majorityOf(this.#cluster));
  }
  /** The leader, if all nodes are healthy and report the same one. */
  get leaderOfAll(): number | null {
    return leaderOfAll(this.#cluster.nodes.map(({ id }) => this.#healths.get(id)));
  }
  /** Describes what each node reports, for timeout messages. */
  get told(): string {
    const named = (health?: Health): string => (health ? `follows ${health.leader ?? 'nobody'}` : 'is silent');
    return this.#cluster.nodes.map(({ id }) => `${id} ${named(this.#healths.get(id))}`).join(', ');
  }

  async stop(): Promise<readonly LeaderSpell[]> {
    this.#stopping = true;
    await Promise.all(this.#watching);
    return this.#spells.map((spell) => ({ ...spell, fromMs: ms(spell.fromMs), toMs: ms(spell.toMs) }));
  }

  async #watch(node: NodeClient, { everyMs, answerWithinMs, changed }: WatchOptions): Promise<void> {
    let spell: Spell | undefined;
    while (!this.#stopping) {
      const health = await node.status(answerWithinMs);
      const leader = health === undefined ? 'silent' : health.leader;
      this.#healths.set(node.id, health);
      const at = this.#now();
      if (spell) spell.toMs = at; // A spell lasts until the poll that sees the next one.
      if (spell?.leader !== leader) {
        spell = { node: node.id, fromMs: at, toMs: at, leader };
        this.#spells.push(spell);
        changed?.(node.id, health);
      }
      await pause(everyMs);
    }
  }
}

const storyWithinMs = 3_000;

/** Fetches a node's recent events from its dashboard feed. Returns none if the node does not respond. */
function storyOf({
  id,
  url,
  authorization,
}: NodeClient): Promise<readonly (StoryMark & { readonly wallMs: number })[]> {
  return new Promise((resolve) => {
    const socket = new WebSocket(`${url.replace(/^http/, 'ws')}/live`, { headers: authorization });
    const done = (story: readonly (StoryMark & { readonly wallMs: number })[]): void => {
      clearTimeout(late);
      socket.terminate();
      resolve(story);
    };
    const late = setTimeout(() => done([]), storyWithinMs);
    socket.on('error', () => done([]));
    socket.on('open', () => {
      const want: Want = { type: 'want', everyMs: 100, trace: false, actors: false, oneOf: 1 };
      socket.send(JSON.stringify(want));
    });
    socket.on('message', (data) => {
      const said = JSON.parse(String(data)) as Hello | Tick;
      const view = said.type === 'tick' ? said.views.find((each) => each.view.node === id)?.view : undefined;
      if (view) done(view.story.map(({ wallMs, event, words }) => ({ node: id, atMs: 0, wallMs, event, words })));
    });
  });
}

/**
 * The events of all nodes since `fromMs`. They use each node's wall clock, so on separate machines they may be a few milliseconds
 * apart. `epochMs` is the wall clock time at which `now` was 0.
 */
export async function storiesOf({ nodes }: Cluster, fromMs: number, epochMs: number): Promise<readonly StoryMark[]> {
  const all = (await Promise.all(nodes.map(storyOf))).flat();
  return all
    .map(({ wallMs, ...mark }) => ({ ...mark, atMs: ms(wallMs - epochMs) }))
    .filter(({ atMs }) => atMs >= fromMs)
    .sort((a, b) => a.atMs - b.atMs);
}

/** The leader that a node knows after this event, or undefined if the event is not about leadership. */
function namedBy({ node, event, words }: StoryMark): number | null | undefined {
  if (event === 'lost the leader') return null;
  if (event === 'leads') return node;
  const [, leader] = (event === 'follows' && /^node (\d+) leads/.exec(words)) || [];
  return leader === undefined ? undefined : Number(leader);
}

/** Replaces each node's polled spells with the exact ones from its own events, from its first event after `fromMs` on. Pure. */
export function spellsTold(
  spells: readonly LeaderSpell[],
  story: readonly StoryMark[],
  fromMs: number,
): readonly LeaderSpell[] {
  return [...new Set(spells.map(({ node }) => node))].flatMap((node) => {
    const asked = spells.filter((spell) => spell.node === node);
    const reported = story
      .filter((mark) => mark.node === node && mark.atMs >= fromMs)
      .flatMap((mark) => {
        const leader = namedBy(mark);
        return leader === undefined ? [] : [{ node, fromMs: mark.atMs, leader }];
      })
      .filter(({ leader }, i, all) => leader !== all[i - 1]?.leader);
    const since = reported[0]?.fromMs ?? Number.POSITIVE_INFINITY;
    const endMs = asked.at(-1)?.toMs ?? since;
    return [
      ...asked
        .filter((spell) => spell.fromMs < since)
        .map((spell) => ({ ...spell, toMs: Math.min(spell.toMs, since) })),
      ...reported.map((spell, i) => ({ ...spell, toMs: reported[i + 1]?.fromMs ?? endMs })),
    ];
  });
}
