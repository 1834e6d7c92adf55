/**
 * The health check of the container image, which has no curl: requests `/health/live` from the node that the environment
 * describes. It runs every ten seconds, so it imports only a few built-in modules.
 */
import { get } from 'node:http';
import type { RequestOptions } from 'node:https';

/** Shorter than the image's timeout of five seconds, so that the check can still report a reason. */
const withinMs = 4_000;

/** Uses the same variables as the node (config.ts). A wildcard address is replaced by loopback. */
export function ownUrl(env: Readonly<Record<string, string | undefined>>): string {
  const text = (name: string): string | undefined => env[name]?.trim() || undefined;
  const port = text('PORT') ?? text('NODE_ID') ?? '';
  const host = (text('HOST') ?? '127.0.0.1').replace(/^\[(.*)\]$/, '$1');
  const asked = host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host;
  const scheme = text('TLS_CERT') ? 'https' : 'http';
  return `${scheme}://${asked.includes(':') ? `[${asked}]` : asked}:${port}`;
}

export const liveUrl = (env: Readonly<Record<string, string | undefined>>): string => `${ownUrl(env)}/health/live`;

/** Resolves to undefined if the node is live, or to the reason why it is not. */
export async function checkLiveness(url: string): Promise<string | undefined> {
  const isSecure = url.startsWith('https:');
  const getBy = isSecure ? (await import('node:https')).get : get;
  // The certificate is not issued for this address, and the request contains nothing secret.
  const options: RequestOptions = { agent: false, signal: AbortSignal.timeout(withinMs), rejectUnauthorized: false };
  return new Promise((resolve) => {
    const asked = getBy(url, options, (response) => {
      response.resume();
      resolve(response.statusCode === 200 ? undefined : `${url} answers ${response.statusCode}`);
    });
    asked.on('error', (error) => resolve(`${url}: ${error.message}`));
  });
}
