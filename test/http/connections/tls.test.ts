/** Clients over HTTPS and `wss`: the same features as plain HTTP, certificate rotation, and clients that use the wrong scheme. */
import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocket } from 'ws';
import { aCertificate } from '../../support/certificate.ts';
import { call } from '../../support/httpCall.ts';
import { type HttpWorld, inWorld, RawClient, until } from '../../support/httpWorld.ts';

const certificate = aCertificate();
const { cert: ca } = certificate;
const apiToken = 's3cret-of-the-test';
const bearer = { Authorization: `Bearer ${apiToken}` };

const Tls = suite('https');

Tls(
  'serves the API, and marks the cookie as Secure',
  inWorld(
    async ({ port, node }) => {
      assert.is((await call(port, '/', { ca, headers: bearer, body: '{"message":"a"}' })).status, 200);
      assert.is(node.appends.length, 1);
      assert.is((await call(port, '/', { ca, body: '{"message":"b"}' })).status, 401);
      const { headers } = await call(port, '/session', { ca, method: 'POST', headers: bearer });
      assert.match(String(headers['set-cookie']), /; Secure$/);
      const { json } = await call(port, '/openapi.json', { ca });
      assert.match(JSON.stringify(json), `https://127.0.0.1:${port}/`);
    },
    { certificate, apiToken, tokenFor: 'writes' },
  ),
);

Tls(
  'opens append streams',
  inWorld(
    async ({ port, node }) => {
      const socket = new WebSocket(`wss://127.0.0.1:${port}/append`, { ca });
      await once(socket, 'open');
      socket.send('one');
      const [answer] = await once(socket, 'message');
      assert.is(JSON.parse(String(answer)).n, 1);
      assert.is(node.appends.length, 1);
      socket.close();
      await once(socket, 'close');
    },
    { certificate },
  ),
);

/** Admission control pauses and resumes TLS connections just like plain ones. */
Tls(
  'answers more requests than it admits at once, in order',
  inWorld(
    async ({ port }) => {
      const socket = connect({ port, host: '127.0.0.1', ca });
      await once(socket, 'secureConnect');
      let heard = '';
      socket.setEncoding('utf8').on('data', (text: string) => {
        heard += text;
      });
      const count = 200;
      for (let i = 0; i < count; i++) {
        socket.write(`GET /messages?limit=${i + 1} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
        if (i % 20 === 0) await new Promise(setImmediate);
      }
      await until(() => heard.split('HTTP/1.1 200').length === count + 1, 'all answers');
      socket.destroy();
    },
    { certificate, limits: { maxWaiting: 2 } },
  ),
);

Tls(
  'tells a plain HTTP client what to do',
  inWorld(
    async ({ port }) => {
      const answer = await new RawClient(port).say('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n').ends();
      assert.match(answer, /^HTTP\/1.1 400 /);
      assert.match(answer, '"code":"HTTPS_REQUIRED"');
      assert.match(answer, 'use an https:// address');
      const nonsense = new RawClient(port);
      await nonsense.say('\x00\x01 nonsense').ends();
    },
    { certificate },
  ),
);

const shownTo = async ({ port }: HttpWorld): Promise<string> => {
  const socket: TLSSocket = connect({ port, host: '127.0.0.1', rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const { subject } = socket.getPeerCertificate();
  socket.destroy();
  return String(subject.CN);
};
Tls(
  'presents a new certificate to new connections, and keeps existing ones open',
  inWorld(
    async (world) => {
      const open = connect({ port: world.port, host: '127.0.0.1', ca });
      await once(open, 'secureConnect');
      assert.is(await shownTo(world), 'a node');
      world.http.useCertificate(aCertificate('a newer one'));
      assert.is(await shownTo(world), 'a newer one');
      open.write('GET /leader HTTP/1.1\r\nHost: localhost\r\n\r\n');
      assert.match(String((await once(open, 'data'))[0]), /^HTTP\/1.1 200/);
      open.destroy();
    },
    { certificate },
  ),
);

Tls('closes connections when the server stops, even before their handshake is complete', async () => {
  let silent: RawClient | undefined;
  let half: RawClient | undefined;
  await inWorld(
    async ({ port }) => {
      silent = await new RawClient(port).opened();
      half = (await new RawClient(port).opened()).say(Buffer.from([0x16, 0x03, 0x01]));
      assert.is((await call(port, '/leader', { ca })).status, 200);
    },
    { certificate, limits: { stopGraceMs: 60_000 } }, // Longer than the test may take.
  )();
  await silent?.ends();
  await half?.ends();
});

Tls.run();
