/** A real nginx on loopback, running the configuration that the docs ship or a plain `proxy_pass`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../tools/harness/ports.ts';
import { aCertificate } from './certificate.ts';
import { call } from './httpCall.ts';
import { until } from './waiting.ts';

export interface Nginx {
  /** The port for plain HTTP. */
  readonly port: number;
  /** The access log so far, with one line such as `101 GET /append?…` for each finished request. */
  requests(): string;
  stop(): Promise<void>;
}

export interface DocumentedNginx extends Nginx {
  readonly tlsPort: number;
  /** The address for clients, including the prefix and ending in a slash. */
  readonly url: string;
}

const documented = readFileSync(new URL('../../docs/nginx.conf', import.meta.url), 'utf8');
export const nginxCertificate = aCertificate('nginx');

/** Runs docs/nginx.conf with only the edits that its first lines ask for, and with free ports on loopback. */
export async function documentedNginx(nodePort: number, prefix: string): Promise<DocumentedNginx> {
  const [port, tlsPort] = [await freePort(), await freePort()];
  const edits = {
    '/log/': prefix,
    '127.0.0.1:8001': `127.0.0.1:${nodePort}`,
    'listen 80': `listen 127.0.0.1:${port}`,
    'listen 443': `listen 127.0.0.1:${tlsPort}`,
    '/etc/dlog/': '',
  };
  let site = documented;
  for (const [from, to] of Object.entries(edits)) {
    if (!site.includes(from)) throw new Error(`docs/nginx.conf no longer contains ${from}`);
    site = site.replaceAll(from, to);
  }
  return { ...(await startNginx(site, port)), tlsPort, url: `https://127.0.0.1:${tlsPort}${prefix}` };
}

/** Runs the shortest configuration that works, which leaves everything at nginx's defaults. */
export async function plainNginx(nodePort: number): Promise<Nginx> {
  const port = await freePort();
  return startNginx(
    `server { listen 127.0.0.1:${port}; location / { proxy_pass http://127.0.0.1:${nodePort}; } }`,
    port,
  );
}

async function startNginx(site: string, port: number): Promise<Nginx> {
  const folder = mkdtempSync(join(tmpdir(), 'nginx-'));
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  const main = `daemon off; master_process off; pid nginx.pid; error_log stderr; user ${userInfo().username};
    events {}
    http { log_format short '$status $request'; access_log access.log short; ${temporary.join(' ')} include site.conf; }`;
  const { cert, key } = nginxCertificate;
  const files = { 'nginx.conf': main, 'site.conf': site, 'node.crt': cert, 'node.key': key };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);

  const child = spawn('nginx', ['-p', folder, '-c', 'nginx.conf'], { stdio: ['ignore', 'ignore', 'inherit'] });
  const ended = once(child, 'close');
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await ended;
    rmSync(folder, { recursive: true });
  };
  try {
    await until('nginx to answer', () => {
      if (child.exitCode !== null) throw new Error(`nginx ended with exit code ${child.exitCode}`);
      return call(port, '/health').catch(() => undefined);
    });
  } catch (error) {
    await stop();
    throw error;
  }
  return { port, stop, requests: () => readFileSync(join(folder, 'access.log'), 'utf8') };
}
