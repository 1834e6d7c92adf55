/** The commands on the /docs page send the described requests. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { IncomingMessage, RequestListener } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { languages } from '../../../api/call.ts';
import { callsOf } from '../../../api/calls.ts';
import { mediaTypes } from '../../../api/content.ts';
import { curlOf, streamCommandOf } from '../../../http/docs/openapi/commands.ts';
import { pageOf } from '../../../http/docs/page.ts';
import { inWorld } from '../../support/httpWorld.ts';
import { withServer } from '../../support/loopbackServer.ts';
import { needs } from '../../support/needs.ts';
import { heavy } from '../../support/seeds.ts';
import { commandsOn } from './pageText.ts';

const root = join(import.meta.dirname, '../../../');
const base = 'http://127.0.0.1:8001';

const Commands = suite('docs commands');

/** Runs a command and returns its standard output. */
async function shell(command: string): Promise<string> {
  const child = spawn('sh', ['-c', command], { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] });
  let [said, complaint] = ['', ''];
  child.stdout.on('data', (chunk) => (said += String(chunk)));
  child.stderr.on('data', (chunk) => (complaint += String(chunk)));
  const [code] = await once(child, 'close');
  assert.is(code, 0, `${command}: ${complaint}`);
  return said;
}

Commands('appear on the page, one per example, in order', () => {
  const expected = callsOf(true).flatMap((operation) => [
    ...(operation.webSocket ? [streamCommandOf(operation.webSocket, base)] : []),
    ...operation.examples.map((example) => curlOf(operation, example, base)),
  ]);
  for (const language of languages) assert.equal(commandsOn(pageOf(language, { chaos: true, base })), expected);
});

const withCurl = needs('curl') ? Commands : Commands.skip;

heavy(withCurl)('that use curl send the described requests', async () => {
  const requests: { readonly req: IncomingMessage; readonly body: string }[] = [];
  const record: RequestListener = async (req, res) => {
    requests.push({ req, body: await text(req) });
    res.end();
  };
  await withServer(record, async (url) => {
    const page = pageOf('en', { chaos: true, base: url });
    for (const command of commandsOn(page).filter((one) => one.startsWith('curl '))) await shell(command);
  });
  const described = callsOf(true).flatMap(({ method, examples }) =>
    examples.map(({ path, body, headers = {} }) => ({ method, path, body, headers })),
  );
  assert.is(requests.length, described.length);
  for (const [place, { method, path, body, headers }] of described.entries()) {
    const { req, body: sent } = requests[place] as (typeof requests)[number];
    // curl must send Content-Length even without a body, because some load balancers refuse a POST that lacks it.
    const type = body?.type ?? (method === 'POST' ? mediaTypes.form : undefined);
    assert.equal([req.method, req.url, req.headers['content-type'], sent], [method, path, type, body?.text ?? '']);
    if (method === 'POST') assert.is(req.headers['content-length'], `${Buffer.byteLength(sent)}`);
    for (const [name, value] of Object.entries(headers)) assert.is(req.headers[name.toLowerCase()], value, path);
  }
});

Commands(
  'for streams append their messages to the log',
  inWorld(async ({ url, node }) => {
    const operation = callsOf(false).find(({ webSocket }) => webSocket);
    assert.ok(operation?.webSocket);
    const page = pageOf('en', { chaos: false, base: url });
    const command = commandsOn(page).find((one) => one.includes('append.mjs')) ?? '';
    await shell(command);
    assert.equal(
      node.appends.map(({ contents, key }) => [String(contents), key?.key]),
      operation.webSocket.example.frames.map((frame, i) => [frame, `${operation.webSocket?.example.session}:${i + 1}`]),
    );
  }),
);
Commands.run();
