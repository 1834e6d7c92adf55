/** Builds `connect` with all calls. Only the entry point for browsers leaves some out. */
import { type Connect, connectBy } from './connect.ts';
import { serverTransport } from './connection/request.ts';
import type { Runtime } from './runtime/runtime.ts';
import { lifetime } from './streams/lifetime.ts';
import { listings } from './streams/listings.ts';
import { consumeAs } from './workers/consumer.ts';
import { groupOf } from './workers/group.ts';

/** `workerName` gives the default name of this process in consumer groups. */
export const connectIn = (runtime: Runtime, workerName: () => string): Connect =>
  connectBy({
    runtime,
    transport: serverTransport,
    full: { ...listings, ...lifetime, group: groupOf, consume: consumeAs(workerName) },
  });
