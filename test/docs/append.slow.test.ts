/** Runs the streaming example against mock nodes that answer slowly or refuse it. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocketServer } from 'ws';

const Example = suite('docs/append.mjs');

const script = join(import.meta.dirname, '../../docs/append.mjs');

Example('closes only after the last answer, because ws gives up 30 s after a close frame', async () => {
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1' });
  await once(server, 'listening');
  const story: string[] = [];
  server.on('connection', (socket) => {
    let n = 0;
    const answer = (): void => {
      story.push(`answers ${n}`);
      socket.send(`{"n":${n},"first_id":1,"count":${n},"lamport_timestamp":1}\n`);
    };
    socket.on('message', () => {
      if (++n === 3) setTimeout(answer, 200);
    });
    socket.on('close', (code) => {
      if (story.length === 0) child.kill(); // Otherwise it would reconnect forever.
      story.push(`closed ${code}`);
    });
  });
  const { port } = server.address() as AddressInfo;
  const child = spawn(process.execPath, [script, 's', `ws://127.0.0.1:${port}`], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const ended = once(child, 'close');
  child.stdin.end('a\nb\nc\n');
  let said = '';
  for await (const text of child.stdout) said += String(text);
  const [code] = (await ended) as [number];
  server.close();
  assert.equal([code, said], [0, '3 of 3 messages appended\n']);
  assert.equal(story, ['answers 3', 'closed 1005']);
});

Example('exits with 1 after a redirect, a refusal, or an answer that acknowledges nothing', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const sockets = new WebSocketServer({ noServer: true });
  server.on('upgrade', (request, socket, head) => {
    const answer = new URL(request.url ?? '', 'ws://node').searchParams.get('session') ?? '';
    if (/^\d/.test(answer)) socket.end(`HTTP/1.1 ${answer}\r\nContent-Length: 0\r\n\r\n`);
    else sockets.handleUpgrade(request, socket, head, (opened) => opened.once('message', () => opened.send(answer)));
  });
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const check = async (answer: string): Promise<void> => {
    const child = spawn(process.execPath, [script, answer, url], {
      stdio: ['pipe', 'ignore', 'ignore'],
      timeout: 30_000,
    });
    child.stdin.end('a\nb\n');
    assert.is((await once(child, 'close'))[0], 1, answer);
  };
  await Promise.all(['301 Moved Permanently', '401 Unauthorized', '{"n":2}'].map(check)).finally(() => server.close());
});

Example.run();
