/** A worker process: `node worker.js URL…`. It handles jobs with `log.consume`, and reports each delivery to its parent. */
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from '../../../client/node.ts';
import { group, groupSettings, type Job, type JobResult, resultsOf } from './records.ts';

const log = connect(process.argv.slice(2));
const consumer = log.consume<Job>(
  group,
  { ...groupSettings, concurrency: 2, max: 10 },
  // The handler ignores its abort signal, so that only the cluster's fencing can stop a stale result.
  async ({ stream, value: job, lease }) => {
    process.send?.({ stream, job, lease });
    await pause(job.workMs);
    if (job.isPoison) throw new Error('this job always fails');
    return [{ stream: resultsOf(stream), values: [{ id: job.id, lease } satisfies JobResult] }];
  },
);
process.on('message', () => void consumer.stop());
process.on('disconnect', () => process.exit(1));
await consumer.done;
await log.close();
process.exit(0);
