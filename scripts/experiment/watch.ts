/**
 * Polls each node for the leader that it reports, and afterwards fetches the events that the nodes recorded themselves.
 *
 * A spell (a period with the same leader) starts when a poll first sees it, and the previous one lasts until then. So a change is
 * always noticed late, never early.
 */
import { WebSocket } from 'ws';
import type { Hello, Tick, Want } from '../../http/live/protocol.ts';
import { type Cluster, leaderNamed, majorityOf, pause } from './cluster.ts';
import type { LogNode } from './node.ts';
import type { LeaderSpell, StoryMark } from './results.ts';
import { ms } from './statistics.ts';

const everyMs = 10;
const answerWithinMs = 1_000;

interface Named {
  readonly leader: LeaderSpell['leader'];
  readonly healthy: boolean;
}

type Spell = { -readonly [Key in keyof LeaderSpell]: LeaderSpell[Key] };

export class LeaderWatch {
  readonly #cluster: Cluster;
  readonly #now: () => number;
  readonly #named = new Map<number, Named>();
  readonly #spells: Spell[] = [];
  #watching: Promise<void>[] = [];
  #stopping = false;

  constructor(cluster: Cluster, now: () => number) {
    this.#cluster = cluster;
    this.#now = now;
  }

  start(): this {
    this.#watching = this.#cluster.nodes.map((node) => this.#watch(node));
    return this;
  }

  /** The leader that a majority currently reports. */
  get leader(): number | null {
    const named = [...this.#named.values()].map(({ leader }) => (leader === 'silent' ? null : leader));
    return leaderNamed(named, majorityOf(this.#cluster));
  }
  /** The leader, if all nodes are healthy and report the same one. */
  get leaderOfAll(): number | null {
    const all = [...this.#named.values()];
    const isOne = new Set(all.map(({ leader }) => leader)).size === 1;
    return isOne && all.length === this.#cluster.nodes.length && all.every(({ healthy }) => healthy)
      ? this.leader
      : null;
  }

  async stop(): Promise<readonly LeaderSpell[]> {
    this.#stopping = true;
    await Promise.all(this.#watching);
    return this.#spells.map((spell) => ({ ...spell, fromMs: ms(spell.fromMs), toMs: ms(spell.toMs) }));
  }

  async #watch(node: LogNode): Promise<void> {
    let spell: Spell | undefined;
    while (!this.#stopping) {
      const health = await node.health(answerWithinMs);
      const leader = health === undefined ? 'silent' : health.leader;
      this.#named.set(node.id, { leader, healthy: health?.healthy === true });
      const at = this.#now();
      if (spell) spell.toMs = at; // A spell lasts until the poll that sees the next one.
      if (spell?.leader !== leader) {
        spell = { node: node.id, fromMs: at, toMs: at, leader };
        this.#spells.push(spell);
      }
      await pause(everyMs);
    }
  }
}

const storyWithinMs = 3_000;

/** Fetches a node's recent events from its dashboard feed. Returns none if the node does not answer. */
function storyOf({ id, url, authorization }: LogNode): Promise<readonly (StoryMark & { readonly wallMs: number })[]> {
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
    const told = story
      .filter((mark) => mark.node === node && mark.atMs >= fromMs)
      .flatMap((mark) => {
        const leader = namedBy(mark);
        return leader === undefined ? [] : [{ node, fromMs: mark.atMs, leader }];
      })
      .filter(({ leader }, i, all) => leader !== all[i - 1]?.leader);
    const since = told[0]?.fromMs ?? Number.POSITIVE_INFINITY;
    const endMs = asked.at(-1)?.toMs ?? since;
    return [
      ...asked
        .filter((spell) => spell.fromMs < since)
        .map((spell) => ({ ...spell, toMs: Math.min(spell.toMs, since) })),
      ...told.map((spell, i) => ({ ...spell, toMs: told[i + 1]?.fromMs ?? endMs })),
    ];
  });
}
