/** The stores behind a proxy. These tests change the environment, so they need a process of their own. All servers are on loopback. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { closeAll, failureOf, got, localStore, promised, type Respond, standIn } from '../../support/standIn.ts';

const Proxied = suite('a store behind a proxy');
const variables = /^(?:(?:https?|no)_proxy|NODE_USE_ENV_PROXY|NODE_OPTIONS)$/i;
Proxied.before.each(() => {
  for (const name of Object.keys(process.env)) if (variables.test(name)) delete process.env[name];
});
Proxied.after.each(closeAll);

const accepting: Respond = (_, response) => response.writeHead(204).end();
const keys = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
const s3At = (url: string) => promised(localStore('s3://logs', { AWS_ENDPOINT_URL: url, ...keys }));

for (const [settings, usesProxy] of [
  [{}, false],
  [{ NODE_USE_ENV_PROXY: '1' }, true],
  [{ NODE_OPTIONS: '--use-env-proxy' }, true],
  [{ NODE_USE_ENV_PROXY: '1', NO_PROXY: '127.0.0.1' }, false],
] as const)
  Proxied(`${usesProxy ? 'uses' : 'ignores'} HTTP_PROXY with ${JSON.stringify(settings)}`, async () => {
    const [proxy, bucket] = await Promise.all([standIn(accepting), standIn(accepting)]);
    Object.assign(process.env, { HTTP_PROXY: proxy.url, ...settings });
    got(await s3At(bucket.url).remove('a'));
    const [asked, other] = usesProxy ? [proxy, bucket] : [bucket, proxy];
    assert.equal([asked.received.map(({ url }) => url.href), other.received], [[`${bucket.url}/logs/a`], []]);
  });

Proxied('asks HTTPS_PROXY for a tunnel, and names it if that fails', async () => {
  const [proxy, bucket] = await Promise.all([standIn(accepting), standIn(accepting)]);
  const tunnels: unknown[] = [];
  proxy.server.on('connect', ({ url }: IncomingMessage, socket: Duplex) => {
    tunnels.push(url);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  Object.assign(process.env, { HTTPS_PROXY: proxy.url, NODE_USE_ENV_PROXY: '1' });
  assert.match(failureOf(await s3At(`https://${bucket.host}`).remove('a')), 'or its proxy');
  assert.equal(tunnels, [bucket.host]);
});

Proxied("gets the machine's own credentials directly", async () => {
  const [proxy, bucket] = await Promise.all([standIn(accepting), standIn(accepting)]);
  const google = { access_token: 'secret', expires_in: 3600 };
  const aws = { AccessKeyId: 'id', SecretAccessKey: 'secret', Token: 'secret', Expiration: '2100-01-01T00:00:00Z' };
  const agent = await standIn((_, response) => response.end(JSON.stringify({ ...google, ...aws })));
  Object.assign(process.env, { HTTP_PROXY: proxy.url, NODE_USE_ENV_PROXY: '1' });
  const stores = [
    localStore('gs://logs', { STORAGE_EMULATOR_HOST: bucket.url, GCE_METADATA_HOST: agent.host }),
    localStore('s3://logs', { AWS_ENDPOINT_URL: bucket.url, AWS_CONTAINER_CREDENTIALS_FULL_URI: agent.url }),
  ];
  for (const store of stores) got(await promised(store).remove('a'));
  assert.is(agent.received.length, 2);
  assert.equal(
    proxy.received.map(({ url }) => url.host),
    [bucket.host, bucket.host],
  );
});

Proxied.run();
