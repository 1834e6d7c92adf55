/** A certificate is checked before use, replaced only by a usable one, and reported before it expires. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Certificate, validityOf } from '../../../http/connections/certificate.ts';
import { CredentialFiles } from '../../../server/node/credentialFiles.ts';
import { aCertificate } from '../../support/certificate.ts';
import { inWorld, until } from '../../support/httpWorld.ts';
import { slow } from '../../support/seeds.ts';

const Certificates = suite('a certificate');

const daySeconds = 86_400;

Certificates('is refused if it does not fit its key, or is not a certificate', () => {
  const { cert, key } = aCertificate();
  assert.throws(() => validityOf({ cert, key: aCertificate().key }), /the key does not belong to the certificate/);
  assert.throws(() => validityOf({ cert: cert.slice(0, 200), key }), /the certificate cannot be read/);
  assert.throws(() => validityOf({ cert, key: cert }), /the key cannot be read/);
});

Certificates('is valid only for as long as its whole chain is', () => {
  const [own, intermediate] = [aCertificate('own', 30), aCertificate('intermediate', 3)];
  assert.is(validityOf({ ...own, cert: own.cert + intermediate.cert }).until, validityOf(intermediate).until);
});

/** Asks like a load balancer, which does not verify the certificate. */
const ask = (port: number, path: string): Promise<{ status: number | undefined; body: string }> =>
  new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, path, headers: { Accept: 'text/plain' }, agent: false };
    get({ ...options, rejectUnauthorized: false }, async (answer) => {
      resolve({ status: answer.statusCode, body: await text(answer) });
    }).on('error', reject);
  });

Certificates(
  'is reported by /health and the metrics before and after it expires',
  inWorld(
    async ({ port, http }) => {
      const healthWith = async (certificate: Certificate): Promise<string> => {
        http.useCertificate(certificate);
        const { status, body } = await ask(port, '/health');
        const { reason, troubles = [] } = JSON.parse(body);
        return [status, reason, troubles[0]?.code, troubles[0]?.hint].filter(Boolean).join(' ');
      };
      assert.is(await healthWith(aCertificate('for 90 days', 15, -75)), '200');
      assert.is(await healthWith(aCertificate('for 6 days', 2, -4)), '200');
      assert.match(await healthWith(aCertificate('late', 13, -77)), /^200 CERTIFICATE_EXPIRING .* until 2.*TLS_CERT/);

      const { body } = await ask(port, '/metrics');
      const days = (name: string): number =>
        Math.round(Number(new RegExp(`^dlog_certificate_${name}_seconds (.+)$`, 'm').exec(body)?.[1]) / daySeconds);
      assert.equal([days('remaining'), days('lifetime')], [13, 90]);

      assert.match(await healthWith(aCertificate('old', -1)), /^503 certificate CERTIFICATE_INVALID .* expired at/);
      assert.match(await healthWith(aCertificate('early', 30, 1)), /^503 certificate .* not valid before/);
      assert.is((await ask(port, '/health/live')).status, 200, 'a restart would not help');
      assert.is(await healthWith(aCertificate()), '200');
    },
    { certificate: aCertificate() },
  ),
);

slow(Certificates)('that is valid stays in use until its replacement is valid too', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-certificate-'));
  const tls = { cert: join(folder, 'cert.pem'), key: join(folder, 'key.pem') };
  const save = (certificate: Certificate): Certificate => {
    writeFileSync(tls.cert, certificate.cert);
    writeFileSync(tls.key, certificate.key);
    return certificate;
  };
  const warnings: string[] = [];
  const valid = save(aCertificate());
  const files = new CredentialFiles(
    { tls, tokensFile: null },
    { write: (level, _, message) => level === 'warn' && warnings.push(message) },
  );
  try {
    save(aCertificate('old', -1));
    await until(() => warnings.length === 1, 'the expired certificate to be refused');
    assert.match(warnings[0] ?? '', /the new certificate expired at/);
    assert.equal(files.certificate, valid);
    assert.equal(files.refused, ['certificate']);

    const early = save(aCertificate('early', 30, 6 / daySeconds));
    await until(() => files.certificate?.cert === early.cert, 'the new certificate to be used');
    assert.ok(Date.now() >= validityOf(early).from, 'it was used before it was valid');
    assert.ok(warnings.length <= 2, 'each refusal is logged once');
    assert.equal(files.refused, []);
  } finally {
    files.stop();
    rmSync(folder, { recursive: true });
  }
});

Certificates.run();
