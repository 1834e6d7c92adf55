/**
 * Measures the cost of encrypting peer traffic, by loading two clusters in alternating turns.
 */
import { frameCosts } from './frames.ts';
import { ours } from './ours.ts';
import { compare } from './pairs.ts';
import { type Stage, words } from './stage.ts';

const loads = [
  { name: '64 clients, one message each', clients: 64, window: 1, batch: 1 },
  { name: 'requests of 64, 8 clients', clients: 8, window: 1, batch: 64 },
  { name: 'requests of 512, 8 clients, 4 in flight', clients: 8, window: 4, batch: 512 },
] as const;

export const tls = {
  name: 'tls',
  words: 'the cost of TLS between nodes: throughput and CPU time in alternating runs with and without it',
  isLong: true,
  systems: [ours],
  run: async (stage: Stage): Promise<void> => {
    const { system, book, say } = stage;
    for (const bytes of [200, 7_000, 60_000]) {
      const costs = await frameCosts(bytes);
      for (const [how, cost] of Object.entries(costs)) {
        const text = `a frame of ${words(bytes)} B, ${how}: CPU time at both ends`;
        book.add(
          { id: `frame-${bytes}-${how}`, scenario: 'tls', words: text, unit: 'µs', best: 'low' },
          system.name,
          cost,
        );
        say(`    ${text} ${cost.toFixed(1)} µs`);
      }
    }
    await compare(stage, {
      scenario: 'tls',
      names: ['with TLS', 'plain'],
      makeOther: (node) => Object.assign(node.env, { PEER_TLS: 'off' }),
      at: 'leader',
      loads: loads.map((load) => ({ ...load, way: 'socket' })),
      least: 0.85,
    });
  },
};
