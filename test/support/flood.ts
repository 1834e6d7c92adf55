/** Floods real nodes with connections that stay open, and checks that the cluster is not disturbed. */
import { Agent, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import * as assert from 'uvu/assert';
import { type Load, startLoad } from './loadClient.ts';
import { printNote, type RealCluster, untilTrue } from './realCluster.ts';

const host = '127.0.0.1';

/** Opens connections and holds them. Each one may send some bytes first. */
export class Flood {
  readonly #sockets = new Set<Socket>();
  opened = 0;
  ended = 0;

  /** Opens `count` connections, pausing after every 50 so that the machine does not run out of resources. */
  async open(port: number, count: number, say: (n: number) => string | Buffer): Promise<void> {
    for (let n = 0; n < count; n++) {
      const socket = connect({ host, port });
      this.#sockets.add(socket);
      socket.on('error', () => {});
      socket.on('data', () => {});
      socket.on('connect', () => {
        this.opened++;
        const words = say(n);
        if (words.length > 0) socket.write(words);
      });
      socket.on('close', () => {
        this.ended++;
        this.#sockets.delete(socket);
      });
      if (n % 50 === 49) await new Promise((resolve) => setTimeout(resolve, 5));
    }
    await untilTrue('all to be opened or refused', () => this.opened + this.ended >= count);
  }
  end(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** Reads the leadership state, which a flood must not change. Uses keep-alive connections, because new ones may be refused. */
class Watch {
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  readonly #cluster: RealCluster;

  constructor(cluster: RealCluster) {
    this.#cluster = cluster;
  }
  async reign(): Promise<Record<string, unknown>> {
    const { is_leader } = await this.#ask(this.#cluster.node(3).port, '/health');
    const { leader_elections } = await this.#ask(this.#cluster.node(2).port, '/metrics');
    return { is_leader, leader_elections };
  }
  #ask(port: number, path: string): Promise<Record<string, unknown>> {
    return new Promise((resolve, reject) => {
      const asked = request(
        { host, port, path, agent: this.#agent, signal: AbortSignal.timeout(10_000) },
        (response) => {
          let text = '';
          response.setEncoding('utf8').on('data', (piece: string) => (text += piece));
          response.on('end', () => resolve(JSON.parse(text) as Record<string, unknown>));
        },
      );
      asked.on('error', reject);
      asked.end();
    });
  }
  end(): void {
    this.#agent.destroy();
  }
}

/** Runs a flood while clients write over keep-alive connections. Resolves when the flood is over and the logs are checked. */
export async function underLoad(
  cluster: RealCluster,
  flood: (flood: Flood) => Promise<void>,
  ...beside: readonly Load[]
): Promise<void> {
  const load = startLoad({ targets: cluster.targets, connections: 12, patienceMs: 10_000 });
  const strangers = new Flood();
  const watch = new Watch(cluster);
  try {
    await load.progress(100);
    const before = await watch.reign();
    assert.is(before.is_leader, true);
    await flood(strangers);
    await load.progress(100);
    assert.equal(await watch.reign(), before, 'the leader stays');
    printNote(`${strangers.opened} connections, ${strangers.ended} of them ended by the nodes`);
    strangers.end();
    await load.progress(100);
  } finally {
    strangers.end();
    watch.end();
    await load.stop();
  }
  const operations = (await Promise.all([load, ...beside].map((each) => each.stop()))).flat();
  assert.equal(Object.keys(load.counts), ['done'], JSON.stringify(load.counts));
  assert.equal(await cluster.faults(operations), []);
}
