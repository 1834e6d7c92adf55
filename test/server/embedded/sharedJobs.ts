/** Judges what processes of sharer.ts have left in their log. */
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import type { Log } from '../../../client/node.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { untilTrue } from '../../support/waiting.ts';

export const sharerScript = join(import.meta.dirname, 'sharer.ts');

/** Runs the jobs that are left. Each one that `output` names must then exist once, with one result. Resolves with the number of jobs. */
export async function checkJobs(log: Log, output: string): Promise<number> {
  const queue = log.queue<string, string>('q');
  queue.work(({ value, attach }) => {
    attach({ stream: 'results', values: [`${value} last`] });
    return 'last';
  });
  await untilTrue(
    'all jobs to be done',
    async () => Object.entries(await queue.counts()).every(([state, count]) => state === 'done' || count === 0),
    120_000,
  );
  const jobs: string[] = [];
  const results: string[] = [];
  for await (const job of queue.jobs()) jobs.push(`${job.value} ${asRecord(job.status).result}`);
  for await (const { value } of log.stream('results').read()) results.push(`${value}`);
  assert.equal(results.sort(), jobs.sort());
  const values = new Set(jobs.map((job) => job.split(' ')[0]));
  assert.is(values.size, jobs.length, 'a job was added twice');
  const acknowledged = output.match(/(?<=^added ).*(?=\n)/gm) ?? [];
  assert.equal(
    acknowledged.filter((value) => !values.has(value)),
    [],
  );
  return jobs.length;
}
