/** Append streams to a real three-node cluster, while leaders crash and connections break. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { logOf, numbers, same, sendSlowly } from '../../support/numbered.ts';
import { printNote, untilTrue, withRunningCluster } from '../../support/realCluster.ts';
import { StreamClient } from '../../support/streamClient.ts';

const Append = suite('append streams');

Append('survive a leader crash and resume at another node, with every message once and in order', async () => {
  await withRunningCluster({}, async (cluster) => {
    const messages = numbers(6000);
    const first = new StreamClient(cluster.node(1).port, '?session=s&timeout=20000');
    const sending = sendSlowly(first, messages, 1, 3000);
    await untilTrue('a thousand answers', () => first.answered >= 1000);
    await cluster.kill(3);
    const atKill = first.answered;
    // Messages sent from here on must be committed by the next leader.
    await sending;
    await sendSlowly(first, messages, 3001, 5000);
    await untilTrue('answers of the next leader', () => first.answered === 5000 || first.isClosed);
    assert.ok(!first.isClosed, `the stream outlives the leader: ${JSON.stringify(first.lines.at(-1))}`);
    // Break the connection with frames in flight.
    first.send(...messages.slice(5000, 5500)).socket.terminate();
    await first.closed;
    const { answered } = first;
    cluster.start(3);
    printNote(`killed the leader at ${atKill}, broke the connection at ${answered}`);

    const second = new StreamClient(cluster.node(2).port, `?session=s&from=${answered + 1}&timeout=20000`);
    await sendSlowly(second, messages, answered + 1);
    const { code, lines } = await second.finish();
    assert.is(code, 1000, JSON.stringify(lines.at(-1)));
    assert.is(lines.at(-1)?.n, messages.length);
    await cluster.ready();
    same(await logOf(cluster), messages);
    // Every answer gave the correct ids for its messages.
    for (const client of [first, second]) {
      let n = client === first ? 1 : answered + 1;
      for (const line of client.lines) {
        assert.is(line.first_id, n);
        n = line.n + 1;
        assert.is(line.first_id + line.count, n);
      }
    }
    assert.is(await cluster.violations(), 0);
  });
});

Append("resume when their own node crashes, as in the README's example", async () => {
  await withRunningCluster({}, async (cluster) => {
    const messages = numbers(20_000).map((text) => `${text} ${'x'.repeat(500)}`);
    const script = fileURLToPath(new URL('../../../docs/append.mjs', import.meta.url));
    const nodes = [3, 1, 2].map((id) => `ws://127.0.0.1:${cluster.node(id).port}`);
    const child = spawn(process.execPath, [script, 'example', ...nodes], { stdio: ['pipe', 'pipe', 'pipe'] });
    let said = '';
    child.stdout.on('data', (text) => (said += text));
    child.stderr.on('data', (text) => (said += text));
    const ended = once(child, 'close');
    child.stdin.end(messages.join('\n'));
    await untilTrue('some of it', async () => Number((await cluster.node(1).metrics()).messages_received) > 0);
    child.kill('SIGSTOP'); // Keeps it from finishing before the kill.
    await cluster.kill(3);
    child.kill('SIGCONT');
    assert.equal((await ended)[0], 0, said);
    assert.match(said, /20000 of 20000 messages appended/);
    cluster.start(3);
    await cluster.ready();
    same(await logOf(cluster), messages);
    assert.match(said, /closed with code 1006 after message \d+/, 'it was cut off, and went on');
  });
});

Append.run();
