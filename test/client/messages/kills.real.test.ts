/** The client and docs/append.mjs against real nodes, which are killed while they write and read. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Message } from '../../../client/node.ts';
import { messagesIn } from '../../history/messages.ts';
import { logAt } from '../../support/nodeCalls.ts';
import type { RealCluster } from '../../support/realCluster.ts';
import { heavy } from '../../support/seeds.ts';
import { SharedCluster } from '../../support/sharedCluster.ts';
import { pause, untilTrue } from '../../support/waiting.ts';

const Cluster = suite('clients of real nodes');
const shared = new SharedCluster(Cluster, {});

const urlsOf = ({ nodes }: RealCluster): string[] => nodes.map(({ port }) => `http://127.0.0.1:${port}`);
const textsOf = (messages: readonly Message<string>[]): string[] => messages.map(({ text }) => text);

Cluster('the library writes and reads each message exactly once while the leader is killed', () =>
  shared.use(async (cluster) => {
    const urls = urlsOf(cluster);
    const log = connect(urls, { timeoutMs: 60_000 });
    const followed: Message<string>[] = [];
    const following = (async () => {
      for await (const message of connect(urls).follow()) {
        followed.push(message);
        if (message.text === 'end') return;
      }
    })();
    const told = new Map<string, number>();
    let isOver = false;
    const callers = Array.from({ length: 16 }, async (_, caller) => {
      for (let n = 0; !isOver; n++) told.set(`${caller}:${n}`, (await log.append(`${caller}:${n}`)).id);
    });
    async function* values(): AsyncGenerator<string> {
      for (let n = 0; !isOver; n++) {
        yield `stream ${n}`;
        if (n % 10 === 0) await pause(2);
      }
    }
    const streamed = log.session().appendFrom(values(), { session: 'stream', timeoutMs: 60_000 });
    await untilTrue('writes', () => told.size > 200);
    const leader = await cluster.leader();
    await leader.kill();
    const before = told.size;
    await untilTrue('writes without it', () => told.size > before + 200);
    leader.start();
    await cluster.ready();
    isOver = true;
    await Promise.all(callers);
    const { count } = await streamed;
    await log.append('end');
    await following;

    assert.equal(
      followed.map(({ id }) => id),
      followed.map((_, i) => i + 1),
    );
    assert.is(followed.length, told.size + count + 1, 'nothing is there twice');
    for (const [text, id] of told) assert.is(followed[id - 1]?.text, text);
    // Frames sent after a failed write may end up before it, so the order is not compared.
    const ofStream = textsOf(followed).filter((text) => text.startsWith('stream'));
    const expected = Array.from({ length: count }, (_, n) => `stream ${n}`);
    assert.equal(ofStream.sort(), expected.sort());

    // A client with the writer's bookmark sees the write at every node immediately.
    for (const url of urls) {
      const here = connect(url, { bookmark: log.bookmark });
      for await (const { text } of here.read({ last: 1 })) assert.is(text, 'end');
    }
    await log.close();
  }),
);

heavy(Cluster)('docs/append.mjs resumes when its own node is killed', () =>
  shared.use(async (cluster) => {
    const log = connect(urlsOf(cluster));
    const { id: after } = await log.append('before the script');
    const lines = Array.from({ length: 20_000 }, (_, i) => `message ${i} ${'x'.repeat(500)}`);
    const script = join(import.meta.dirname, '../../../docs/append.mjs');
    const nodes = [3, 1, 2].map((id) => `ws://127.0.0.1:${cluster.node(id).port}`);
    const child = spawn(process.execPath, [script, 'example', ...nodes]);
    let said = '';
    for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (said += text));
    const ended = once(child, 'close');
    child.stdin.end(lines.join('\n'));
    for await (const _ of log.follow({ after, limit: 1 })) child.kill('SIGSTOP'); // Keeps it from finishing before the kill.
    await cluster.kill(3);
    child.kill('SIGCONT');
    assert.equal((await ended)[0], 0, said);
    assert.match(said, /20000 of 20000 messages appended/);
    assert.match(said, /closed with code 1006 after message \d+/, 'it was cut off, and went on');
    cluster.start(3);
    await cluster.ready();
    const texts = messagesIn(await logAt(cluster.nodes))
      .slice(after)
      .map(({ text }) => text);
    // A diff of this many lines would take minutes.
    assert.equal([texts.length, lines.findIndex((line, i) => line !== texts[i])], [lines.length, -1]);
  }),
);

Cluster.run();
