/**
 * Preloaded into a node of any release (`node --import`) to give it a wrong clock or a bad disk. It reads the symptoms from the
 * file that SYMPTOMS_FILE names, at its start and at each SIGUSR2.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

export interface Symptoms {
  /** How far the wall clock is ahead, or behind if negative. The monotonic clock stays right, as it does in a real step. */
  readonly aheadMs?: number;
  /** How many milliseconds both clocks gain in a second. They keep what they have gained. */
  readonly gainMs?: number;
  /** How long each write waits before it reaches the disk. */
  readonly writeMs?: number;
  /** Whether all writes and syncs wait until the symptoms change. */
  readonly hangs?: boolean;
  /** Whether all reads do. */
  readonly readsHang?: boolean;
}

const read = (): Symptoms => JSON.parse(fs.readFileSync(process.env.SYMPTOMS_FILE as string, 'utf8'));
let symptoms = read();
const hanging: (() => void)[] = [];

const trueMonotonic = performance.now.bind(performance);
let drift = { since: trueMonotonic(), ms: 0 };
const gainedMs = (): number => drift.ms + ((trueMonotonic() - drift.since) * (symptoms.gainMs ?? 0)) / 1000;

process.on('SIGUSR2', () => {
  drift = { since: trueMonotonic(), ms: gainedMs() };
  symptoms = read();
  for (const retry of hanging.splice(0)) retry();
});

const trueNow = Date.now;
performance.now = () => trueMonotonic() + gainedMs();
Date.now = () => trueNow() + (symptoms.aheadMs ?? 0) + Math.round(gainedMs());
globalThis.Date = new Proxy(Date, {
  construct: (target, args, subclass) => Reflect.construct(target, args.length > 0 ? args : [Date.now()], subclass),
});

for (const name of ['read', 'writev', 'fdatasync', 'fsync'] as const) {
  const real = fs[name] as (...args: unknown[]) => void;
  const hindered = (...args: unknown[]): void => {
    if (name === 'read' ? symptoms.readsHang : symptoms.hangs) hanging.push(() => hindered(...args));
    else if (symptoms.writeMs && name === 'writev') setTimeout(real, symptoms.writeMs, ...args);
    else real(...args);
  };
  Object.assign(fs, { [name]: hindered });
}
syncBuiltinESMExports();
