/**
 * The log store owns this node's disk. It recovers the log and the identity, spawns the writer, and reports when the disk is full
 * (R-D1 to R-D4). The election actor decides what that means for writes, because it also knows about the peers' disks.
 *
 *   recovering --> ready: open <--> full --store.close--> closing --> closed
 *       |
 *       v
 *     failed
 *
 * - A disk failure stops the node (R-D2).
 * - A full disk is not a failure: writes are refused, but reads continue.
 */
import { assign, enqueueActions, fromCallback, setup } from 'xstate-pinned';
import { streamSizes } from '../../database/schema/limits.ts';
import type { KeyTable } from '../../protocol/dedup/keyTable.ts';
import type { Index } from '../../protocol/epoch.ts';
import { msUntilPulse } from '../../protocol/pulse.ts';
import type { Clock, LogLines, WallClock } from '../ports.ts';
import type { NodeEvent, Recovered, StoreEvent } from '../runtime/events.ts';
import { NodeFailure } from '../runtime/nodeFailure.ts';
import { tell } from '../runtime/system.ts';
import { Wake } from '../runtime/wake.ts';
import { Compactor } from './compaction/compactor.ts';
import { QuietClosing } from './compaction/quietClosing.ts';
import { ImageKeeper } from './image/imageKeeper.ts';
import { Scrubber } from './scrubber.ts';
import type { SegmentedLog } from './segments/segments.ts';
import { type RecoveryInput, recoverNode } from './startup.ts';
import type { WriteQueue } from './writeQueue.ts';
import { writer } from './writer.ts';

export interface StoreInput extends RecoveryInput {
  readonly wallClock: WallClock;
  readonly clock: Clock;
  readonly restsDisk?: boolean;
  readonly compacts: boolean;
}

type Events =
  | StoreEvent
  | {
      readonly type: 'recovery.done';
      readonly queue: WriteQueue;
      readonly recovered: Recovered;
      readonly image: Index | null;
    }
  | { readonly type: 'recovery.failed'; readonly reason: string }
  | { readonly type: 'space.due' }
  | { readonly type: 'space.known'; readonly usedRatio: number; readonly freeBytes: number };

export interface StoreContext extends StoreInput {
  readonly nearlyFull: boolean;
  /** Whether the disk is nearly full, and what is left is also little in absolute terms. */
  readonly isSpaceLow: boolean;
  readonly closing: (() => void) | null;
  readonly space: Wake;
}

export interface ScrubberInput {
  readonly segments: SegmentedLog;
  readonly keys: KeyTable;
  readonly clock: Clock;
  readonly log: LogLines;
}

const spaceEveryMs = 2000;
const restingSpaceEveryMs = 10_000;
const lowSpaceEveryMs = 100;
const nearlyFullAt = 0.9;
const spaceAgainAt = 0.88;
const lowSpaceBytes = 1e9;

export const store = setup({
  types: { input: {} as StoreInput, context: {} as StoreContext, events: {} as Events },
  actors: {
    recovery: fromCallback<StoreEvent, StoreInput>(({ input, sendBack }) => {
      recoverNode(input, (outcome) =>
        sendBack(
          outcome.kind === 'recovered'
            ? { type: 'recovery.done', queue: outcome.queue, recovered: outcome.recovered, image: outcome.image }
            : { type: 'recovery.failed', reason: outcome.reason },
        ),
      );
    }),
    writer,
    // The scrubber.
    keeper: fromCallback<StoreEvent, ScrubberInput>(({ input: { segments, keys, clock, log } }) => {
      const scrubber = new Scrubber(segments, keys, clock, log);
      return () => scrubber.stop();
    }),
  },
  guards: {
    getsFull: ({ context, event }) =>
      event.type === 'space.known' && !context.nearlyFull && event.usedRatio >= nearlyFullAt,
    getsRoom: ({ context, event }) =>
      event.type === 'space.known' && context.nearlyFull && event.usedRatio < spaceAgainAt,
  },
  actions: {
    spawnWriter: enqueueActions(
      ({ context, enqueue, self, system }, { queue, image, recovered }: Extract<Events, { type: 'recovery.done' }>) => {
        const { disk, clock, failpoints, log, segmentBytes, compacts, streamSizes: sizes = streamSizes } = context;
        const images = context.memory
          ? null
          : new ImageKeeper({ disk, clock, log, segmentBytes, sizes, stored: image });
        const stopNode = (reason: string): void => tell({ self, system }, 'store', { type: 'disk.failed', reason });
        const { segments } = queue;
        const compactor = new Compactor({ segments, disk, clock, log, failpoints, sizes, compacts, stopNode });
        const quietClosing = compacts ? new QuietClosing(sizes.quietGarbageBytes) : null;
        enqueue.spawnChild('writer', {
          id: 'writer',
          systemId: 'writer',
          input: { queue, images, compactor, quietClosing, table: recovered.streams.table, clock, failpoints, log },
        });
      },
    ),
    announceRecovered: ({ self, system }, recovered: Recovered) =>
      tell({ self, system }, 'node', { type: 'store.recovered', recovered }),
    announceFailed: ({ self, system }, reason: string) =>
      tell({ self, system }, 'node', { type: 'store.failed', reason } satisfies NodeEvent),
    announceFull: ({ context, self, system }) => {
      context.log.write('error', 'disk_full', 'the disk is full: writes are refused until there is room');
      tell({ self, system }, 'election', { type: 'disk.filled' });
    },
    announceRoom: ({ context, self, system }) => {
      context.log.write('info', 'disk_has_room', 'the disk has room again: writes are accepted');
      tell({ self, system }, 'election', { type: 'disk.freed' });
    },
    askSpace: ({ context, self }) => {
      const now = context.clock.now();
      context.space.by(now + msUntilPulse(now, context.restsDisk ? restingSpaceEveryMs : spaceEveryMs));
      context.disk.space((outcome) => {
        if (!outcome.ok || outcome.value.totalBytes === 0) return;
        const { freeBytes, totalBytes } = outcome.value;
        self.send({ type: 'space.known', usedRatio: 1 - freeBytes / totalBytes, freeBytes });
      });
    },
    endRest: ({ context }) => {
      const now = context.clock.now();
      if (context.restsDisk) context.space.by(now + msUntilPulse(now, spaceEveryMs));
    },
    askSpaceSoon: ({ context }) => context.space.by(context.clock.now() + lowSpaceEveryMs),
    noteSpace: ({ event, self, system }) => {
      if (event.type !== 'space.known') return;
      const { usedRatio, freeBytes } = event;
      tell({ self, system }, 'metrics', { type: 'disk.measured', usedRatio });
      tell({ self, system }, 'writer', { type: 'space.measured', freeBytes });
    },
    checkLowSpace: enqueueActions(({ context, event, enqueue }) => {
      if (event.type !== 'space.known') return;
      const { freeBytes } = event;
      const isSpaceLow = context.nearlyFull && freeBytes < (context.isSpaceLow ? 2 : 1) * lowSpaceBytes;
      if (isSpaceLow === context.isSpaceLow) return;
      enqueue.assign({ isSpaceLow });
      const message = `the disk has ${Math.round(freeBytes / 1e6)} MB left`;
      if (isSpaceLow) enqueue(() => context.log.write('info', 'disk_space_low', message, { free_bytes: freeBytes }));
    }),
    noteNearlyFull: assign({ nearlyFull: true }),
    noteEnoughRoom: assign({ nearlyFull: false }),
    warnNearlyFull: ({ context, event }) => {
      if (event.type !== 'space.known') return;
      const percent = Math.floor(event.usedRatio * 100);
      context.log.write(
        'warn',
        'disk_nearly_full',
        `the disk is ${percent} % full; writes will be refused once only the log's reserve is left`,
        {
          used_percent: percent,
        },
      );
    },
    noteClosing: assign((_, closing: () => void) => ({ closing })),
    finishWriting: ({ self, system }) => tell({ self, system }, 'writer', { type: 'writer.finish' }),
    close: ({ context }) => {
      context.space.cancel();
      context.closing?.();
    },
    fail: (_, reason: string) => {
      throw new NodeFailure(reason); // The node's parent exits the process.
    },
  },
}).createMachine({
  id: 'store',
  context: ({ input, self }) => ({
    ...input,
    nearlyFull: false,
    isSpaceLow: false,
    closing: null,
    space: new Wake(input.clock, () => self.send({ type: 'space.due' })),
  }),
  initial: 'recovering',
  on: {
    'disk.failed': { actions: { type: 'fail', params: ({ event }) => event.reason } },
    'store.close': { target: '.closed', actions: { type: 'noteClosing', params: ({ event }) => event.closed } },
  },
  states: {
    recovering: {
      invoke: { id: 'recovery', src: 'recovery', input: ({ context }) => context },
      on: {
        'recovery.done': {
          target: 'ready',
          actions: [
            { type: 'spawnWriter', params: ({ event }) => event },
            { type: 'announceRecovered', params: ({ event }) => event.recovered },
            'askSpace',
          ],
        },
        'recovery.failed': {
          target: 'failed',
          actions: { type: 'announceFailed', params: ({ event }) => event.reason },
        },
      },
    },
    ready: {
      invoke: {
        id: 'keeper',
        src: 'keeper',
        input: ({ context: { clock, log }, event }) => {
          const { queue, recovered } = event as Extract<Events, { type: 'recovery.done' }>;
          return { segments: queue.segments, keys: recovered.keys, clock, log };
        },
      },
      initial: 'open',
      on: {
        'store.close': { target: 'closing', actions: { type: 'noteClosing', params: ({ event }) => event.closed } },
        'space.due': { actions: 'askSpace' },
        'room.needed': { actions: 'endRest' },
        'room.low': { actions: 'askSpaceSoon' },
        'space.known': [
          { guard: 'getsFull', actions: ['noteSpace', 'noteNearlyFull', 'warnNearlyFull', 'checkLowSpace'] },
          { guard: 'getsRoom', actions: ['noteSpace', 'noteEnoughRoom', 'checkLowSpace'] },
          { actions: ['noteSpace', 'checkLowSpace'] },
        ],
      },
      states: {
        open: { on: { 'disk.filled': { target: 'full', actions: 'announceFull' } } },
        full: { on: { 'disk.freed': { target: 'open', actions: 'announceRoom' } } },
      },
    },
    // `disk.filled` is ignored here, because it no longer matters.
    closing: { entry: 'finishWriting', on: { 'writer.finished': 'closed' } },
    failed: {},
    closed: { entry: 'close' },
  },
});
