/** `status` and /health while a kept stream holds up retention. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeToken, tokensIn } from '../../../http/auth/tokenFile.ts';
import { advanceUntil, largeSegments, withLocalNode } from '../localNode.ts';
import { run } from '../running.ts';

const Blocked = suite('a kept stream that holds up retention');
const owner = 'the-token-of-the-owner-of-this-log';
const other = makeToken('chat', ['read:chat/', 'write']);

Blocked('is named by status, but only for a token that may read it', () =>
  withLocalNode(
    async (node) => {
      const headers = { Authorization: `Bearer ${owner}` };
      const appends = [{ stream: 'secret/ledger', keep: true, values: ['x'.repeat(3_000_000)] }];
      await node.call('POST', '/v1/append', { appends }, headers);
      await node.call('PATCH', '/cluster', { keep: { bytes: 0, seconds: 10 } }, headers);
      const health = async (): Promise<string> => (await fetch(`${node.url}/health`)).text();
      await advanceUntil(node.cluster, 'retention to wait', async () => (await health()).includes('TRIM_BLOCKED'));
      assert.not.match(await health(), 'ledger');
      const status = async (API_TOKEN: string): Promise<string> => {
        const { out, err } = await run([node.url], ['status'], { env: { API_TOKEN } });
        return out + err;
      };
      assert.match(
        await status(owner),
        /TRIM_BLOCKED: .* has the id (\d+)\.\nStream \1 is secret\/ledger, with 3000002 bytes/,
      );
      const hidden = await status(other.token);
      assert.match(hidden, /TRIM_BLOCKED: .*\nCannot look up the name of stream \d+/);
      assert.not.match(hidden, 'ledger');
      await node.call('DELETE', '/v1/stream/secret/ledger', undefined, headers);
      assert.not.match(await health(), 'TRIM_BLOCKED');
    },
    { ...largeSegments, http: { apiToken: owner, tokens: tokensIn(other.line), tokenFor: 'all' } },
  ),
);

Blocked.run();
