/**
 * Replicator: the pipeline's role as a readable statechart. It passes the election's role changes on to the pipeline and tracks
 * their progress. The pipeline does the actual replication.
 *
 *   halted -> following <-> catchingUp        another node leads
 *   halted -> adopting -> leading             this node was elected: it fetches the best log, then appends its own batches
 */
import { setup } from 'xstate-pinned';
import type { ReplicatorEvent, RoleEvent } from '../runtime/events.ts';
import { tell } from '../runtime/system.ts';

export const replicator = setup({
  types: { events: {} as ReplicatorEvent },
  actions: {
    pass: ({ self, system }, order: RoleEvent) => tell({ self, system }, 'pipeline', order),
    announceBarrier: ({ self, system }, epoch: number) =>
      tell({ self, system }, 'election', { type: 'barrier.committed', epoch }),
  },
}).createMachine({
  id: 'replicator',
  initial: 'halted',
  on: {
    'office.halted': { target: '.halted', actions: { type: 'pass', params: ({ event }) => event } },
    'office.following': { target: '.following', actions: { type: 'pass', params: ({ event }) => event } },
    'office.adopting': { target: '.adopting', actions: { type: 'pass', params: ({ event }) => event } },
    'office.leading': { target: '.leading', actions: { type: 'pass', params: ({ event }) => event } },
  },
  states: {
    halted: {},
    following: { on: { 'follower.behind': 'catchingUp' } },
    catchingUp: { on: { 'follower.level': 'following' } },
    adopting: {},
    leading: {
      initial: 'establishing',
      states: {
        establishing: {},
        established: {
          on: { 'office.draining': { target: 'draining', actions: { type: 'pass', params: ({ event }) => event } } },
        },
        draining: {
          on: { 'office.resumed': { target: 'established', actions: { type: 'pass', params: ({ event }) => event } } },
        },
      },
      on: {
        'barrier.committed': {
          target: '.established',
          actions: { type: 'announceBarrier', params: ({ event }) => event.epoch },
        },
      },
    },
  },
});
