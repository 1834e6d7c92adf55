/** The web server. It only adds jobs, so it keeps answering while no worker runs. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect, LogError } from 'distributed-log/client';
import { queuesOf, signUp } from './app.ts';

const log = connect((process.env.DISTRIBUTED_LOG_URLS ?? 'http://127.0.0.1:8001').split(','));
const { contacts, thumbnails } = queuesOf(log);

async function answer({ pathname, searchParams }: URL): Promise<[status: number, text: string]> {
  const { email, tenant, name, image } = Object.fromEntries(searchParams);
  if (pathname === '/users' && email && /^[\w.+-]+@[\w.-]+$/.test(email)) {
    await signUp(log, email);
    return [201, `Signed up ${email}.`];
  }
  if (pathname === '/contacts' && name && tenant && /^\w+$/.test(tenant)) {
    const job = await contacts.add({ name }, { tenant });
    return [202, `Queued as ${job.id}.`];
  }
  if (pathname === '/thumbnails' && image) {
    const job = await thumbnails.add({ image }, { id: image }); // Requests for the same image share one job.
    return [200, await job.result({ timeoutMs: 30_000 })];
  }
  return [400, 'Use /users?email=…, /contacts?tenant=…&name=… or /thumbnails?image=…'];
}

const server = createServer(async ({ method, url }, response) => {
  if (method !== 'POST') return response.writeHead(405, { Allow: 'POST' }).end('Use POST.\n');
  try {
    const [status, text] = await answer(new URL(`http://localhost${url}`));
    return response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8' }).end(`${text}\n`);
  } catch (error) {
    const isTaken = error instanceof LogError && error.code === 'OFFSET_CONFLICT';
    return response.writeHead(isTaken ? 409 : 500).end(isTaken ? 'This user exists.\n' : `${error}\n`);
  }
});
server.listen(Number(process.env.PORT ?? 0), '127.0.0.1', () => {
  const { port } = server.address() as AddressInfo;
  for (const path of ['users?email=ada@example.com', 'contacts?tenant=acme&name=[1-9]', 'thumbnails?image=cat.png'])
    console.log(`  curl -X POST 'http://127.0.0.1:${port}/${path}'`);
});
