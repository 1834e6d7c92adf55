/** Runs the jobs of all four queues. Start as many of these processes as you like, and kill them at any time. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from 'distributed-log/client';
import { work } from './app.ts';

/** Stands in for an outside API, which allows each tenant two calls a second. */
let calls: { url: string | undefined; at: number }[] = [];
const crm = createServer(async (request, response) => {
  calls = calls.filter(({ at }) => at > Date.now() - 1_000);
  if (calls.filter(({ url }) => url === request.url).length >= 2) return response.writeHead(429).end();
  calls.push({ url: request.url, at: Date.now() });
  console.log(`The CRM has stored ${request.url}/${await text(request)}`);
  return response.end();
}).listen(0, '127.0.0.1');
await once(crm, 'listening');

const log = connect((process.env.DISTRIBUTED_LOG_URLS ?? 'http://127.0.0.1:8001').split(','));
const { port } = crm.address() as AddressInfo;
await work(log, `http://127.0.0.1:${port}`, (to, text) => console.log(`Mail to ${to}: ${text}`));
