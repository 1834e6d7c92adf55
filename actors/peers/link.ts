/**
 * Link: manages the lifecycle of the connection to one peer. Each pair of nodes has one connection.
 *
 *   down --dial accepted--> greeting --HELLO and GREETED--> up --closed--> waiting --backoff--> down --> dialling --> greeting
 *
 * The node with the higher id dials. The lower id dials only if it has waited too long, had to dial last time, or has reason to
 * think that the peer does not know it. That matters for learners: the other nodes may not know them, and forget them on
 * restart.
 *
 * Incoming bytes go straight to the wire actor (`handlersFor`), which decodes the frames. The formation actor decides whether
 * to accept the peer's handshake.
 *
 * - A new connection replaces the old one, and anything that still arrives on the old one is dropped.
 * - If the new connection comes from a different process (a rival), it must wait until the old one is gone. This tells a
 *   restarted node, whose predecessor is dead, from a duplicate, whose original is alive (duplicateNodes.ts). A known duplicate is
 *   always refused.
 * - After `peer.connected`, an actor always receives `peer.disconnected` before the next `peer.connected` for that peer.
 */
import { base, giveUp, refusingCopy, refusingCrossing, replaced } from './linkSteps.ts';

export { handlersFor, type LinkInput } from './linkSteps.ts';

export const link = base.createMachine({
  id: 'link',
  context: ({ input }) => ({
    ...input,
    key: 0,
    connection: null,
    hello: null,
    rival: null,
    copies: new Map(),
    failures: 0,
  }),
  initial: 'down',
  on: {
    'dial.accepted': [
      refusingCopy,
      {
        target: '.connected',
        actions: [
          { type: 'dropRival', params: replaced },
          'forgetRival',
          { type: 'drop', params: replaced },
          { type: 'announceGone', params: true },
          { type: 'takeConnection', params: ({ event }) => event },
        ],
      },
    ],
  },
  states: {
    down: {
      always: { guard: 'dials', target: 'dialling' },
      after: { patience: 'dialling' },
    },
    dialling: {
      entry: ['takeKey', 'dial'],
      on: {
        'dial.accepted': refusingCrossing,
        'dial.opened': {
          guard: 'isCurrent',
          target: 'connected',
          actions: { type: 'takeConnection', params: ({ event }) => event },
        },
        'connection.closed': {
          guard: 'isCurrent',
          target: 'waiting',
          actions: [
            { type: 'logGone', params: ({ event }) => event.reason.reason },
            // A refused dial is as good as a closed connection as evidence that the peer is down (R19).
            { type: 'announceGone', params: ({ event }) => event.reason.byThisSide },
          ],
        },
      },
    },
    connected: {
      initial: 'greeting',
      on: {
        'dial.accepted': [
          refusingCopy,
          refusingCrossing,
          {
            guard: 'isOfRival',
            actions: [
              { type: 'dropRival', params: replaced },
              { type: 'holdRival', params: ({ event }) => event },
              { type: 'askWhoLives', params: ({ event }) => event },
            ],
          },
        ],
        'peer.lives': {
          guard: 'isAboutRival',
          actions: [
            'noteCopy',
            { type: 'refuseCopy', params: ({ context }) => context.rival?.connection },
            'forgetRival',
          ],
        },
        'connection.closed': [
          { guard: 'isRivalsEnd', actions: 'noteRivalsEnd' },
          {
            guard: 'isCurrent',
            target: 'waiting',
            actions: [
              'detachWire',
              { type: 'logGone', params: ({ event }) => event.reason.reason },
              { type: 'announceGone', params: ({ event }) => event.reason.byThisSide },
            ],
          },
        ],
        'hello.refused': {
          guard: 'isCurrent',
          target: 'waiting',
          actions: [
            { type: 'logRefused', params: ({ event }) => event.reason },
            { type: 'drop', params: ({ event }) => event.reason },
            { type: 'announceGone', params: true },
          ],
        },
        'peer.misbehaved': { target: 'waiting', actions: giveUp(({ event }) => event.reason) },
        'peer.fell-silent': { target: 'waiting', actions: giveUp(() => 'nothing was received for too long') },
        'link.renew': {
          target: 'waiting',
          actions: [
            { type: 'drop', params: ({ event }) => event.reason },
            { type: 'logRenewed', params: ({ event }) => event.reason },
            { type: 'announceGone', params: true },
          ],
        },
      },
      states: {
        // The handshake is in progress.
        greeting: {
          entry: 'attachWire',
          after: {
            greeting: { target: '#link.waiting', actions: giveUp(() => 'the handshake timed out') },
          },
          on: {
            'hello.accepted': {
              guard: 'isCurrent',
              actions: [{ type: 'noteHello', params: ({ event }) => event.hello }, 'announceConnected'],
            },
            'peer.answered': {
              guard: 'isGreeted',
              target: 'up',
              actions: { type: 'announceGreeted', params: ({ event }) => event.greeted },
            },
          },
        },
        up: { entry: ['resetFailures', 'logUp'] },
      },
    },
    waiting: {
      entry: ['countFailure', 'forget'],
      always: { guard: 'hasRival', target: 'connected', actions: 'admitRival' },
      after: { backoff: 'down' },
    },
  },
});
