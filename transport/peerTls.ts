/**
 * TLS between peers: TLS 1.3 with a pre-shared key (PSK) derived from the cluster's secret. There are no certificates.
 *
 * The dialler tries TLS first. A listener without TLS rejects the ClientHello as a malformed HTTP request, and the
 * dialler then tries again without TLS. A man in the middle cannot downgrade two nodes that both support TLS:
 *
 * - A listener that supports TLS marks the nonce of its challenge (handshake.ts). A dialler that sees the mark on a plain
 *   connection hangs up. Changing the nonce in transit invalidates the dialler's proof, which covers it.
 * - Channel binding: over TLS, the handshake's proofs cover that specific connection (`channelOf`), so they cannot be relayed
 *   to another connection, plain or encrypted.
 * - `required` neither accepts nor makes plain connections. `off` neither accepts nor makes encrypted ones.
 *
 * The PSK identity names the sender, and identifies the key by a salted hash. A listener with two secrets can therefore pick
 * the right one, and can reject unknown callers before the TLS handshake starts:
 *
 *   identity = "dlog <id> <salt> <hash by the secret> [<hash by the sender's other secret>]"
 *
 * Keys are derived with HKDF (RFC 5869), each with its purpose in the label. The secret itself is never sent.
 * Session resumption is off, because tickets would outlive a secret rotation. Early data is not used either.
 */
import { constants, createHmac, hkdfSync, randomBytes } from 'node:crypto';
import { createSecureContext, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { isNodeId, type NodeId } from '../protocol/epoch.ts';

export type PeerTls = 'off' | 'preferred' | 'required';

/** A cluster secret and the keys derived from it. */
export interface Secret {
  readonly text: string;
  readonly encrypting: Buffer;
  readonly naming: Buffer;
}

const derived = (secret: string, purpose: string): Buffer =>
  Buffer.from(hkdfSync('sha256', secret, '', `distributed-log peers: ${purpose}`, 32));

/** Parses the secret setting. During a secret rotation it holds two secrets, separated by a space. */
export const secretsIn = (texts: string): readonly Secret[] =>
  texts
    .split(/\s+/)
    .filter((text) => text !== '')
    .map((text) => ({ text, encrypting: derived(text, 'TLS'), naming: derived(text, 'which secret') }));

const nameOf = ({ naming }: Secret, id: NodeId, salt: string): string =>
  createHmac('sha256', naming).update(`${id} ${salt}`).digest('hex').slice(0, 16);

/** The first secret encrypts the connection. */
export function identityOf(id: NodeId, secrets: readonly Secret[]): string {
  const salt = randomBytes(8).toString('hex');
  return ['dlog', id, salt, ...secrets.map((secret) => nameOf(secret, id, salt))].join(' ');
}

export interface Identified {
  readonly id: NodeId;
  /** The secret that the caller wants to use, or undefined if this node does not have it. */
  readonly secret: Secret | undefined;
  /** Whether the caller has a second secret that this node knows. It will try that one next. */
  readonly hasOther: boolean;
}

const identities = /dlog (\d{1,5}) ([0-9a-f]{16}) ([0-9a-f]{16})(?: ([0-9a-f]{16}))?/;

/** Finds the PSK identity in `text`. Returns null if there is none, which means that the caller is not a node. */
export function identified(text: string, secrets: readonly Secret[]): Identified | null {
  const [, idText, salt = '', first, second] = identities.exec(text) ?? [];
  const id = Number(idText);
  if (!isNodeId(id)) return null;
  const named = (name: string | undefined): Secret | undefined =>
    secrets.find((secret) => nameOf(secret, id, salt) === name);
  return { id, secret: named(first), hasOther: named(second) !== undefined };
}

/** The size limit for the first record of a TLS connection. Ours are under 400 bytes. */
const clientHelloBytesMax = 2_048;
const recordHeadBytes = 5;

/** TLS starts with byte 22 (a handshake record). No HTTP request does. */
export const isTls = (bytes: Buffer): boolean => bytes[0] === 0x16;

/** Returns the first TLS record (the ClientHello) as text, which contains the identity verbatim. Null while it is incomplete. */
export function clientHelloIn(bytes: Buffer): string | 'too long' | null {
  if (bytes.length < recordHeadBytes) return null;
  const end = recordHeadBytes + bytes.readUInt16BE(3);
  if (end > clientHelloBytesMax) return 'too long';
  return bytes.length < end ? null : bytes.toString('latin1', recordHeadBytes, end);
}

/** The fatal `unknown_psk_identity` alert, which a listener sends instead of a ServerHello (RFC 8446 §6). */
export const unknownKey = Buffer.from([0x15, 3, 3, 0, 2, 2, 115]);

/** What a failed TLS dial reveals about the listener. An alert means that it supports TLS. Null if the error is not from TLS. */
export function tlsFailureOf(error: NodeJS.ErrnoException | undefined): 'other secret' | 'no TLS' | null {
  const { code = '', message = '' } = error ?? {};
  if (code !== 'EPROTO' && !code.startsWith('ERR_SSL')) return null;
  return /alert/i.test(`${code} ${message}`) ? 'other secret' : 'no TLS';
}

/** Options for both sides. One cipher and one curve leave nothing to negotiate and keep the ClientHello short. */
export const tlsOptions: SecureContextOptions = {
  minVersion: 'TLSv1.3',
  maxVersion: 'TLSv1.3',
  ciphers: 'TLS_AES_128_GCM_SHA256', // External pre-shared keys use SHA-256.
  ecdhCurve: 'X25519',
  ca: [], // Trust no certificate, and do not load the system's.
  secureOptions: constants.SSL_OP_NO_TICKET, // Tickets would outlive a secret rotation.
};

let context: ReturnType<typeof createSecureContext> | undefined;

/** The first secret encrypts the connection. */
export function dialByTls(id: NodeId, secrets: readonly Secret[]) {
  context ??= createSecureContext(tlsOptions);
  const psk = secrets[0]?.encrypting ?? Buffer.alloc(0);
  return {
    secureContext: context,
    servername: '',
    rejectUnauthorized: true, // Overrides NODE_TLS_REJECT_UNAUTHORIZED.
    pskCallback: () => ({ psk, identity: identityOf(id, secrets) }),
  };
}

/** The channel binding: a value that only the two ends of this connection know (RFC 8446 §7.5). */
export function channelOf(socket: TLSSocket): Buffer {
  try {
    return socket.exportKeyingMaterial(32, 'EXPORTER-distributed-log-peer-greeting', Buffer.alloc(0));
  } catch {
    return randomBytes(32); // The connection has just closed, so no proof should match.
  }
}
