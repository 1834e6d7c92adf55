/** A certificate authority for one run of the test. It signs for the API server, and for nodes that serve HTTPS. */
import { join } from 'node:path';
import { run } from './shell.ts';

export interface KeyPair {
  /** The path of the certificate. */
  readonly cert: string;
  /** The path of its private key. */
  readonly key: string;
}

const pairIn = (folder: string, name: string): KeyPair => ({
  cert: join(folder, `${name}.crt`),
  key: join(folder, `${name}.key`),
});

export const authorityIn = (folder: string): KeyPair => pairIn(folder, 'authority');

async function create(pair: KeyPair, name: string, ...more: readonly string[]): Promise<KeyPair> {
  const request = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2', '-subj', `/CN=${name}`];
  await run(['openssl', ...request, '-out', pair.cert, '-keyout', pair.key, ...more]);
  return pair;
}

export const createAuthority = (folder: string): Promise<KeyPair> => create(authorityIn(folder), 'test authority');

/** Issues a certificate for `hosts`, which have the form `DNS:name` or `IP:address`. */
export function issueCertificate(folder: string, name: string, hosts: readonly string[]): Promise<KeyPair> {
  const { cert, key } = authorityIn(folder);
  const extensions = ['-addext', `subjectAltName=${hosts.join(',')}`, '-addext', 'basicConstraints=CA:FALSE'];
  return create(pairIn(folder, name), name, '-CA', cert, '-CAkey', key, ...extensions);
}
