/** After losing its leader once, a node refuses writes for ever, as if it were shedding load (R10). */

import * as real from '../../../actors/ingress/gateway.ts';
import type { Gate } from '../../../actors/runtime/events.ts';
import { tell } from '../../../actors/runtime/system.ts';

export * from '../../../actors/ingress/gateway.ts';

/** How often each node has been without a leader. The first time is before the first election. */
const waits = new WeakMap<object, number>();

export const gateway = real.gateway.provide({
  actions: {
    announce: ({ self, system }, gate: Gate) => {
      if (gate === 'waiting') waits.set(system, (waits.get(system) ?? 0) + 1);
      const isShut = (waits.get(system) ?? 0) > 1;
      tell({ self, system }, 'ingress', { type: 'gate.changed', gate: isShut ? 'shedding' : gate });
    },
  },
});
