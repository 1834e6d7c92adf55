/**
 * Measures what unauthenticated connections cost legitimate clients. It opens hundreds of connections per second to the client
 * and peer ports of each node in this local cluster. They send nothing, or half a handshake. Windows with and without them
 * alternate under continuous load. Opening the connections also takes CPU time, so the baseline is the same number of connections
 * to a bare server.
 */
import { connect, createServer, type Socket } from 'node:net';
import { median, rowMaker } from './book.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { clusterOf, VerdictBuilder } from './own.ts';
import { pause, type Stage, textBytes, times, words } from './stage.ts';

const host = '127.0.0.1';
const perSecondAndPort = 100;
const windowMs = 5_000;
const rounds = 4;
const rate = 1_000;
const mostMs = 5;

/** What the connections send: nothing, or the beginning of a request, of an upgrade or of a TLS handshake. */
const sayings = [
  '',
  'POST / HTTP/1.1\r\nHost: local',
  'GET /peer HTTP/1.1\r\nHost: x\r\nUpgr',
  '\x16\x03\x01\x01\x00\x01',
];

/** Opens connections at a steady rate, and leaves it to the server to close them. */
class IdleConnections {
  readonly #sockets = new Set<Socket>();
  readonly #timer: NodeJS.Timeout;
  opened = 0;

  constructor(ports: readonly number[]) {
    this.#timer = setInterval(() => {
      for (const port of ports) this.#open(port);
    }, 1_000 / perSecondAndPort);
  }
  #open(port: number): void {
    const socket = connect({ host, port });
    this.#sockets.add(socket);
    socket.on('error', () => {});
    socket.on('connect', () => socket.write(sayings[this.opened++ % sayings.length] ?? '', 'latin1'));
    socket.on('close', () => this.#sockets.delete(socket));
    socket.resume();
  }
  end(): void {
    clearInterval(this.#timer);
    for (const socket of this.#sockets) socket.destroy();
  }
}

export const strangers = {
  name: 'strangers',
  words: `${rate} writes per second, while other clients open hundreds of connections per second and send nothing or half a request`,
  isLong: true,
  systems: [ours],
  run: async (stage: Stage): Promise<void> => {
    const { system, running, wanted, book, say } = stage;
    const { nodes } = clusterOf(stage);
    const { leader, others } = await running.endpoints();
    const bare = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, host);
    await new Promise((resolve) => bare.once('listening', resolve));
    const { port } = bare.address() as { readonly port: number };
    const ports = nodes.flatMap((node) => [node.port, node.peerPort]);
    const places = { nobody: [], 'a bare server': ports.map(() => port), 'the nodes': ports };
    const found = new Map<string, { readonly p50: number; readonly p99: number }[]>();
    const job = { at: [leader, ...others], clients: 9, window: 8, batch: 1, bytes: textBytes, rate };
    const load = await LoadProcess.start(system.name, 'http', job);
    const judge = new VerdictBuilder();
    try {
      await pause(wanted.warmMs);
      for (const _ of times(rounds)) {
        for (const [place, at] of Object.entries(places)) {
          const crowd = new IdleConnections(at);
          await pause(500);
          await load.mark();
          await pause(windowMs);
          const { latencyMs, refused, lost, acknowledged } = await load.look();
          crowd.end();
          found.set(place, [...(found.get(place) ?? []), latencyMs]);
          const row = rowMaker('strangers', `strangers-${place}-`, `idle connections to ${place}: `);
          for (const which of ['p50', 'p99'] as const)
            book.add(row(which, `${which} of writes`, 'ms'), system.name, latencyMs[which]);
          const troubles = Object.keys(refused).length + lost;
          judge.look(troubles === 0, `idle connections to ${place}: ${words(acknowledged)} writes, ${troubles} failed`);
          say(
            `    ${crowd.opened} idle connections to ${place}: p50 ${latencyMs.p50.toFixed(1)}, p99 ${latencyMs.p99.toFixed(1)} ms`,
          );
        }
      }
    } finally {
      await load.end();
      bare.close();
    }
    const middle = (place: string, which: 'p50' | 'p99'): number =>
      median((found.get(place) ?? []).map((each) => each[which]));
    for (const which of ['p50', 'p99'] as const) {
      const [idle, beside, flooded] = ['nobody', 'a bare server', 'the nodes'].map((place) => middle(place, which));
      const line = `${which} ${idle?.toFixed(1)} ms; with idle connections to a bare server ${beside?.toFixed(1)}, to the nodes ${flooded?.toFixed(1)}`;
      if (which === 'p50') judge.look((flooded ?? 0) - (beside ?? 0) < mostMs, line);
      else judge.tell(line);
    }
    book.verdicts.push(judge.verdict('strangers', system.name));
  },
};
