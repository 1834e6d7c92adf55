/**
 * Simulated operators who reconfigure the cluster during a run. They replace one or two voters, grow or shrink the cluster,
 * remove the leader and bring it back, replace a lost disk under the same id, send two requests at once, and send requests that
 * must be refused.
 *
 * - Like a real operator, each one decides from a single node's view, which may be stale.
 * - "Done" must be true: at some time since the request, the requested voters were the committed configuration.
 * - Fewer than half of any set of voters may be fragile (see faults.ts).
 */
import type { OrderOutcome } from '../../actors/facade.ts';
import type { Node } from '../../actors/node.ts';
import type { ClusterNode, ClusterStatus } from '../../actors/status.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Change, VoterChoice } from '../../protocol/membership/changes.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { SimulatedCluster } from '../support/simulatedCluster.ts';

interface SentRequest {
  readonly words: string;
  readonly at: NodeId;
  /** The incarnation that received the request. A later incarnation will not answer it. */
  readonly life: Node;
  answers: number;
}

function describeChange(change: Change): string {
  if (!('voters' in change)) return JSON.stringify(change);
  return `voters ${change.voters.map(({ id, disk }) => (disk ? `${id} on its new disk` : id)).join(', ')}`;
}

export class Operators {
  readonly #cluster: SimulatedCluster;
  readonly #random: SeededRandom;
  readonly #fragile: readonly NodeId[];
  readonly #note: (node: NodeId, words: string) => void;
  readonly #asked = new Set<SentRequest>();
  /** How many requests the cluster carried out, and how many it refused. */
  readonly counted = { done: 0, refused: 0 };

  constructor(
    cluster: SimulatedCluster,
    random: SeededRandom,
    fragile: readonly NodeId[],
    note: (node: NodeId, words: string) => void,
  ) {
    this.#cluster = cluster;
    this.#random = random;
    this.#fragile = fragile;
    this.#note = note;
  }

  /** The requests that a running node has not answered yet. */
  get unanswered(): readonly string[] {
    return [...this.#asked].filter((asked) => asked.answers === 0 && this.#lives(asked)).map(({ words }) => words);
  }
  #lives({ at, life }: SentRequest): boolean {
    return this.#cluster.isUp(at) && this.#cluster.node(at) === life;
  }

  /** Sends one or two admin requests and returns their description, or null if no node is serving. */
  order(isTrim = false): string | null {
    const given: string[] = [];
    for (let left = this.#random.pick([1, 1, 1, 2]); left > 0; left--) {
      // A request may hit a failpoint and kill its node, so check again each time.
      const serving = this.#cluster.nodes.filter((id) => this.#cluster.serves(id));
      if (serving.length > 0) given.push(this.#orderAt(this.#random.pick(serving), isTrim));
    }
    return given.length > 0 ? given.join('; ') : null;
  }

  #orderAt(at: NodeId, isTrim: boolean): string {
    const { invariants } = this.#cluster;
    const life = this.#cluster.node(at);
    const seen = life.facade.cluster();
    const change: Change = isTrim ? this.#trim(life) : { voters: this.#choose(seen) };
    const revision = this.#random.chance(0.3) ? seen.revision : null;
    const words = `${describeChange(change)}, requested at ${at}`;
    const asked: SentRequest = { words, at, life, answers: 0 };
    this.#asked.add(asked);
    const since = invariants.configurations.length;
    const settle = (outcome: OrderOutcome): void => {
      if (!this.#lives(asked)) return;
      invariants.answered(words, ++asked.answers);
      if (outcome.kind === 'done') this.counted.done++;
      if (outcome.kind === 'refused') this.counted.refused++;
      this.#note(at, `${describeChange(change)}: ${outcome.kind === 'refused' ? outcome.reason : outcome.kind}`);
      if (outcome.kind !== 'done' || !('voters' in change)) return;
      const wanted = String(change.voters.map(({ id }) => id).sort((a, b) => a - b));
      if (since === 0 && wanted === String(this.#cluster.voters)) return;
      const stood = invariants.configurations.slice(Math.max(0, since - 1));
      invariants.check(
        stood.some(({ isSettled, ids }) => isSettled && String(ids) === wanted),
        'I13',
        () => `${words}, was acknowledged, but the log has no such configuration`,
      );
    };
    this.#cluster.ask(at, 'council', { type: 'order.given', order: { revision, change }, settle });
    return words;
  }

  /** Trims to a random id, usually near the end so that all keys must be checkpointed. Sometimes sets retention by age. */
  #trim({ facade }: Node): Change {
    const random = this.#random;
    if (random.chance(0.1)) return { keep: { bytes: 0, seconds: random.pick([0, 10]) } };
    const { lastId } = facade.status();
    const first = facade.idsAfter(0).first;
    return { first_id: Math.max(1, first + Math.floor((lastId - first) * Math.sqrt(random.next()))) };
  }

  #choose({ nodes }: ClusterStatus): readonly VoterChoice[] {
    const random = this.#random;
    const isNow = ({ role }: ClusterNode): boolean => role === 'votes' || role === 'joins';
    const now = random.shuffle(nodes.filter(isNow).map(({ id }) => id));
    const successor = nodes.find((node) => !isNow(node) && now.includes(node.id));
    if (successor && random.chance(0.6))
      return now.map((id) => (id === successor.id ? { id, disk: successor.disk } : { id }));
    const others = random.shuffle([...new Set(nodes.map(({ id }) => id))].filter((id) => !now.includes(id)));
    const leader = nodes.find((node) => isNow(node) && node.isLeader)?.id;
    const highest = Math.max(...now);
    const without = (gone: readonly (NodeId | undefined)[], coming: readonly NodeId[]): readonly NodeId[] => [
      ...now.filter((id) => !gone.includes(id)),
      ...coming,
    ];
    const wanted = random.pick([
      without(now.slice(0, 1), others.slice(0, 1)),
      without(now.slice(0, 2), others.slice(0, 2)),
      without([leader], others.slice(0, 1)),
      without([highest], others.slice(0, 1)),
      without(now.slice(0, 1), [Math.max(...others, 1)]),
      without([], others.slice(0, 2)),
      without(now.slice(0, 2), []),
      // These must be refused: an even number of voters, and an unknown node.
      without(now.slice(0, 1), []),
      without(now.slice(0, 1), [99]),
    ]);
    const weak = wanted.filter((id) => this.#fragile.includes(id)).length;
    return (2 * weak < wanted.length ? wanted : now).map((id) => ({ id }));
  }
}
