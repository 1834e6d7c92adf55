/** examples/python/distributed_log.py against real nodes, and the programs of its guide as they are printed. */

import { type ChildProcess, execFile } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { asRecord } from '../../protocol/unknown.ts';
import { everyChild } from '../../tools/harness/realNode.ts';
import { behindProxy } from '../command/proxy.ts';
import { type Json, QueueCalls } from '../http/queues/queueCalls.ts';
import { withServer } from '../support/loopbackServer.ts';
import { needs } from '../support/needs.ts';
import { bearer } from '../support/nodeCalls.ts';
import { longTimeouts, type RealCluster, until, withRunningCluster } from '../support/realCluster.ts';

const root = new URL('../../', import.meta.url);
const token = 'the-token-of-the-python-programs';
const leaseMs = 12_000;

interface Program extends Promise<{ stdout: string; stderr: string }> {
  readonly child: ChildProcess;
}

/** With -S, only the standard library can be imported. */
function python({ folder }: RealCluster, file: string, urls: readonly string[] = []): Program {
  const env = { ...process.env, API_TOKEN: token, DISTRIBUTED_LOG_URLS: `${urls}` };
  const options = { cwd: folder, env, timeout: 60_000, killSignal: 'SIGKILL' } as const;
  const program = promisify(execFile)('python3', ['-S', file], options);
  everyChild.add(program.child);
  return program;
}

const queueAt = (cluster: RealCluster, name: string): QueueCalls =>
  new QueueCalls(cluster.node(1), name, bearer(token));

const statusWhen = (queue: QueueCalls, id: string, isReached: (status: Json) => unknown): Promise<Json> =>
  until(
    `the job ${id}`,
    () => queue.status(id).then((status) => (isReached(status) ? status : undefined)),
    30_000,
    100,
  );

async function followGuide(cluster: RealCluster): Promise<void> {
  const page = readFileSync(new URL('docs/guides/other-languages.md', root), 'utf8');
  for (const [, code = '', file = ''] of page.matchAll(/^```python\n(# (\S+)\n.*?)^```$/gms)) {
    const local = code.replace(/http:\/\/127\.0\.0\.1:800([123])/g, (_, id) => cluster.node(Number(id)).url);
    writeFileSync(join(cluster.folder, file), local);
  }
  const worker = python(cluster, 'worker.py');
  const { stdout } = await python(cluster, 'producer.py');
  assert.is(stdout, /^```text\n(.*?)^```$/ms.exec(page)?.[1]);
  worker.child.kill('SIGINT');
  await worker;
}

/** The producer's first node loses every response, and its second one says that it is sick. */
function addManyJobs(cluster: RealCluster): Promise<void> {
  const { url } = cluster.node(1);
  const asked: string[] = [];
  const produce = async (lossy: string, sick: string): Promise<void> => {
    await python(cluster, 'many.py', [lossy, sick, url]);
    assert.equal(asked, ['lossy', 'sick']);
  };
  return withServer(
    (req, res) => {
      asked.push('lossy');
      const { method, headers } = req;
      req.pipe(request(url + req.url, { method, headers }, (answer) => answer.resume().on('end', () => res.destroy())));
    },
    (lossy) =>
      behindProxy(
        url,
        (_, res) => {
          asked.push('sick');
          res.setHeader('Node-Sick', 'its disk is slow');
        },
        (sick) => produce(lossy, sick),
      ),
  );
}

/** The worker's only thread is busy during the deletion, so its next claim finds no queue, or one whose deletion has just ended its lease. */
async function stopAfterDeletion(cluster: RealCluster): Promise<void> {
  const code =
    'from distributed_log import Queue\nQueue("doomed").work(lambda job: job.aborted.wait(), lease_ms=3000)\n';
  writeFileSync(join(cluster.folder, 'doomed.py'), code);
  const queue = queueAt(cluster, 'doomed');
  await queue.add('a');
  const ended = python(cluster, 'doomed.py', [cluster.node(1).url]).catch((error) => error);
  await statusWhen(queue, 'a', ({ state }) => state === 'running');
  assert.is((await queue.post('/delete')).cursor, null);
  assert.match(
    (await ended).stderr,
    /QueueError: (?:GROUP_NOT_FOUND: .*the queue doomed has been deleted|QUEUE_DELETING)/,
  );
  assert.is((await queue.call('GET', '')).status, 404);
}

async function reportBadEndings(queue: QueueCalls): Promise<void> {
  const reasons = {
    date: /has run, but its result cannot be stored: .*date is not JSON serializable/,
    nan: /has run, but its result cannot be stored: Out of range float/,
    large: /has run, but its result cannot be stored: BODY_TOO_LARGE/,
    permanent: /^no such mailbox$/,
  };
  for (const [id, reason] of Object.entries(reasons)) {
    await queue.add(id);
    const { error, failures } = await statusWhen(queue, id, ({ state }) => state === 'dead');
    assert.match(`${error}`, reason);
    assert.is(failures, 1);
  }
  await queue.add('exit');
  const [attempt] = (await statusWhen(queue, 'exit', ({ state }) => state === 'retrying')).attempts as Json[];
  assert.match(`${asRecord(attempt?.error).stack}`, /in handle\n.*SystemExit: 3/s);
  await queue.add('hold', { tenant: 'acme' });
  assert.not((await statusWhen(queue, 'hold', ({ waits_for }) => waits_for === 'limit')).failures);
}

async function workThroughFailover(cluster: RealCluster, others: Promise<unknown>): Promise<void> {
  const queue = queueAt(cluster, 'trials');
  await queue.put({ lease_ms: leaseMs });
  // The worker begins at the leader.
  const worker = python(
    cluster,
    'trials.py',
    [3, 2, 1].map((id) => cluster.node(id).url),
  );
  for (const id of ['cancelled', 'long', 'unfinished']) {
    await queue.add(id, { value: 'wait', sequence: id });
    await statusWhen(queue, id, ({ progress }) => progress);
  }
  await queue.add('next', { value: 'aborted', sequence: 'cancelled' });
  await Promise.all([others, reportBadEndings(queue)]);

  await cluster.kill(3);
  await cluster.leader(1, 2);
  await queue.post('/job/cancel', { id: 'cancelled' });
  // Only a renewal at another node can tell the worker. The next job of the sequence returns the jobs that have been aborted.
  assert.equal((await statusWhen(queue, 'next', ({ state }) => state === 'done')).result, ['cancelled']);
  writeFileSync(join(cluster.folder, 'long'), '');
  const long = await statusWhen(queue, 'long', ({ state }) => state === 'done');
  assert.equal([long.result, (long.attempts as Json[]).length], ['finished', 1]);

  worker.child.kill('SIGTERM');
  const { stderr } = await worker;
  assert.match(stderr, 'the job unfinished is given back');
  assert.not.match(stderr, 'was not given back');
  const unfinished = await queue.status('unfinished');
  assert.equal([unfinished.state, unfinished.attempts], ['waiting', []]);
}

const Python = suite('examples/python');
const withPython = needs('python3') ? Python : Python.skip;

withPython('adds and runs jobs, reports what it cannot store, outlasts its node, and stops cleanly', () =>
  withRunningCluster({ env: { ...longTimeouts, API_TOKEN: token } }, async (cluster) => {
    for (const path of ['examples/python/distributed_log.py', 'test/examples/many.py', 'test/examples/trials.py'])
      copyFileSync(new URL(path, root), join(cluster.folder, path.replace(/.*\//, '')));
    await workThroughFailover(
      cluster,
      Promise.all([followGuide(cluster), addManyJobs(cluster), stopAfterDeletion(cluster)]),
    );
  }),
);

Python.run();
