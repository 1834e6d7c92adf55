/** The certificate that a node shows to its clients: whether it can be used, and for how long. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { Validity } from '../../diagnosis/cluster/validity.ts';

/** Both are PEM. `cert` holds the node's own certificate, followed by any intermediate ones. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

/** Throws an error that names the problem if the pair cannot be used at all. */
export function validityOf({ cert, key }: Certificate): Validity {
  const own = parse('the certificate', () => new X509Certificate(cert));
  const privateKey = parse('the key', () => createPrivateKey(key));
  if (!own.checkPrivateKey(privateKey)) throw new Error('the key does not belong to the certificate');
  createSecureContext({ cert, key }); // OpenSSL has more objections, such as a key that is too short.
  const blocks = cert.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const chain = [own, ...blocks.map((block) => new X509Certificate(block))];
  return {
    from: Math.max(...chain.map(({ validFrom }) => Date.parse(validFrom))),
    until: Math.min(...chain.map(({ validTo }) => Date.parse(validTo))),
  };
}

function parse<T>(what: string, parsing: () => T): T {
  try {
    return parsing();
  } catch (error) {
    throw new Error(`${what} cannot be read; it must be PEM, without a passphrase`, { cause: error });
  }
}
