/** `distributed-log jobs`, with workers of the library. */
import * as assert from 'uvu/assert';
import { connect, type Log, PermanentFailure } from '../../../client/node.ts';
import { QueueCalls } from '../../http/queues/queueCalls.ts';
import { untilTrue } from '../../support/waiting.ts';
import { behindProxy } from '../proxy.ts';
import { Call, run } from '../running.ts';
import { json, type User, userSuite } from '../user.ts';

const Jobs = userSuite('distributed-log jobs');

const test = (name: string, body: (user: User, log: Log<string>) => Promise<void>): void =>
  Jobs(name, (user) => {
    const log = connect(user.urls, { notice: () => {} });
    return body(user, log).finally(() => log.close({ timeoutMs: 0 }));
  });
const printed = async (user: User, line: string | string[], input?: string): Promise<string> =>
  (await user.succeeds(line, input)).out;

test('adds a job with its options, says if its id is known, and waits for the result', async (user, log) => {
  const add = 'jobs mail --id a/1 --tenant acme --priority 1 --headers {"trace":"t"} --add';
  assert.is(await printed(user, `${add} {"to":"ada"}`), 'Added the job a/1.\n');
  assert.is(await printed(user, `${add} 2`), 'The job a/1 is known already, so nothing was added.\n');
  assert.is(await printed(user, `${add} 2 --json`), '{"queue":"mail","id":"a/1","is_new":false}\n');
  assert.is((await log.listStreams({ prefix: 'jobs/mail/' }))[0]?.priority, 1);

  log.queue('mail').work(({ value, tenant, headers }) => [value, tenant, headers]);
  assert.is(await printed(user, 'jobs mail a/1 --wait'), '[{"to":"ada"},"acme",{"trace":"t"}]\n');
  const { out, err } = await user.succeeds('jobs mail --add=-1 --wait');
  assert.is(out, '[-1,null,{}]\n');
  const [, id] = /^Added the job (\S+)\.\n$/.exec(err) ?? [];
  assert.is(await printed(user, `jobs mail ${id}`), `The job ${id} is done.\nResult: [-1,null,{}]\n`);
});

test('--clean deletes finished and cancelled jobs, and spares open ones and dead letters', async (user, log) => {
  log.queue('mail').work(({ id }) => (id === 'dead' ? Promise.reject(new PermanentFailure('no')) : 1));
  await user.succeeds('jobs mail --add 1 --id done --wait');
  await user.exits(1, 'jobs mail --add 1 --id dead --wait');
  await log.close();
  for (const job of ['cancelled', 'waiting', 'delayed --after-ms 3600000', 'inLine --sequence s'])
    await user.succeeds(`jobs mail --add 1 --id ${job}`);
  await user.succeeds('jobs mail cancelled --cancel');
  assert.is(await printed(user, 'jobs mail --clean'), 'Deleted 3 records of finished jobs.\n');
  const left = (await printed(user, 'jobs mail --list --json')).trim().split('\n');
  assert.equal(left.map((line) => JSON.parse(line).id).sort(), ['dead', 'delayed', 'inLine', 'waiting']);
  assert.match(await printed(user, 'jobs mail dead'), /^The job dead is dead/);
});

test('the letter of a discarded job stays until group --clean, and the commands say so', async (user, log) => {
  const reported: string[] = [];
  const onDead = ({ id }: { id: string }) => void reported.push(id);
  log.queue('mail').work(() => Promise.reject(new PermanentFailure('no')), { onDead });
  for (const id of ['old', 'new']) await user.exits(1, `jobs mail --add 1 --id ${id} --wait`);
  await untilTrue('both deaths are reported', () => reported.length === 2);
  await log.close();
  for (const line of ['jobs mail old --cancel --state dead', 'jobs mail --clean'])
    assert.match((await user.succeeds(line)).err, /dead\/mail still holds 1 discarded .* group mail --clean\n$/);
  assert.match(await printed(user, 'group mail --clean'), /^Truncated dead\/mail, which has 1 letter left/);
  assert.is((await user.succeeds('jobs mail --clean')).err, '');
  assert.is(await printed(user, 'jobs mail --retry --state dead'), 'Retried 1 job.\n');
});

test('--delete says how much will go, asks first, and needs --yes without a terminal', async (user, log) => {
  await log.queue('mail').addAll([1, 2]);
  await log.queue('mail').schedule('daily', 1, { everyMs: 86_400_000 });
  const contents = '2 jobs, 0 dead letters and 1 schedule';
  const answer = (input: string) => run(user.urls, ['jobs', 'mail', '--delete'], { input, isTTY: true });
  assert.match((await user.exits(2, 'jobs mail --delete')).err, new RegExp(`with ${contents}.*add --yes`, 's'));
  assert.is((await answer('n\n')).code, 1);
  assert.is((await answer('y\n')).out, `Deleted the queue mail, with ${contents}.\n`);
  assert.equal([await log.listStreams(), await log.listGroups()], [[], []]);
  assert.is(await printed(user, 'jobs mail --delete --json'), '{"queue":"mail","deleted":false}\n');
});

test('--error chooses jobs, and a discard or a deletion first counts the other jobs that it ends', async (user, log) => {
  const orders = new QueueCalls({ port: Number(new URL(user.node.url).port) }, 'orders');
  for (const error of ['timeout', 'declined', 'unknown']) {
    await orders.add(error);
    const { receipt } = await orders.post('/claim', { steps: true });
    await orders.post('/step', { receipt, name: 'label', job: { queue: 'labels', value: 1 } });
    await orders.post('/fail', { receipt, error: `a ${error}`, permanent: true });
  }
  assert.match(await printed(user, 'jobs orders --list --error decl'), /^dead +declined .*\n$/);
  const discard = 'jobs orders --cancel --state dead --error decl';
  assert.match((await user.exits(2, discard)).err, /also cancels 1 unfinished job .*add --yes/s);
  assert.match((await user.exits(2, 'group orders --discard')).err, /also cancels 3 unfinished jobs/);
  assert.match((await user.exits(2, 'jobs orders --delete')).err, /also cancels 3 unfinished jobs/);
  assert.is(await printed(user, `${discard} --yes`), 'Cancelled 1 job.\n');
  assert.is(await printed(user, 'jobs orders unknown --cancel --error timeout'), 'Cancelled 0 jobs.\n');
  assert.is(await log.queue('orders').retry({ error: 'timeout' }), 1);
  assert.match((await user.exits(2, 'jobs labels --delete')).err, /fails a call of 1 parent job/);
});

test('--delete says how to finish after a failure', async (user, log) => {
  await log.queue('q').addAll(Array(1_001).fill(1));
  let posts = 0;
  const { code, err } = await behindProxy(
    user.node.url,
    ({ method }, response) =>
      method === 'POST' && ++posts > 4 && response.writeHead(403, json).end('{"code":"RIGHT_MISSING","error":"No"}'),
    (url) => run([url], ['jobs', 'q', '--delete', '--yes']),
  );
  assert.is(code, 4, err);
  assert.match(err, /To finish: .* jobs q --delete/);
  const listing = await user.succeeds('jobs');
  assert.match(listing.out, /^q \(being deleted\) /m);
  assert.match(listing.err, /The queue q is being deleted.* jobs q --delete/);
  assert.match(await printed(user, 'jobs q --delete --yes'), /^Deleted the queue q, with 1 job,/);
});

test('reads the same value from files with a byte order mark and any line ends, and names a bad file', async (user, log) => {
  log.queue('echo').work(({ value }) => value);
  const text = '{\n  "name": "Zoë"\n}\n';
  const windows = `\ufeff${text.replaceAll('\n', '\r\n')}`;
  const addFile = (content: string | Buffer) => ['jobs', 'echo', '--wait', '--add-file', user.file('job', content)];
  for (const content of [text, windows]) assert.is(await printed(user, addFile(content)), '{"name":"Zoë"}\n');
  assert.is(await printed(user, 'jobs echo --wait --add-file -', windows), '{"name":"Zoë"}\n');
  assert.is(await printed(user, ['jobs', 'echo', '--wait', '--add', windows]), '{"name":"Zoë"}\n');

  await user.fails(addFile('\r\n'), /job: it is empty/);
  await user.fails(addFile('1\n2\n'), /job: this is not JSON.*one JSON value/);
  await user.fails(addFile(Buffer.from(text, 'latin1')), /job, line 2: this is not UTF-8/);
  await user.fails(addFile(JSON.stringify('x'.repeat(5_000_000))), /MiB|bytes/);
  await user.fails(['jobs', 'echo', '--add-file', `${user.folder}/none`], /none: no such file/);
});

test('shows why a job waits, its progress and its error, without control characters', async (user, log) => {
  const shows = (id: string, pattern: RegExp) =>
    untilTrue(`${id} to match ${pattern}`, async () => pattern.test(await printed(user, `jobs q ${id}`)));
  await user.succeeds('jobs q --id first --sequence s --add "hang"');
  await user.succeeds('jobs q --id second --sequence s --add 2');
  await user.succeeds('jobs q --id later --at 2030-01-31T10:00:00+01:00 --add 3');
  await user.succeeds('jobs q --id soon --after-ms 3600000 --add 3');
  await user.succeeds('jobs q --id flaky --add "fail"');
  await shows('first', /^The job first is waiting for a free worker\.\n$/);
  await shows('later', /is delayed until 2030-01-31T09:00:00\.000Z\./);
  await shows('soon', /is delayed until/);
  const second = JSON.parse(await printed(user, 'jobs q second --json'));
  assert.equal(second, { queue: 'q', id: 'second', state: 'waiting', waits_for: 'sequence' });

  log.queue('q').work(
    async ({ value, progress }) => {
      if (value === 'fail') throw new Error('busy');
      if (value === 'die') throw new PermanentFailure('no\x1b[2J\nway');
      await progress('half\x9b');
      await new Promise(() => {});
    },
    { worker: 'w1', backoffMs: 600_000 },
  );
  await shows('first', /^The job first is running on w1\.\nProgress: "half\\u009b"\n$/);
  await shows(
    'flaky',
    /will be retried at \S+, after 1 failure\.\nError: .*busy\nAttempts:\n {2}\S+Z {2}w1 {2}\d+ ms {2}Error: busy\n$/,
  );
  const [attempt] = JSON.parse(await printed(user, 'jobs q flaky --json')).attempts;
  assert.equal(Object.keys(attempt), ['worker', 'started_at', 'ended_at', 'error']);
  assert.match(attempt.error.stack, 'jobs.test');
  await user.fails(
    'jobs q --id bad\x07 --add "die" --wait',
    /^Added the job bad\\u0007\.\n.*no\\u001b\[2J\\u000away\n$/,
  );
  await shows(
    'bad\x07',
    /^The job bad\\u0007 is dead, after 1 failure\.\nError: .*no\\u001b\[2J\\u000away\nAttempts:\n.*no\\u001b\[2J\\u000away\n$/,
  );
});

test('prints long numbers with all their digits', async (user) => {
  const queue = new QueueCalls({ port: Number(new URL(user.node.url).port) }, 'q');
  const exact =
    '{"id":1790000000000000123,"more":[-9007199254740993,0.12345678901234567890123,1e400,"\\" 1790000000000000123"]}';
  const spaced = exact.replace(':', ': ');
  const prints = async (line: string, text = exact) => assert.match(await printed(user, `jobs q ${line}`), text);
  await queue.post('/jobs', `{"id":"a","value":${exact}}`);
  await prints('--list', exact.slice(0, 50));
  await prints('--list --json');
  const { receipt } = await queue.claim();
  await queue.post('/progress', `{"receipt":"${receipt}","progress":${spaced}}`);
  for (const line of ['a', 'a --json']) await prints(line);
  await queue.post('/complete', `{"receipt":"${receipt}","result":${spaced}}`);
  for (const line of ['a', 'a --json', 'a --wait', 'a --wait --json']) await prints(line);
});

test('cancels an unfinished job, and fails for a finished or unknown one', async (user, log) => {
  await user.succeeds('jobs q --id open --add 1');
  assert.is(await printed(user, 'jobs q open --cancel'), 'The job open is cancelled.\n');
  await user.fails('jobs q open --cancel', /nothing to cancel\. The job open is cancelled/);
  await user.fails('jobs q open --wait', /has been cancelled/);
  log.queue('q').work(() => {});
  assert.is(await printed(user, 'jobs q --id over --add 1 --wait'), 'null\n');
  await user.fails('jobs q over --cancel', /nothing to cancel\. The job over is done/);
  for (const option of ['--json', '--wait', '--cancel']) await user.fails(`jobs q none ${option}`, /has no job none/);
});

test('says how to find the job after Ctrl-C, or if the answer is lost', async (user) => {
  const waiting = new Call(user.urls, ['jobs', 'q', '--id', 'slow', '--add', '1', '--wait']);
  await waiting.says(/Added/);
  waiting.ctrlC.abort();
  assert.is((await waiting.ended).code, 130);
  assert.match(waiting.err, /not cancelled the job\. See: .* jobs q slow\n$/);

  const { code, err } = await behindProxy(
    user.node.url,
    (request, response) => request.method === 'POST' && response.writeHead(502).end(),
    (url) => run([url], ['jobs', 'q', '--add', '1', '--timeout', '0.3']),
  );
  assert.is(code, 4, err);
  assert.match(err, /To check: .* jobs q [\w-]+\n$/);
});

test('adds a unique job once, or replaces it', async (user) => {
  const { id } = JSON.parse(await printed(user, 'jobs q --add 1 --unique k --json'));
  assert.is(
    await printed(user, 'jobs q --add 2 --unique k'),
    `The job ${id} has this key and has yet to start, so nothing was added.\n`,
  );
  assert.match(await printed(user, 'jobs q --add 3 --unique k --replace'), /^Added the job/);
  assert.match(await printed(user, 'jobs q --list --state waiting'), /^waiting +\S+ {2}3\n$/);
});

test('counts, lists, retries and cancels many jobs, and pauses their queue', async (user, log) => {
  for (const option of ['--json', '--list', '--cancel --state waiting'])
    await user.fails(`jobs q ${option}`, /There is no queue q\./);
  const values = Array.from({ length: 150 }, (_, i) => 100 + i);
  await log.queue('q').addAll(values, (n) => ({ id: `${n}`, tenant: `t${Number(n) % 2}`, afterMs: 3_600_000 }));
  assert.is(await printed(user, 'jobs q --pause'), 'The queue q is paused.\n');
  const lines = (await printed(user, 'jobs q --list --json')).trimEnd().split('\n');
  assert.equal(
    lines.map((line) => JSON.parse(line).value),
    values,
  );
  assert.is(await printed(user, 'jobs q --list --tenant t1 --limit 2'), 'delayed    101  101\ndelayed    103  103\n');
  assert.is(await printed(user, 'jobs q --cancel --tenant t1'), 'Cancelled 75 jobs.\n');
  assert.is(await printed(user, 'jobs q 100 102 100 --retry --json'), '{"queue":"q","count":2,"complete":true}\n');
  await user.fails('jobs q 101 --retry', /1 id did not name a job that can be retried/);
  assert.is((await user.exits(4, 'jobs q 104 none --cancel')).out, 'Cancelled 1 job.\n');
  assert.equal((await printed(user, 'jobs')).split('\n'), [
    'queue       delayed  waiting  running  retrying  parked  done  dead  cancelled',
    'q (paused)       72        2        0         0       0     0     0         76',
    '',
  ]);
  await user.succeeds('jobs q --resume');
  assert.is(JSON.parse(await printed(user, 'jobs q --json')).paused, false);
});

test('says how many jobs it has cancelled when a later step fails', async (user) => {
  const answers = ['{"count":3,"cursor":"a"}', '{"count":4,"cursor":"b"}'];
  const { code, out, err } = await behindProxy(
    user.node.url,
    ({ method }, response) => {
      if (method !== 'POST') return;
      const answer = answers.shift();
      response
        .writeHead(answer ? 200 : 403, { ...json, 'Lamport-Time': '1' })
        .end(answer ?? '{"code":"RIGHT_MISSING","error":"No"}');
    },
    (url) => run([url], ['jobs', 'q', '--cancel', '--state', 'waiting']),
  );
  assert.equal([code, out], [4, 'Cancelled at least 7 jobs.\n']);
  assert.match(err, 'To cancel the rest, run the same command again.');
});

/** Adds jobs that have reported progress and failed once, and now back off. */
async function addRetrying(log: Log<string>, ids: readonly string[]): Promise<void> {
  const queue = log.queue('q');
  await queue.addAll(ids, (id) => ({ id: `${id}` }));
  const worker = queue.work(({ progress }) => progress(1).then(() => Promise.reject(new Error('busy'))), {
    backoffMs: 600_000,
  });
  await untilTrue('the failures', async () => (await queue.counts()).retrying === ids.length);
  await worker.stop();
}

test('group --retry without a stream ends every back-off', async (user, log) => {
  await addRetrying(log, ['a', 'b']);
  assert.is(await printed(user, 'group q --retry'), 'Ended the back-off of 2 streams.\n');
  assert.is((await log.queue('q').counts()).waiting, 2);
});

test('an erased job leaves no attempts, no progress and no timer', async (user, log) => {
  await addRetrying(log, ['failed']);
  assert.match(await printed(user, 'streams --erase jobs/q/failed --yes'), 'and jobs/q/attempts/failed.');
  for (const id of ['cancelled', 'delayed'])
    await user.succeeds(`jobs q --id ${id} --sequence s --after-ms 3600000 --add 1`);
  await user.succeeds('jobs q cancelled --cancel');
  for (const id of ['cancelled', 'delayed']) await user.succeeds(`streams --erase jobs/q/${id} --yes`);
  assert.equal(
    (await log.listStreams()).filter(({ messages, timers }) => messages > 0 || timers),
    [],
  );
});

test('refuses bad arguments, and writes nothing', async (user, log) => {
  for (const [line, fault] of [
    ['jobs --list', 'QUEUE: (nothing given)'],
    ['jobs q --wait', 'ID: (nothing given)'],
    ['jobs q  --cancel --state waiting', 'ID: (nothing given)'],
    ['jobs q --cancel', '--cancel needs ids, --state, --tenant or --error'],
    ['jobs q --cancel --state waiting --tenant=', '--tenant: needs a value'],
    ['jobs q --cancel --state waiting --limit 1', '--limit: needs --list'],
    ['jobs q --cancel --state waiting --sequence s', '--sequence: needs --add'],
    ['jobs q --retry --state done', '--state: done; accepted: delayed, retrying, dead'],
    ['jobs q --list --state failed', '--state: failed; accepted: delayed'],
    ['jobs q 17 --pause', '17: unexpected argument'],
    ['jobs q --add 1 --unique k --id 1', 'cannot be used together'],
    ['jobs q --add 1 --replace', '--replace: needs --unique'],
    ['jobs q --add 1 --unique k --max-wait-ms 5', '--max-wait-ms: needs --replace'],
    ['jobs a/b --add 1', 'QUEUE: the name of a queue'],
    ['jobs q --add {to:1}', '--add: this is not JSON'],
    ['jobs q --add 9007199254740993', 'too large to stay exact'],
    ['jobs q --add 1 --add-file -', 'cannot be used together'],
    ['jobs q 17 --add 1', 'gets its id from --id'],
    [`jobs q --add 1 --id ${'x'.repeat(2_000)}`, 'is too long by 1752 bytes'],
    ['jobs q --add 1 --headers {"n":1}', 'a JSON object of strings'],
    ['jobs q --add 1 --at tomorrow', '--at: tomorrow'],
    ['jobs q --add 1 --at 2030-01-31T09:00:00Z --after-ms 1', 'cannot be used together'],
    ['jobs q 17 --priority 1', '--priority: needs --add'],
    ['jobs q 17 --wait --cancel', 'cannot be used together'],
  ] as const)
    assert.match((await user.exits(2, line)).err, fault, line);
  assert.equal(await log.listStreams(), []);
});

Jobs.run();
