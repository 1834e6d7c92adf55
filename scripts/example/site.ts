/** Serves an example that is a web page: its index.html, its bundled page.ts, and the addresses of the nodes. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { build } from 'esbuild';

export interface Site {
  readonly origin: string;
  /** The nodes' addresses. They are set later, because the nodes need the site's origin when they start. */
  urls: readonly string[];
}

/** Listens on a free port until the process exits. */
export async function serveSite(name: string): Promise<Site> {
  const sourceOf = (file: string): string => join(import.meta.dirname, `../../examples/${name}/${file}`);
  const html = readFileSync(sourceOf('index.html'), 'utf8');
  const { outputFiles } = await build({
    entryPoints: [sourceOf('page.ts')],
    bundle: true,
    format: 'esm',
    write: false,
  });

  /** On one machine, the node that a client asks first usually responds first. So rotating the list spreads the visitors. */
  const nextUrls = (): string => {
    site.urls = [...site.urls.slice(1), ...site.urls.slice(0, 1)];
    return JSON.stringify(site.urls);
  };
  const server = createServer(({ url = '' }, response) => {
    const send = (status: number, type: string, body = ''): void => {
      response.writeHead(status, { 'Content-Type': `${type}; charset=utf-8`, 'Cache-Control': 'no-store' }).end(body);
    };
    const [path] = url.split('?');
    if (path === '/') send(200, 'text/html', html);
    else if (path === '/page.js') send(200, 'text/javascript', outputFiles[0]?.text);
    else if (path === '/nodes.json') send(200, 'application/json', nextUrls());
    else send(404, 'text/plain', 'Not found');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const site: Site = { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, urls: [] };
  return site;
}
