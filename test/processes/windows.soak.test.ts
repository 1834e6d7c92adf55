/** `npm start` on Windows, under wine. Acknowledged messages must survive killing all nodes. */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { freePort } from '../support/clusterScript.ts';
import { call } from '../support/httpCall.ts';
import { allowed } from '../support/needs.ts';
import { untilTrue } from '../support/waiting.ts';
import { reasonAgainstWine, Windows } from '../support/windows.ts';

const Suite = suite('Windows');
const OnWindows = allowed(reasonAgainstWine()) ? Suite : Suite.skip;

OnWindows('npm start elects a leader and serves requests, even after a kill, and its nodes stop cleanly', async () => {
  const windows = new Windows();
  try {
    const port = await freePort();
    const options = ['--port', `${port}`];
    const first = windows.npmStart(...options);
    await first.says(/ready in/);
    assert.is((await call(port + 1, '/?message=kept', { method: 'POST' })).status, 200);

    const second = windows.node(['dist\\scripts\\serve.js'], {
      NODE_ID: `${port}`,
      PORT: `${port + 5}`,
      PEERS: `${port}@127.0.0.1:${port + 1005}`,
      DATA_DIR: `data\\${port}`,
    });
    await second.says(/is in use by another process \(pid \d+ on /);
    windows.kill();

    // Without its mark, this folder must be taken over with copies.
    const data = join(windows.folder, 'data', `${port}`);
    for (const name of readdirSync(data)) if (name.startsWith('.lock-mark-')) rmSync(join(data, name));
    const again = windows.npmStart(...options);
    await again.says(/ready in/);
    assert.match((await call(port, '/messages?consistency=linearizable')).body.toString(), '"content":"kept"');

    again.close();
    const log = join(windows.folder, 'logs', `node_${port}.log`);
    await untilTrue('the end of a node', () => readFileSync(log, 'utf8').includes('"event":"node_stopped"'));
    assert.match(readFileSync(log, 'utf8'), '"event":"folder_taken_over"');
  } finally {
    windows.end();
  }
});

Suite.run();
