/** The public conformance suite of the Durable Streams protocol. It needs vitest, which conformance.ts starts. */
import { runConformanceTests } from '@durable-streams/server-conformance-tests';

// The suite uses this only as the timeout of its long-poll tests, which need as much time on a busy machine as the others.
runConformanceTests({ baseUrl: process.env.STREAMS_URL ?? '', longPollTimeoutMs: 60_000 });
