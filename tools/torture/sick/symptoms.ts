/**
 * Preloaded into a node of any release (`node --import`) to give it a wrong clock or a bad disk. It reads the symptoms from the
 * file that SYMPTOMS_FILE names, at its start and at each SIGUSR2. The monotonic clock stays right, as it does in a real step.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

export interface Symptoms {
  /** How far the wall clock is ahead, or behind if negative. */
  readonly aheadMs?: number;
  /** How long each write waits before it reaches the disk. */
  readonly writeMs?: number;
  /** Whether all writes and syncs wait until the symptoms change. */
  readonly hangs?: boolean;
}

const read = (): Symptoms => JSON.parse(fs.readFileSync(process.env.SYMPTOMS_FILE as string, 'utf8'));
let symptoms = read();
const hanging: (() => void)[] = [];

process.on('SIGUSR2', () => {
  symptoms = read();
  for (const retry of hanging.splice(0)) retry();
});

const trueNow = Date.now;
Date.now = () => trueNow() + (symptoms.aheadMs ?? 0);
globalThis.Date = new Proxy(Date, {
  construct: (target, args, subclass) => Reflect.construct(target, args.length > 0 ? args : [Date.now()], subclass),
});

for (const name of ['writev', 'fdatasync', 'fsync'] as const) {
  const real = fs[name] as (...args: unknown[]) => void;
  const hindered = (...args: unknown[]): void => {
    if (symptoms.hangs) hanging.push(() => hindered(...args));
    else if (symptoms.writeMs && name === 'writev') setTimeout(real, symptoms.writeMs, ...args);
    else real(...args);
  };
  Object.assign(fs, { [name]: hindered });
}
syncBuiltinESMExports();
