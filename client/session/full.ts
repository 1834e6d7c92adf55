/** Builds `connect` with all calls. Only the entry point for browsers leaves some out. */

import type { Reach } from '../connection/nodes.ts';
import { serverTransport, type Transport } from '../connection/request.ts';
import { newUnreached } from '../connection/unreachedNodes.ts';
import { type WorkerListener, workerListenerKey } from '../copies.ts';
import { queueExtras } from '../queues/extras.ts';
import { listSchedules } from '../queues/schedules.ts';
import { workOnQueue } from '../queues/working/worker.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { TurnoverSet } from '../runtime/turnoverSet.ts';
import { lifetime } from '../streams/lifetime.ts';
import { listings } from '../streams/listings.ts';
import { warnOfSchedules } from '../streams/scheduleWarnings.ts';
import { noteTaken } from '../streams/shortcuts.ts';
import { consume, drainWorkers, startWorkersAs } from '../workers/consumers.ts';
import { groupOf } from '../workers/group.ts';
import type { StartWorkers } from '../workers/plan.ts';
import { type Connect, connectBy } from './connect.ts';
import { untilIdle } from './idle.ts';

const announcing =
  (start: StartWorkers): StartWorkers =>
  (source, plan) => {
    const consumer = start(source, plan);
    const groups = plan.groups.map(({ group }) => group);
    for (const url of source.nodes.urls) {
      const listener: WorkerListener | undefined = Reflect.get(globalThis, workerListenerKey(url));
      listener?.(groups, consumer.done);
    }
    return consumer;
  };

interface HostReach extends Pick<Reach, 'locate' | 'isEmbedded'> {
  /** Replaces the runtime's `fetch`. Unlike the application's own, it leaves the WebSocket on. */
  readonly send?: Runtime['fetch'];
}

const sendingWith = (send: Runtime['fetch']): Transport => ({
  ...serverTransport,
  request: (_, url, outgoing) => serverTransport.request(send, url, outgoing),
});

/** `workerName` gives the default name of this process in consumer groups. Only hosts pass the last two (../host.ts). */
export const connectIn = (
  runtime: Runtime,
  workerName: () => string,
  watching = announcing,
  { send, ...reach }: HostReach = {},
): Connect =>
  connectBy({
    runtime,
    transport: send ? sendingWith(send) : serverTransport,
    newUnreached,
    ...reach,
    Set: TurnoverSet,
    full: {
      ...listings,
      ...lifetime,
      group: groupOf,
      workOnQueue,
      warnOfSchedules,
      listSchedules,
      queueExtras,
      noteTaken,
      drain: drainWorkers,
      idle: untilIdle,
      consume,
      startWorkers: watching(startWorkersAs(workerName)),
    },
  });
