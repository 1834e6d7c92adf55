/** The certificate that a node shows to its clients: whether it can be used, and for how long. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';

/** Both are PEM. `cert` holds the node's own certificate, followed by any intermediate ones. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

/** The period in which every certificate of the chain is valid, in Unix milliseconds. */
export interface Validity {
  readonly from: number;
  readonly until: number;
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

export const isValidAt = ({ from, until }: Validity, now: number): boolean => from <= now && now <= until;

const warningMs = 14 * 86_400_000;
/** Tools usually renew when a third of the lifetime is left, so a short-lived certificate warns only after that. */
const warningShare = 1 / 4;

export const expiresSoon = ({ from, until }: Validity, now: number): boolean =>
  until - now < Math.min(warningMs, (until - from) * warningShare);

/** Completes a sentence that begins with "the certificate". */
export function describeValidity({ from, until }: Validity, now: number): string {
  if (now > until) return `expired at ${new Date(until).toISOString()}`;
  if (now < from) return `is not valid before ${new Date(from).toISOString()}`;
  return `is valid until ${new Date(until).toISOString()}`;
}
