/** The commands on a cluster with an archive: what they say, what they change, and how they fail while the bucket is down. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { untilTrue } from '../../support/waiting.ts';
import { run } from '../running.ts';
import { ArchivedNode } from './archivedNode.ts';

const Commands = suite('commands with an archive');

let world: ArchivedNode;
async function says(words: string, code: number, pattern: RegExp): Promise<string> {
  const { code: ended, out, err } = await run([world.url], words.split(' '));
  assert.is(ended, code, `${words}: ${out}${err}`);
  assert.match(err + out, pattern);
  return out;
}

Commands.before(async () => {
  world = await ArchivedNode.start();
  for (let i = 0; i < 6; i++) await world.node.append(['x'.repeat(500_000)]);
  await world.node.append(['seven', 'eight']);
});
Commands.after(() => world.stop());

Commands('trim and retention say that the data stays in the bucket, and status shows both starts', async () => {
  await says(
    'trim 7 --yes',
    0,
    /1 to 6 will be removed from the disks.*stays in the archive's bucket.*\n.*from message 7, and the archive from message 1\./,
  );
  await says(
    'retention --days 7 --yes',
    0,
    /removed from the disks.*older than 7 days\. The data stays in the archive's bucket/,
  );
  await says('status', 0, /first id 7 on disk, .*\narchive \S+: first id 1, no age limit, (up to date|\d+ s behind)\n/);
});

Commands('archive retention asks first, and sets or lifts the limit', async () => {
  await says('archive retention', 2, /--days or --all/);
  await says('archive retention --days 30', 2, /permanently deleted from the archive 30 days after.*\n.*add --yes/);
  assert.is((await world.cluster()).archive?.seconds, 0);
  await says('archive retention --days 30 --yes', 0, /age limit 30 days/);
  assert.is((await world.cluster()).archive?.seconds, 30 * 86_400);
  await says('archive retention --days 30 --json', 0, /^\{"archive":\{"seconds":2592000\}\}\n$/);
  await says('archive retention --all --yes', 0, /no longer be deleted.*\n.*no age limit/);
  assert.is((await world.cluster()).archive?.seconds, 0);
});

Commands('while the bucket is down, read and backup fail without skipping, and status says why', async () => {
  const file = join(world.folder, 'backup.ndjson');
  world.setBucket('down');
  await world.node.append(['nine']);
  const [printed] = await Promise.all([
    says('read --timeout 2', 1, /Archive unavailable: the bucket is down/),
    says(`backup ${file} --timeout 2`, 1, /Archive unavailable: the bucket is down/),
    says('read --last 3', 0, /^seven\neight\nnine\n$/),
  ]);
  assert.is(printed, '');
  await untilTrue('an upload to fail', async () =>
    /is down/.test(await (await fetch(`${world.url}/cluster/archive`)).text()),
  );
  await says('status', 0, /\d+ s behind\nuploads are failing: the bucket is down/);
  world.setBucket('up');
  await says(`backup ${file}`, 0, /^9 messages/);
  assert.match(readFileSync(file, 'utf8').slice(0, 10), '{"id":1,');
});

Commands('archive off needs nodes without ARCHIVE_URL, and says which messages can no longer be read', async () => {
  await says('archive off --yes', 1, /ARCHIVE_URL is still set on node 1/);
  await world.node.restart();
  await says('status', 0, /ARCHIVE_URL_MISSING[\s\S]*lag unknown/);
  await says('archive off', 2, /Messages 1 to 6 are only there[\s\S]*add --yes/);
  assert.ok((await world.cluster()).archive);
  await says('archive off --yes', 0, /The archive is off/);
  assert.not((await world.cluster()).archive);
  assert.is((await fetch(`${world.url}/messages/6`)).status, 410);
  await says('archive off', 0, /^The archive is off/);
  await says('archive retention --all --yes', 1, /has no archive/);
});

Commands.run();
