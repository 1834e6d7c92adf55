/** Measures the CPU cost of one peer frame, with and without TLS. Both ends of each connection are in this process. */
import type { Connection } from '../../actors/ports.ts';
import { type PeerAddress, WebSocketLinks } from '../../transport/webSocketLinks.ts';
import { median } from './book.ts';
import { times } from './stage.ts';

const host = '127.0.0.1';
const rounds = 7;
const frames = 8_000;

/** Sends a frame back and forth `count` times. Resolves with the microseconds of CPU time per one-way trip. */
type Exchange = (bytes: number, count: number) => Promise<number>;

async function connected(tls: 'off' | 'preferred'): Promise<{ readonly exchange: Exchange; stop(): Promise<unknown> }> {
  const peers = new Map<number, PeerAddress>([1, 2].map((id) => [id, { host, port: 1 }]));
  const links = [1, 2].map((self) => new WebSocketLinks({ self, peers, host, port: 0, secret: 'of-this-bench', tls }));
  const [one, two] = links as [WebSocketLinks, WebSocketLinks];
  peers.set(1, await one.start());
  let back: (frame: Buffer) => void = () => {};
  one.listen((connection) => ({ frame: (frame) => connection.send(frame), closed: () => {} }));
  const here = await new Promise<Connection>((opened, failed) =>
    two.dial(1, { opened, frame: (frame) => back(frame), closed: ({ reason }) => failed(new Error(reason)) }),
  );
  const exchange: Exchange = (bytes, count) =>
    new Promise((resolve) => {
      const frame = Buffer.alloc(bytes, 1);
      const before = process.cpuUsage();
      let left = count;
      back = () => {
        if (--left > 0) return here.send(frame);
        const { user, system } = process.cpuUsage(before);
        resolve((user + system) / (2 * count));
      };
      here.send(frame);
    });
  return { exchange, stop: () => Promise.all(links.map((each) => each.stop())) };
}

/** Alternates between the two connections, so that other load on the machine affects both equally. */
export async function frameCosts(bytes: number): Promise<{ readonly plain: number; readonly encrypted: number }> {
  const [plain, encrypted] = [await connected('off'), await connected('preferred')];
  const found = { plain: [] as number[], encrypted: [] as number[] };
  for (const round of times(rounds + 1)) {
    const costs = [await plain.exchange(bytes, frames), await encrypted.exchange(bytes, frames)] as const;
    if (round === 0) continue; // The first round is the warm-up.
    found.plain.push(costs[0]);
    found.encrypted.push(costs[1]);
  }
  await Promise.all([plain.stop(), encrypted.stop()]);
  return { plain: median(found.plain), encrypted: median(found.encrypted) };
}
