/** The production ports that are too simple for an adapter of their own: clocks, randomness, and those that do nothing. */
import { randomBytes } from 'node:crypto';
import type { Clock, Failpoints, Links, RandomSource, WallClock } from '../../actors/ports.ts';

/** A delay of 0 means "after pending I/O". Node's setTimeout would round it up to a millisecond, so we use setImmediate. */
export const realClock: Clock = {
  now: () => performance.now(),
  setTimeout: (callback, delayMs) => {
    if (delayMs > 0) {
      const timer = setTimeout(callback, delayMs);
      return () => clearTimeout(timer);
    }
    const immediate = setImmediate(callback);
    return () => clearImmediate(immediate);
  },
  clearTimeout: (id) => (id as (() => void) | undefined)?.(),
};

/** Unix milliseconds. Unlike `performance.timeOrigin + performance.now()`, this follows steps of the system clock. */
export const realWallClock: WallClock = { now: () => Date.now() };

const randomBits = 48;
/** Uses the system's random source, because incarnations and cluster ids must differ between identically started machines. */
export const realRandom: RandomSource = {
  next: () => randomBytes(randomBits / 8).readUIntBE(0, randomBits / 8) / 2 ** randomBits,
};

export const noFailpoints: Failpoints = { reach: () => {} };

export const noLinks: Links = {
  listen: () => {},
  dial: (_peer, handlers) => setImmediate(() => handlers.closed({ byThisSide: true, reason: 'this node runs alone' })),
};
