/**
 * Automatic voting (R59): a node that has no vote asks for one, as an operator would. It runs only with `AUTO_VOTE=1`.
 *
 *   catchingUp --read.completed--> learning (asking <--> waiting) --[has a vote]--> voting
 *
 * - The request is an ordinary admin request, so the leader applies the same checks and joint consensus (R28). If a majority of
 *   the disks is lost, there is no leader to ask, and the cluster stays down until an operator rescues it.
 * - The node's own log may be out of date, so it first completes a linearizable read.
 * - The leader refuses the request if it would bring back a disk that an operator has removed, be it this node's or another's.
 * - A process that has voted never asks again.
 */
import { assign, setup } from 'xstate-pinned';
import type { NodeId } from '../../protocol/epoch.ts';
import {
  type Configuration,
  formedWith,
  type Incarnation,
  type Roster,
} from '../../protocol/membership/configuration.ts';
import { voteRequest } from '../../protocol/membership/voteRequest.ts';
import type { OrderOutcome } from '../facade.ts';
import type { LogLines } from '../ports.ts';
import type { AutoVoteEvent } from '../runtime/events.ts';
import { tell } from '../runtime/system.ts';

export interface AutoVoteInput {
  readonly nodeId: NodeId;
  readonly disk: Incarnation;
  /** The ids in this node's PEERS, including its own. */
  readonly peers: readonly NodeId[];
  /** The newest configuration that this node knows to be committed. */
  readonly committed: Configuration;
  readonly log: LogLines;
}

export interface AutoVoteContext extends AutoVoteInput {
  /** The reason for the last refusal, so that it is not logged repeatedly. */
  readonly refusal: string | null;
}

const retryMs = 5000;

export const autoVote = setup({
  types: { input: {} as AutoVoteInput, context: {} as AutoVoteContext, events: {} as AutoVoteEvent },
  delays: { retry: retryMs },
  guards: { hasVote: ({ context: { committed, nodeId, disk } }) => committed.isNow(nodeId, disk) },
  actions: {
    noteCommitted: assign((_, committed: Configuration) => ({ committed })),
    /** The roster applies until the log has a configuration (R26). */
    noteRoster: assign(({ context: { committed } }, roster: Roster) => ({
      committed: committed.voters.length > 0 ? committed : formedWith(roster),
    })),
    read: ({ self, system }) =>
      tell({ self, system }, 'sessions', {
        type: 'read.requested',
        request: { linearizable: true, timeoutMs: retryMs },
        settle: ({ kind }) => {
          if (kind === 'ready') tell({ self, system }, 'autoVote', { type: 'read.completed' });
        },
      }),
    ask: ({ context: { committed, nodeId, disk, peers }, self, system }) =>
      tell({ self, system }, 'council', {
        type: 'order.given',
        order: voteRequest(committed, nodeId, disk, peers),
        settle: (outcome) => tell({ self, system }, 'autoVote', { type: 'order.settled', outcome }),
      }),
    logRefusal: ({ context: { log, refusal } }, outcome: OrderOutcome) => {
      if (outcome.kind === 'refused' && outcome.reason !== refusal)
        log.write('warn', 'vote_refused', `this node cannot vote yet, and will ask again: ${outcome.reason}`);
    },
    noteRefusal: assign((_, outcome: OrderOutcome) => ({
      refusal: outcome.kind === 'refused' ? outcome.reason : null,
    })),
    logVote: ({ context }) => context.log.write('info', 'vote_granted', 'this node has caught up, and now votes'),
  },
}).createMachine({
  id: 'autoVote',
  context: ({ input }) => ({ ...input, refusal: null }),
  initial: 'catchingUp',
  on: {
    'node.bound': { actions: { type: 'noteRoster', params: ({ event }) => event.roster } },
    'configuration.committed': { actions: { type: 'noteCommitted', params: ({ event }) => event.configuration } },
  },
  states: {
    catchingUp: {
      entry: 'read',
      after: { retry: { target: 'catchingUp', reenter: true } },
      on: { 'read.completed': [{ guard: 'hasVote', target: 'voting' }, { target: 'learning' }] },
    },
    learning: {
      always: { guard: 'hasVote', target: 'voting', actions: 'logVote' },
      initial: 'asking',
      states: {
        asking: {
          entry: 'ask',
          on: {
            'order.settled': {
              target: 'waiting',
              actions: [
                { type: 'logRefusal', params: ({ event }) => event.outcome },
                { type: 'noteRefusal', params: ({ event }) => event.outcome },
              ],
            },
          },
        },
        waiting: { after: { retry: 'asking' } },
      },
    },
    voting: {},
  },
});
