/** The commands shown to users must get through Google's front ends, which a server on loopback simulates. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { outputLines } from '../../scripts/cloud/outputs.ts';
import { needs } from '../support/needs.ts';
import { project } from './cloudWorld.ts';

/** A POST must state its length, even without a body. Otherwise it gets an HTML 411 and never reaches a node. */
const front = createServer(({ method, headers }, res) => {
  const isTold = headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined;
  if (method === 'POST' && !isTold)
    res.writeHead(411, { 'content-type': 'text/html' }).end('<p>POST requests require a');
  else res.end('{}');
});

async function statusOf(line: string): Promise<string> {
  const child = spawn('sh', ['-c', `${line} --silent --output /dev/null --write-out '%{http_code}'`]);
  let said = '';
  child.stdout.on('data', (piece: Buffer) => (said += String(piece)));
  await once(child, 'close');
  return said;
}

const Front = suite("Google's front ends");

(needs('curl') ? Front : Front.skip)(
  'accept the first write that deploy prints, and the one in gcp/README.md',
  async () => {
    front.listen(0, '127.0.0.1');
    await once(front, 'listening');
    try {
      const address = `127.0.0.1:${(front.address() as AddressInfo).port}`;
      const printed = outputLines({ project, address, domain: null, token: true, machines: [] }).at(-1) ?? '';
      assert.is(await statusOf(printed), '200', printed);
      const page = readFileSync(join(import.meta.dirname, '../../gcp/README.md'), 'utf8');
      const [, path = '', more = ''] = /`POST (\/\?message=)` needs `([^`]+)`/.exec(page) ?? [];
      const bare = `curl --request POST 'http://${address}${path}hello'`;
      assert.is(await statusOf(bare), '411');
      assert.is(await statusOf(`${bare} ${more}`), '200');
    } finally {
      front.close();
    }
  },
);
Front.run();
