/** Runs a job with `openLog` and starts a node with `serve`, and fetches from both every file that the dashboard's page names. */
import assert from 'node:assert/strict';
import { openLog, readConfig, serve } from 'distributed-log';

async function checkDashboard(port) {
  const url = `http://127.0.0.1:${port}/dashboard`;
  const page = await (await fetch(url)).text();
  const files = page.match(/assets\/[\w.-]+|icon\.svg/g);
  assert.ok(files?.length > 2, page);
  for (const file of files) assert.equal((await fetch(`${url}/${file}`, { method: 'HEAD' })).status, 200, file);
}

export async function run([port, peerPort]) {
  const log = await openLog({ dir: 'data/mail', port: Number(port) });
  const mails = log.queue('mails');
  mails.work(async ({ value }) => `sent to ${value.to}`);
  const result = await (await mails.add({ to: 'ann@example.com' })).result();
  await checkDashboard(port);
  await log.close();

  const variables = { NODE_ID: '1', PORT: `${port}`, PEERS: `1@127.0.0.1:${peerPort}`, DATA_DIR: 'data/served' };
  const node = await serve(readConfig(variables, () => '').ok);
  await checkDashboard(port);
  await node.stop();
  return result;
}
