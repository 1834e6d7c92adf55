/** Clients use HTTPS and individual tokens, while a proxy records all traffic. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeToken } from '../../http/auth/tokenFile.ts';
import { type Ran, Running, runProcess as run } from '../command/running.ts';
import { aCertificate } from '../support/certificate.ts';
import { call, NodeProcess, RealCluster, type RealNode, until, withCluster } from '../support/realCluster.ts';

const healthScript = join(import.meta.dirname, '../../scripts/health.ts');

/** A TCP proxy that records everything it forwards. */
async function recorderBefore(
  port: number,
): Promise<{ readonly server: Server; readonly port: number; heard(): string }> {
  const heard: Buffer[] = [];
  const server = createServer((client) => {
    const node = connect(port, '127.0.0.1');
    for (const [from, to] of [
      [client, node],
      [node, client],
    ] as const) {
      from.on('data', (bytes: Buffer) => heard.push(bytes));
      from.on('error', () => to.destroy());
      from.pipe(to);
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { server, port: (server.address() as AddressInfo).port, heard: () => Buffer.concat(heard).toString('latin1') };
}

const Door = suite('a node behind a recording proxy');

const message = 'a-message-that-nobody-else-reads';
const { token, line } = makeToken('anna', ['read', 'write']);
const watcher = makeToken('prometheus', ['metrics']);
const certificate = aCertificate();

Door("exposes neither messages nor tokens over HTTPS, and enforces each token's rights", async () => {
  const cluster = await RealCluster.plan({ nodes: 1 });
  const node = cluster.node(1);
  const pathOf = (name: string): string => join(cluster.folder, name);
  const save = (name: string, text: string): void => writeFileSync(pathOf(name), text);
  save('cert.pem', certificate.cert);
  save('key.pem', certificate.key);
  save('tokens', `${line}\r\n${watcher.line}\r\n`);
  Object.assign(node.env, { TLS_CERT: pathOf('cert.pem'), TLS_KEY: pathOf('key.pem'), TOKENS_FILE: pathOf('tokens') });
  const recorder = await recorderBefore(node.port);
  const urls = [`https://localhost:${recorder.port}`];
  const envOf = (by: string): NodeJS.ProcessEnv => ({ API_TOKEN: by, NODE_EXTRA_CA_CERTS: pathOf('cert.pem') });
  const command = (words: readonly string[], input = '', by = token): Promise<Ran> =>
    run(urls, words, { input, env: envOf(by) });
  try {
    node.start();
    await node.logged('node_listening');
    await until('it to lead', async () => {
      const { status } = await call(node.port, '/health', { ca: certificate.cert });
      return status === 200 || undefined;
    });
    assert.is(spawnSync(process.execPath, [healthScript], { env: node.env }).status, 0, 'its own health check');

    const appended = await command(['append'], `${message}\n`);
    assert.equal([appended.code, appended.out], [0, '1 message: 1\n']);
    assert.is((await command(['read'])).out, `${message}\n`);
    const refused = await command(['read'], '', watcher.token);
    assert.is(refused.code, 1);
    assert.match(refused.err, 'Right missing: this needs read; prometheus only has metrics');
    assert.ok(recorder.heard().length > 5_000);
    for (const secret of [message, token, 'Authorization']) assert.not.match(recorder.heard(), secret);

    // As in the image: the command takes the node's own environment, and needs no certificate authority.
    const inImage = { ...node.env, API_TOKEN: token, DISTRIBUTED_LOG_OWN_NODE: '1', DISTRIBUTED_LOG_URLS: '' };
    assert.equal(await run(urls, ['read'], { env: inImage }), { code: 0, out: `${message}\n`, err: '' });
    assert.match((await run(urls, ['status', '--urls', urls.join()], { env: inImage })).out, 'unknown authority');

    const tail = new Running(urls, ['read', '--follow'], envOf(token));
    await tail.says(new RegExp(message));
    save('tokens', `${watcher.line}\n${token}\n`);
    await node.logged('settings_refused');
    assert.is((await call(node.port, '/health', { ca: certificate.cert })).status, 200);
    assert.match((await command(['status'])).err, /^TOKENS_NOT_RELOADED: \[node 1\] .* may refuse some/m);
    assert.match((await tail.ended).err, 'Token required');
    const text = readFileSync(node.logFile, 'utf8');
    for (const secret of [message, token, watcher.token]) assert.not.match(text, secret);
  } finally {
    recorder.server.close();
    await cluster.end();
  }
});

Door('exposes both over plain HTTP, and warns about it if it is publicly reachable', () =>
  withCluster({ nodes: 1, env: { API_TOKEN: token, HOST: '0.0.0.0' } }, async (cluster) => {
    cluster.start();
    await cluster.ready();
    const recorder = await recorderBefore(cluster.node(1).port);
    await run([`http://127.0.0.1:${recorder.port}`], ['append'], { input: `${message}\n`, env: { API_TOKEN: token } });
    recorder.server.close();
    for (const secret of [message, token]) assert.match(recorder.heard(), secret);
    assert.match((await cluster.node(1).logged('tokens_in_clear')).msg, 'Set TLS_CERT and TLS_KEY');
  }),
);

Door('refuses to start with a bad token line or key pair, and says where the error is', async () => {
  const cluster = await RealCluster.plan({ nodes: 1 });
  const said = async ({ env }: RealNode, more: NodeJS.ProcessEnv): Promise<string> => {
    const node = new NodeProcess({ ...env, ...more });
    assert.is((await node.ended).code, 1);
    return node.stderr;
  };
  const pathOf = (name: string): string => join(cluster.folder, name);
  writeFileSync(pathOf('tokens'), `${line}\nanna may everything\n`);
  writeFileSync(pathOf('cert.pem'), certificate.cert);
  writeFileSync(pathOf('key.pem'), aCertificate().key);
  const node = cluster.node(1);
  assert.match(await said(node, { TOKENS_FILE: pathOf('tokens') }), /TOKENS_FILE.*line 2: /);
  const pair = { TLS_CERT: pathOf('cert.pem'), TLS_KEY: pathOf('key.pem') };
  assert.match(await said(node, pair), /TLS_CERT, TLS_KEY.*the key does not belong to the certificate/);
  await cluster.end();
});

Door.run();
