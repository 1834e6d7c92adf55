/** The node under test. It holds the scene, and starts again from a copy of its disk whenever a request has changed that. */
import { createHash } from 'node:crypto';
import type { ObjectStore, StoreCallback, StoreError } from '../../../../actors/ports.ts';
import type { Grant, TokenFor } from '../../../../api/rights.ts';
import type { NamedToken } from '../../../../http/auth/access.ts';
import type { Chaos } from '../../../../http/chaos.ts';
import { TestCluster, type TestNode } from '../../../../testing/cluster.ts';
import { type Effect, reservedKeys } from './manual.ts';
import { buildScene, type Scene } from './scene.ts';
import { Connections } from './sending.ts';
import { effectOf, type State, stateOf } from './state.ts';

const secret = 'the-narrow-token';
export const authorization = { Authorization: `Bearer ${secret}` };

const tokenWith = (name: string, may: readonly Grant[], token: string): NamedToken => ({
  name,
  may,
  digest: createHash('sha256').update(token).digest('hex'),
});
const tenantWithKeys = tokenWith('acme', [`key:${reservedKeys}`], 'another-token');

/** The wall clock stands still, so no timer fires and no back-off ends. */
const wallClock = { now: () => Date.parse('2030-01-31T14:05:00Z') };

const copyOf = (files: TestNode['files']): TestNode['files'] =>
  new Map([...files].map(([name, content]) => [name, Buffer.from(content)]));

function memoryBucket(): ObjectStore {
  const objects = new Map<string, Buffer>();
  const answer = <T>(done: StoreCallback<T>, value: T): void => void setImmediate(done, { ok: true, value });
  const fail = <T>(done: StoreCallback<T>, kind: StoreError['kind']): void =>
    void setImmediate(done, { ok: false, error: { kind, message: kind } });
  return {
    create: (name, parts, done) =>
      objects.has(name) ? fail(done, 'exists') : answer(done, void objects.set(name, Buffer.concat(parts))),
    get: (name, offset, length, done) => {
      const object = objects.get(name);
      return object ? answer(done, object.subarray(offset, offset + length)) : fail(done, 'missing');
    },
    list: (prefix, after, done) => {
      const names = [...objects.keys()].filter((name) => name.startsWith(prefix) && name > after);
      answer(done, { names: names.sort(), isLast: true });
    },
    remove: (name, done) => answer(done, void objects.delete(name)),
  };
}

export class SceneNode {
  readonly scene: Scene;
  readonly #cluster: TestCluster;
  readonly #node: TestNode;
  readonly #files: TestNode['files'];
  readonly #tokenFor: TokenFor;
  #faults = 0;
  #running!: { readonly connections: Connections; readonly state: State };
  /** The state is as in the scene up to this index of the log. */
  #checkedIndex = 0;

  private constructor(cluster: TestCluster, scene: Scene, tokenFor: TokenFor) {
    this.scene = scene;
    this.#cluster = cluster;
    this.#node = cluster.node(1);
    this.#files = copyOf(this.#node.files);
    this.#tokenFor = tokenFor;
  }

  static async use(tokenFor: TokenFor, use: (node: SceneNode) => Promise<void>): Promise<void> {
    const cluster = await TestCluster.start({ nodes: 1, node: { segmentBytes: 256 * 1024 }, ports: { wallClock } });
    try {
      // Only a cluster that has had an archive accepts changes to it.
      await cluster.node(1).kill();
      await cluster.node(1).start({ ports: { archive: memoryBucket() } });
      await cluster.settle();
      const node = new SceneNode(cluster, await buildScene(cluster), tokenFor);
      await node.#restart();
      await use(node).finally(() => node.connections.close());
    } finally {
      await cluster.close();
    }
  }

  get connections(): Connections {
    return this.#running.connections;
  }
  get streams(): readonly string[] {
    return this.#running.state.streams;
  }

  /** Gives these rights to the token in `authorization`. */
  grant(may: readonly Grant[]): void {
    this.#node.parts.http.useTokens([tokenWith('narrow', may, secret), tenantWithKeys]);
  }

  /** Returns what has changed since the last call, and undoes it. */
  async takeEffect(): Promise<Effect> {
    const { facade } = this.#node.parts;
    const { state } = this.#running;
    if (facade.status().lastIndex === this.#checkedIndex && this.#faults === 0)
      return { changes: [], deletedGroups: new Set(), groups: state.groups };
    await this.#cluster.advance(100); // The leader writes dead letters and sweeps queues after it has answered.
    this.#checkedIndex = facade.status().lastIndex;
    const effect = effectOf(state, stateOf(facade, this.#faults));
    if (effect.changes.length > 0) await this.#restart();
    return effect;
  }

  async #restart(): Promise<void> {
    const node = this.#node;
    this.#running?.connections.close();
    node.files.clear(); // Otherwise the kill would copy them.
    await node.kill();
    node.files = copyOf(this.#files);
    node.port = 0;
    this.#faults = 0;
    // The faults are only counted, because they would end the test's own process.
    const countFault = (): undefined => void this.#faults++;
    const chaos: Chaos = {
      supervised: true,
      active: () => [],
      onChange: () => () => {},
      order: async () => countFault(),
    };
    await node.start({
      // The log's only voter is 1, so 2 is a former member, whose link can be cut.
      node: { voters: [1, 2] },
      http: { tokens: [], tokenFor: this.#tokenFor, kill: countFault, chaos, inspect: () => () => {} },
    });
    await this.#cluster.settle();
    const { facade } = node.parts;
    this.#checkedIndex = facade.status().lastIndex;
    this.#running = { connections: new Connections(node.port), state: stateOf(facade, 0) };
  }
}
