/**
 * Gateway: the admission control state, which says whether this node accepts writes. Each change is pushed to the ingress, so a
 * write never has to pass through this statechart.
 *
 *   waiting     no leader is known, so writes are held until their deadline
 *   open        writes are accepted
 *   throttled   the backlog is large, so large writes are refused
 *   shedding    the backlog is full, so every write is refused as not done
 *   diskFull    this node's disk is full, or too few voters have disk space, so only removals are accepted
 */
import { assign, setup } from 'xstate-pinned';
import type { Gate, GatewayEvent } from '../runtime/events.ts';
import { tell } from '../runtime/system.ts';

export interface GatewayContext {
  readonly hasLeader: boolean;
}

export const gateway = setup({
  types: { context: {} as GatewayContext, events: {} as GatewayEvent },
  guards: { hasLeader: ({ context }) => context.hasLeader, hasNoLeader: ({ context }) => !context.hasLeader },
  actions: {
    announce: ({ self, system }, gate: Gate) => tell({ self, system }, 'ingress', { type: 'gate.changed', gate }),
    noteLeader: assign((_, hasLeader: boolean) => ({ hasLeader })),
  },
}).createMachine({
  id: 'gateway',
  context: { hasLeader: false },
  initial: 'flowing',
  on: {
    'leader.changed': { actions: { type: 'noteLeader', params: ({ event }) => event.leader !== null } },
    'disk.filled': '.diskFull',
  },
  states: {
    flowing: {
      initial: 'waiting',
      on: { 'flow.high': 'throttled', 'flow.full': 'shedding' },
      states: {
        waiting: {
          entry: { type: 'announce', params: 'waiting' },
          always: { guard: 'hasLeader', target: 'open' },
        },
        open: {
          entry: { type: 'announce', params: 'open' },
          always: { guard: 'hasNoLeader', target: 'waiting' },
        },
      },
    },
    throttled: {
      entry: { type: 'announce', params: 'throttled' },
      on: { 'flow.low': 'flowing', 'flow.full': 'shedding' },
    },
    shedding: {
      entry: { type: 'announce', params: 'shedding' },
      on: { 'flow.low': 'flowing' },
    },
    diskFull: {
      entry: { type: 'announce', params: 'diskFull' },
      on: { 'disk.freed': 'flowing' },
    },
  },
});
