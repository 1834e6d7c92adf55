/** Runs the curl examples of docs/consumers.md against a node. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { needs } from '../support/needs.ts';
import { atNodes, callAt } from '../support/nodeCalls.ts';

const page = readFileSync(new URL('../../docs/consumers.md', import.meta.url), 'utf8');
const examples = [...page.matchAll(/^\$ (curl .*)\n(\{.*)?/gm)].map(([, command = '', shown = '']) => ({
  command,
  shown,
}));
/** Leaves out proxy settings, so that every request stays on loopback. */
const env = { PATH: process.env.PATH };

const receiptPattern = /(?<="receipt":")[^"]+/g;
const blurred = (text: string): string =>
  text
    .trim()
    .replace(receiptPattern, '')
    .replace(/(?<="time":")\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/g, 'TIME')
    .replace(/\d{16}_|(?<="lease":)\d+/g, '');

const Page = suite('docs/consumers.md');

(needs('curl') ? Page : Page.skip)(
  'shows what its curl commands print',
  atNodes(async ([node]) => {
    assert.ok(examples.length >= 5);
    // Like a reader, the test sends back the receipts that it really got.
    const receipts = new Map<string, string | undefined>();
    for (const { command, shown } of examples) {
      const local = command
        .replace(/:800\d/, `:${node.port}`)
        .replace(receiptPattern, (one) => receipts.get(one) ?? one);
      const { stdout } = await promisify(execFile)('sh', ['-c', local], { env });
      assert.is(blurred(stdout), blurred(shown), command);
      for (const [i, one] of (shown.match(receiptPattern) ?? []).entries())
        receipts.set(one, stdout.match(receiptPattern)?.[i]);
    }
    assert.equal((await callAt(node, '/v1/stream/postage/17')).json, [{ due: 4 }]);
  }),
);

Page.run();
