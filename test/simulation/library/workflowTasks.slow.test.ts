/** What a worker does before a task begins is no part of that task. On simulated links, and in virtual time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { workflows } from '../../../client/xstate.ts';
import { withTask } from '../../client/workflows/withTask.ts';
import type { AppProcess } from './machine.ts';
import { play } from './scenario.ts';

const Tasks = suite('the start of a task');
const v1 = { version: 'v1' };
const far = { latencyMs: 100 };

/** A worker needs several reads to find the record of a slow instance. */
async function startInstance({ log }: AppProcess, id: number, isSlow: boolean): Promise<void> {
  const machine = withTask(async () => {});
  await workflows(log, 'flow', machine, v1).start(`${id}`, id);
  if (isSlow) await log.stream<object>(`flow/${id}`).append(Array(200).fill({}));
}

Tasks("the group's rate limits the tasks that begin in any second, however long their instances take to read", () =>
  play(async ({ own, journal, nodes, start, until }) => {
    for (let id = 0; id < 30; id++) await startInstance(own, id, id < 10);
    const body = JSON.stringify({ streams: 'tasks/flow/*', limit: { rate: { max: 10, per_ms: 1_000 } } });
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${nodes.apiToken}` };
    const response = await own.runtime.fetch(`${nodes.urls[0]}/v1/groups/flow.tasks`, { method: 'PUT', headers, body });
    assert.ok(response.ok, await response.text());
    const starts: number[] = [];
    start(({ log, host }) => {
      const machine = withTask(() => {
        starts.push(journal.now);
        return host.sleep(20);
      });
      workflows(log, 'flow', machine, v1).work({ concurrency: 30 });
    }, far);
    await until('all tasks', () => starts.length === 30);
    const inSecondFrom = (first: number): number => starts.filter((at) => at >= first && at < first + 1_000).length;
    assert.is(Math.max(...starts.map(inSecondFrom)), 10);
  }),
);

Tasks('a task has all of its taskMs', () =>
  play(async ({ own, start, until }) => {
    await startInstance(own, 0, true);
    const wereAborted: boolean[] = [];
    start(({ log, host }) => {
      const machine = withTask(async ({ signal }) => {
        await host.sleep(1_900);
        wereAborted.push(signal.aborted);
      });
      workflows(log, 'flow', machine, v1).work({ taskMs: 2_000, leaseMs: 1_000 });
    }, far);
    await until('the task', () => wereAborted.length > 0);
    assert.equal(wereAborted, [false]);
  }),
);

Tasks.run();
