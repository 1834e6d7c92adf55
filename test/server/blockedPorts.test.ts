/** A node on a port that `fetch` refuses works for curl alone, so the user is warned at the start. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { warningsOf } from '../../command/localCluster/folder.ts';
import { defaultOptions, planOf } from '../../command/localCluster/plan.ts';
import { blockedPortWarning } from '../../server/portAdvice.ts';

const Blocked = suite('blocked ports');

/** The dispatcher fails every request that gets past the port check, so no connection is made. */
async function isRefusedByFetch(port: number): Promise<boolean> {
  const dispatcher = {
    dispatch: () => {
      throw new Error('not blocked');
    },
  };
  const error = await fetch(`http://127.0.0.1:${port}`, { dispatcher } as never).catch((error) => error);
  return error.cause.message === 'bad port';
}

Blocked('are the same for the warning as for fetch', async () => {
  for (const port of [1, 25, 80, 443, 2049, 5060, 6000, 6664, 6665, 6669, 6670, 8001, 8080, 10_080]) {
    assert.is(blockedPortWarning(port) !== undefined, await isRefusedByFetch(port), `${port}`);
  }
});

Blocked('are reported by npm start', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'ports-'));
  const options = { ...defaultOptions, dataDir, memory: true, firstPort: 5999 };
  const warnings = warningsOf(planOf(options, join(dataDir, 'logs')), options);
  rmSync(dataDir, { recursive: true });
  assert.is(warnings.length, 1);
  assert.match(warnings[0] ?? '', 'refuse port 6000');
});

Blocked.run();
