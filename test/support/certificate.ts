/** Self-signed certificates for tests. A client that is given one as `ca` trusts only that certificate. */
import { generateKeyPairSync, sign } from 'node:crypto';
import type { Certificate } from '../../http/connections/certificate.ts';

/** DER (X.690 §8.1): tag, length, content. */
function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}
const sequence = (...parts: readonly Buffer[]): Buffer => der(0x30, ...parts);
const hex = (text: string): Buffer => Buffer.from(text, 'hex');
const text = (tag: number, value: string): Buffer => der(tag, Buffer.from(value));
const timeOf = (ms: number): Buffer => text(0x17, `${new Date(ms).toISOString().slice(2, 19).replace(/[-T:]/g, '')}Z`);

const ecdsaWithSha256 = sequence(der(0x06, hex('2a8648ce3d040302')));
const commonName = der(0x06, hex('550403'));
const alternativeName = der(0x06, hex('551d11'));
const dayMs = 24 * 3600 * 1000;

/** A certificate for 127.0.0.1 and localhost (RFC 5280 §4.1), valid from `fromDays` until `days` from now. */
export function aCertificate(name = 'a node', days = 30, fromDays = -2): Certificate {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const named = sequence(der(0x31, sequence(commonName, text(0x0c, name))));
  const hosts = sequence(text(0x82, 'localhost'), der(0x87, Buffer.from([127, 0, 0, 1])));
  const signed = sequence(
    der(0xa0, der(0x02, hex('02'))), // Version 3.
    der(0x02, hex('01')),
    ecdsaWithSha256,
    named,
    sequence(timeOf(Date.now() + fromDays * dayMs), timeOf(Date.now() + days * dayMs)),
    named,
    publicKey.export({ format: 'der', type: 'spki' }),
    der(0xa3, sequence(sequence(alternativeName, der(0x04, hosts)))),
  );
  const signature = Buffer.concat([hex('00'), sign('sha256', signed, privateKey)]);
  const whole = sequence(signed, ecdsaWithSha256, der(0x03, signature)).toString('base64');
  return {
    cert: `-----BEGIN CERTIFICATE-----\n${whole.replace(/.{64}/g, '$&\n')}\n-----END CERTIFICATE-----\n`,
    key: privateKey.export({ format: 'pem', type: 'pkcs8' }).toString(),
  };
}
