/**
 * Appends the lines of standard input, exactly once and in order, even if nodes fail along the way:
 *
 *   node docs/append.mjs <session> <ws://node> …
 *
 * The token is read from API_TOKEN. The exit code is 0 only if a node has acknowledged every line.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { WebSocket } from 'ws';

const [session = '', ...nodes] = process.argv.slice(2);
if (nodes.length === 0) fail('node docs/append.mjs <session> <ws://node> …');
const token = process.env.API_TOKEN?.trim();
const messages = splitLines(readFileSync(0));
/** Frame n is messages[n - 1]. */
let answered = 0;
/** Set after an answer that a retry would not change. */
let isRefused = false;

/** Accepts UTF-8 with LF, CRLF or CR line ends. Empty lines at the end are dropped. */
function splitLines(file) {
  let text;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(file);
  } catch {
    fail('this is not UTF-8: save the input as UTF-8');
  }
  if (text.includes('\0')) fail('it contains NUL bytes, as UTF-16 does: save the input as UTF-8');
  const lines = text.split(/\r\n|\r|\n/);
  while (lines.at(-1) === '') lines.pop();
  return lines;
}
function fail(why) {
  process.stderr.write(`${why}\n`);
  process.exit(1);
}

function parsed(line) {
  try {
    return JSON.parse(line) ?? {};
  } catch {
    return {};
  }
}

/** Resumes where the previous stream ended, and resolves with the WebSocket close code. */
function stream(node) {
  const url = `${node}/append?session=${encodeURIComponent(session)}&from=${answered + 1}`;
  const socket = new WebSocket(url, { headers: token ? { authorization: `Bearer ${token}` } : {} });
  const giveUp = (why) => {
    process.stderr.write(`${node}: ${why}\n`);
    isRefused = true;
    socket.terminate();
  };
  let sent = answered;
  const send = () => {
    if (socket.readyState !== WebSocket.OPEN) return;
    // Backpressure: if the node is not reading, stop once 1 MB is buffered and try again shortly.
    while (sent < messages.length && socket.bufferedAmount < 1_000_000) socket.send(messages[sent++]);
    if (sent < messages.length) setTimeout(send, 1);
  };
  socket.on('open', send);
  socket.on('message', (lines) => {
    for (const line of String(lines).trimEnd().split('\n')) {
      const { error, n, count, first_id: firstId } = parsed(line);
      // Each frame is one message, so an acknowledgement must account for exactly the frames since the last one.
      const isAcknowledgement = Number.isInteger(firstId) && count > 0 && n === answered + count && n <= sent;
      if (error !== undefined) process.stderr.write(`${node}: ${line}\n`);
      else if (isAcknowledgement) answered = n;
      else return giveUp(`this is not an answer from a node: ${line.slice(0, 200)}`);
    }
    // Don't close earlier: ws drops the socket 30 s after its close frame, and a busy node may need longer to answer.
    if (answered === messages.length) socket.close();
  });
  socket.on('unexpected-response', (_, { statusCode, statusMessage, headers: { location } }) => {
    const why = `answered ${statusCode} ${statusMessage}${location ? `, and redirects to ${location}` : ''}`;
    if (statusCode < 500 && statusCode !== 408 && statusCode !== 429) return giveUp(why);
    process.stderr.write(`${node}: ${why}\n`);
    socket.terminate();
  });
  socket.on('error', (error) => isRefused || process.stderr.write(`${node}: ${error.message}\n`));
  return new Promise((resolve) => socket.on('close', resolve));
}

for (let turn = 0; answered < messages.length; turn++) {
  const before = answered;
  const node = nodes[turn % nodes.length];
  const code = await stream(node);
  if (isRefused) break;
  if (answered < messages.length) process.stderr.write(`${node}: closed with code ${code} after message ${answered}\n`);
  if (code === 1008 || code === 1009) break; // The client is at fault, so a retry would fail too.
  if (answered === before) await pause(500);
}
process.stdout.write(`${answered} of ${messages.length} messages appended\n`);
process.exitCode = answered === messages.length ? 0 : 1;
