/** Where the stores get their credentials. Every token service is a stand-in on loopback. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { containerAgentOf } from '../../../storage/archive/awsCredentials.ts';
import type { Environment } from '../../../storage/archive/backend.ts';
import { type Lease, renewed } from '../../../storage/archive/credentials.ts';
import { freePort } from '../../../tools/harness/ports.ts';
import { fakeCloudStorage } from '../../support/fakeCloudStorage.ts';
import {
  closeAll,
  failureOf,
  failureOfAll,
  got,
  localStore,
  promised,
  type Respond,
  refusing,
  standIn,
} from '../../support/standIn.ts';

const Credentials = suite('store credentials');
const folder = mkdtempSync(join(tmpdir(), 'tokens-'));
const tokenFile = join(folder, 'token');
Credentials.before.each(() => writeFileSync(tokenFile, 'secret+identity\n'));
Credentials.after.each(closeAll);
Credentials.after(() => rmSync(folder, { recursive: true }));

const minuteMs = 60_000;
const role = 'arn:aws:iam::123456789012:role/archive';
const accepting: Respond = (_, response) => response.writeHead(204).end();
const issued = (tokenField: string): Record<string, string> => ({
  AccessKeyId: 'secret-id',
  SecretAccessKey: 'secret-key',
  [tokenField]: 'secret/session+token=',
  Expiration: new Date(Date.now() + 60 * minuteMs).toISOString(),
});

/** An S3 store, and a check that its last request carried the issued keys. */
async function s3With(env: Environment) {
  const bucket = await standIn(accepting);
  const store = promised(localStore('s3://logs', { AWS_ENDPOINT_URL: bucket.url, AWS_REGION: 'eu-west-1', ...env }));
  const usesIssuedKeys = async (): Promise<void> => {
    (await Promise.all([store.remove('a'), store.remove('b')])).forEach(got);
    const { headers = {} } = bucket.received.at(-1) ?? {};
    assert.match(headers.authorization ?? '', /Credential=secret-id\/\d{8}\/eu-west-1\/s3\//);
    assert.is(headers['x-amz-security-token'], 'secret/session+token=');
  };
  return { bucket, store, usesIssuedKeys };
}

Credentials('are renewed five minutes early, once at a time, and the old ones serve while that fails', async () => {
  let now = 0;
  const asked: { resolve(lease: Lease<string>): void; reject(error: Error): void }[] = [];
  const fetch = (): Promise<Lease<string>> => new Promise((resolve, reject) => asked.push({ resolve, reject }));
  const credentials = renewed('a test', fetch, () => now);
  const twiceAt = (minutes: number): Promise<string> => {
    now = minutes * minuteMs;
    return Promise.all([credentials.get(), credentials.get()]).then(String, String);
  };
  const first = twiceAt(0);
  asked[0]?.resolve({ value: 'old', expiresAt: 60 * minuteMs });
  assert.equal([await first, await twiceAt(54.9), asked.length], ['old,old', 'old,old', 1]);
  assert.equal([await twiceAt(55), asked.length], ['old,old', 2]);
  asked[1]?.reject(new Error('down'));
  await nextTurn();
  assert.equal([await twiceAt(55.1), asked.length], ['old,old', 2], 'it pauses after a failure');
  assert.equal([await twiceAt(56), asked.length], ['old,old', 3]);
  const expired = twiceAt(60);
  asked[2]?.reject(new Error('down'));
  assert.is(await expired, 'Error: down');
  const again = twiceAt(60);
  asked[3]?.resolve({ value: 'new', expiresAt: 120 * minuteMs });
  assert.equal([await again, asked.length], ['new,new', 4]);
});

Credentials('come from STS for a web identity, whose file is read again for each renewal', async () => {
  const sts = await standIn((_, response) => {
    const fields = Object.entries(issued('SessionToken')).map(([name, text]) => `<${name}>${text}</${name}>`);
    response.end(
      `<AssumeRoleWithWebIdentityResult><Credentials>${fields.join('\n')}</Credentials></AssumeRoleWithWebIdentityResult>`,
    );
  });
  const env = { AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile, AWS_ROLE_ARN: role, AWS_ENDPOINT_URL_STS: sts.url };
  const { bucket, store, usesIssuedKeys } = await s3With(env);
  await usesIssuedKeys();
  const forms = (): Record<string, string>[] =>
    sts.received.map(({ body }) => Object.fromEntries(new URLSearchParams(`${body}`)));
  const action = { Action: 'AssumeRoleWithWebIdentity', Version: '2011-06-15', RoleSessionName: 'distributed-log' };
  assert.equal(forms(), [{ ...action, RoleArn: role, WebIdentityToken: 'secret+identity' }]);

  bucket.respond = refusing(400, 'ExpiredToken');
  assert.match(failureOf(await store.remove('a')), 'have expired: check the role in AWS_ROLE_ARN');
  writeFileSync(tokenFile, 'rotated-secret');
  sts.respond = refusing(400, 'InvalidIdentityToken');
  assert.match(await failureOfAll(store), /STS returned no credentials: .*trust policy.*HTTP 400 InvalidIdentityToken/);
  assert.is(forms().at(-1)?.WebIdentityToken, 'rotated-secret');
  rmSync(tokenFile);
  assert.match(await failureOfAll(store), 'AWS_WEB_IDENTITY_TOKEN_FILE names cannot be read (ENOENT)');
});

Credentials("come from a container's agent, with the authorization token of a file or a variable", async () => {
  const agent = await standIn((_, response) => response.end(JSON.stringify(issued('Token'))));
  const env = {
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${agent.url}/v1/credentials?id=secret`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN: 'Basic secret',
  };
  await (await s3With(env)).usesIssuedKeys();
  await (await s3With({ ...env, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: tokenFile })).usesIssuedKeys();
  assert.equal(
    agent.received.map(({ url, headers }) => `${url.pathname}${url.search} ${headers.authorization}`),
    ['/v1/credentials?id=secret Basic secret', '/v1/credentials?id=secret secret+identity'],
  );
  for (const body of ['secret', 'null', JSON.stringify({ ...issued('Token'), Token: 'two\nsecret lines' })]) {
    agent.respond = (_, response) => response.end(body);
    assert.match(await failureOfAll((await s3With(env)).store), 'the credentials agent returned no credentials');
  }
  const keys = {
    AWS_ACCESS_KEY_ID: 'secret-id',
    AWS_SECRET_ACCESS_KEY: 'k',
    AWS_SESSION_TOKEN: 'secret/session+token=',
  };
  await (await s3With({ ...env, ...keys })).usesIssuedKeys(); // Keys take precedence over the broken agent.
});

Credentials('are not found at a store that AWS_ENDPOINT_URL also puts in the place of STS', async () => {
  const { bucket, store } = await s3With({ AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile, AWS_ROLE_ARN: role });
  bucket.respond = refusing(405, 'MethodNotAllowed');
  assert.match(await failureOfAll(store), /AWS_ENDPOINT_URL also applies to STS.*AWS_ENDPOINT_URL_S3/);
});

// This only computes addresses. It opens no store, so nothing is contacted.
Credentials('of an ECS task are at the path that ECS sets, unless a full URL is given', () => {
  const relative = (path: string) => ({ AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: path });
  const urlOf = (env: Environment): string | undefined => containerAgentOf(env)?.url.href;
  assert.is(urlOf(relative('/v2/credentials/1')), 'http://169.254.170.2/v2/credentials/1');
  assert.is(urlOf(relative('//other.test/1')), 'http://169.254.170.2//other.test/1');
  assert.throws(() => urlOf(relative('.other.test/1')), /RELATIVE_URI must start with a slash/);
  const full = 'http://127.0.0.1:9/keys';
  assert.is(urlOf({ ...relative('/1'), AWS_CONTAINER_CREDENTIALS_FULL_URI: full }), full);
  assert.is(urlOf(relative('')), undefined);
});

Credentials("come from a file with Google's token, which can be replaced without a restart", async () => {
  const { host } = await standIn(fakeCloudStorage('logs', 'secret-token'));
  const env = { STORAGE_EMULATOR_HOST: host, GOOGLE_OAUTH_ACCESS_TOKEN_FILE: tokenFile };
  const store = promised(localStore('gs://logs', env));
  assert.match(failureOf(await store.create('a')), 'has expired: check the token in GOOGLE_OAUTH_ACCESS_TOKEN_FILE');
  writeFileSync(tokenFile, 'secret-token\n');
  got(await store.create('a'));
  assert.throws(() => localStore('gs://logs', { ...env, GOOGLE_OAUTH_ACCESS_TOKEN: 'secret' }), /not both/);
});

Credentials("come from Google's metadata server, and are replaced once the store refuses them", async () => {
  const tokens = ['revoked-secret', 'secret-token'];
  const metadata = await standIn(({ url, headers }, response) => {
    const isRight = url.pathname === '/computeMetadata/v1/instance/service-accounts/default/token';
    if (!isRight || headers['metadata-flavor'] !== 'Google' || tokens.length === 0) response.writeHead(404).end();
    else response.end(JSON.stringify({ access_token: tokens.shift(), expires_in: 3599, token_type: 'Bearer' }));
  });
  const { host } = await standIn(fakeCloudStorage('logs', 'secret-token'));
  const open = (GCE_METADATA_HOST: string) =>
    promised(localStore('gs://logs', { STORAGE_EMULATOR_HOST: host, GCE_METADATA_HOST }));
  const store = open(metadata.host);
  assert.match(failureOf(await store.create('a')), 'check the service account of this VM or pod');
  for (const name of ['a', 'b']) got(await store.create(name));
  assert.is(metadata.received.length, 2);
  assert.match(await failureOfAll(open(metadata.host)), 'give this VM or pod a service account (HTTP 404)');
  assert.match(await failureOfAll(open(`127.0.0.1:${await freePort()}`)), 'set GOOGLE_OAUTH_ACCESS_TOKEN_FILE');
});

Credentials('that are missing or malformed are refused when the store is opened, without their values', async () => {
  const { url, host, received } = await standIn(accepting);
  const keys = { AWS_ACCESS_KEY_ID: 'secret-id', AWS_SECRET_ACCESS_KEY: 'secret-key' };
  // This spelling of the stand-in's own address is not among those that are trusted without TLS.
  const untrusted = url.replace('127.0.0.1', '[::ffff:127.0.0.1]');
  const cases: readonly (readonly [Environment, string])[] = [
    [{ AWS_ACCESS_KEY_ID: ' ' }, 'there are no AWS credentials: set AWS_ACCESS_KEY_ID'],
    [{ AWS_SECRET_ACCESS_KEY: 'secret-key' }, 'set both'],
    [{ ...keys, AWS_SESSION_TOKEN: 'two\nsecret lines' }, 'AWS_SESSION_TOKEN must be one line'],
    [{ ...keys, AWS_REGION: 'secret/1' }, 'AWS_REGION must be a name'],
    [{ ...keys, AWS_ENDPOINT_URL: `http://id:secret@${host}` }, 'AWS_ENDPOINT_URL must be an http:// or https:// URL'],
    [{ ...keys, AWS_ENDPOINT_URL_S3: host }, 'AWS_ENDPOINT_URL_S3 must be an http:// or https:// URL'],
    [{ AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile }, 'set AWS_ROLE_ARN'],
    [{ AWS_CONTAINER_CREDENTIALS_FULL_URI: untrusted }, 'AWS_CONTAINER_CREDENTIALS_FULL_URI must use https://'],
  ];
  for (const [env, expected] of cases) {
    assert.throws(
      () => localStore('s3://logs', { AWS_ENDPOINT_URL: url, ...env }),
      ({ message }: Error) => message.startsWith(`s3://logs: ${expected}`) && !message.includes('secret'),
      expected,
    );
  }
  assert.is(received.length, 0);
});

Credentials.run();
