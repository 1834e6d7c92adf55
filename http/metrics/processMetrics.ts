/** Process metrics: memory, CPU, event loop and build information. */

import manifest from '../../package.json' with { type: 'json' };
import type { EventLoop } from '../health/eventLoop.ts';
import { counter, type Family, gauge, histogram } from './prometheus.ts';

export function processFamilies(nodeId: number, eventLoop: EventLoop): Family[] {
  const { rss, heapUsed, external } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  const labels = { version: manifest.version, node_version: process.versions.node, node: nodeId };
  return [
    gauge('build_info', 'Always 1; the labels give the release, the Node.js version and the node id.', [
      { labels, value: 1 },
    ]),
    gauge('process_resident_memory_bytes', 'Resident memory of the process.', rss),
    gauge('heap_used_bytes', 'Heap memory used by JavaScript objects.', heapUsed),
    gauge('external_memory_bytes', 'Memory used by buffers and other data outside the heap.', external),
    counter('process_cpu_seconds', 'User and system CPU time of the process.', (user + system) / 1e6),
    counter('event_loop_busy_seconds', 'Time that the event loop was busy.', eventLoop.busySeconds()),
    histogram('event_loop_lag_seconds', 'Event loop lag, measured as how late a periodic timer fires.', [
      { histogram: eventLoop.lag.read() },
    ]),
  ];
}
