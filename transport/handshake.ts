/**
 * The peer handshake: mutual authentication with the cluster's shared secret. Pure: the adapter supplies nonces and bytes.
 *
 *   listener <-its version, as a header of the upgrade request-- dialler
 *   listener --challenge {version, id, nonce}--------------------> dialler
 *   listener <-answer {version, dialler's id, listener's id, nonce, proof}-- dialler
 *   listener --welcome {proof}-----------------------------------> dialler
 *
 *   proof = HMAC-SHA256(secret, label | version | role | dialler's id | listener's id | dialler's nonce | listener's nonce | channel)
 *
 * - The secret never leaves this process, and a proof reveals nothing about it (RFC 2104). The dialler proves itself first,
 *   so an unauthenticated caller gets no proof to guess passwords against.
 * - A recorded handshake cannot be replayed: each side's proof covers the other side's fresh nonce.
 * - A proof cannot be reflected: it covers its author's role and both ids in order.
 * - A dialler's nonce identifies its process (`nonceOf`) and still has 16 random bytes.
 * - Both sides must speak the same version, and the proofs cover it (R39).
 * - Decoders accept exactly one size, return 'malformed' otherwise and never throw. Proofs are compared in constant time.
 * - A listener that supports TLS marks its nonce, which prevents downgrade attacks (peerTls.ts).
 *   `channel` binds the proof to the TLS connection, and is absent on a plain one.
 *
 * The handshake authenticates but does not encrypt: an attacker who can rewrite packets can hijack a plain connection after it.
 */

import { createHmac, timingSafeEqual } from 'node:crypto';
import { isNodeId, type NodeId } from '../protocol/epoch.ts';
import { ByteWriter } from '../protocol/formats/bytes.ts';
import {
  checked,
  decode,
  encode,
  type Layout,
  raw,
  struct,
  u8,
  u16,
  type ValueOf,
} from '../protocol/formats/layouts.ts';

/** The version of the protocol that follows the handshake. */
export const peerVersion = 6;
/** The dialler names its version in this header. A listener of 0.13.0 would otherwise choose an earlier one. */
export const speaksHeader = 'dlog-speaks';

export const nonceBytes = 32;
const proofBytes = 32;
const label = 'distributed-log peer greeting';

/** The downgrade protection mark. It is as long as the one that TLS 1.3 uses for the same purpose (RFC 8446 §4.1.3). */
const speaksTls = Buffer.from('dlog TLS');
export const nonceSpeakingTls = (random: Buffer): Buffer => Buffer.concat([speaksTls, random], nonceBytes);

/** Identifies one run of a process, so that two processes with the same node id can be told apart. */
export interface ProcessName {
  readonly pid: number;
  /** 16 hexadecimal digits, chosen at random on startup. */
  readonly life: string;
}
/** Marks a nonce that identifies its process. */
const processMark = 0x646c_6f67;
const namedBytes = 16;

/** mark u32 | pid u32 | life, 8 bytes | random bytes */
export function nonceOf({ pid, life }: ProcessName, random: Buffer): Buffer {
  const name = new ByteWriter().u32(processMark).u32(pid).raw(Buffer.from(life, 'hex')).finish();
  return Buffer.concat([name, random], nonceBytes);
}
export function processIn(nonce: Buffer): ProcessName | null {
  const isNamed = nonce.length === nonceBytes && nonce.readUInt32BE(0) === processMark;
  return isNamed ? { pid: nonce.readUInt32BE(4), life: nonce.toString('hex', 8, namedBytes) } : null;
}

/** The handshake values that both sides must agree on. */
export interface HandshakeTranscript {
  readonly version: number;
  readonly dialler: NodeId;
  readonly listener: NodeId;
  readonly diallerNonce: Buffer;
  readonly listenerNonce: Buffer;
  /** The channel binding of the underlying TLS connection. */
  readonly channel?: Buffer;
}
export type Role = 'dialler' | 'listener';

/** A message begins with a byte for its kind. */
const message = <T>(kind: number, { write, read }: Layout<T>): Layout<T> => ({
  write: (out, value) => write(out.u8(kind), value),
  read(from) {
    if (from.u8() !== kind) from.fail();
    return read(from);
  },
});
const id = checked(u16, isNodeId);
export const challengeLayout = message(1, struct({ version: u8, listener: id, nonce: raw(nonceBytes) }));
export const answerLayout = message(
  2,
  struct({ version: u8, dialler: id, listener: id, nonce: raw(nonceBytes), proof: raw(proofBytes) }),
);
export const welcomeLayout = message(3, struct({ proof: raw(proofBytes) }));
export type Answer = ValueOf<typeof answerLayout>;

export function proofOf(secret: string, role: Role, transcript: HandshakeTranscript): Buffer {
  const covered = new ByteWriter()
    .text(label)
    .u8(transcript.version)
    .u8(role === 'dialler' ? 1 : 2)
    .u16(transcript.dialler)
    .u16(transcript.listener)
    .bytes(transcript.diallerNonce)
    .bytes(transcript.listenerNonce);
  if (transcript.channel) covered.bytes(transcript.channel);
  return createHmac('sha256', secret).update(covered.finish()).digest();
}

const isProof = (secret: string, role: Role, transcript: HandshakeTranscript, proof: Buffer): boolean =>
  proof.length === proofBytes && timingSafeEqual(proofOf(secret, role, transcript), proof);

/** This node's identity, and the nonce that it generated for this handshake. */
export interface Self {
  readonly id: NodeId;
  readonly secret: string;
  /** The second secret during a secret rotation. A listener accepts both. */
  readonly otherSecret?: string | undefined;
  readonly nonce: Buffer;
  /** The channel binding of the underlying TLS connection. */
  readonly channel?: Buffer;
  /** When dialling, refuse a plain connection to a listener that supports TLS. */
  readonly wantsTls?: boolean;
}
/** A refusal is human-readable text. It is sent to the other side as the close reason. */
export type Verdict<T> =
  | ({ readonly ok: true } & T)
  /** `claimed` is the id that the caller gave. It is not authenticated. */
  | { readonly ok: false; readonly refusal: string; readonly claimed?: NodeId };
export const wrongSecret = 'wrong cluster secret';

const refuse = (refusal: string): { readonly ok: false; readonly refusal: string } => ({ ok: false, refusal });
const otherVersion = (theirs: number) =>
  refuse(
    `peer protocol version ${theirs}, this node speaks ${peerVersion}: stop all nodes, and start them with one release`,
  );

const channelOf = ({ channel }: Self): { readonly channel?: Buffer } => (channel ? { channel } : {});

/** Builds the dialler's answer to a challenge. `listener` is the node that the dialler expects at this address. */
export function answerChallenge(
  self: Self,
  listener: NodeId,
  bytes: Buffer,
): Verdict<{ readonly answer: Buffer; readonly transcript: HandshakeTranscript }> {
  const challenge = decode(challengeLayout, bytes);
  if (challenge === 'malformed') return refuse('malformed challenge: is this address a peer port?');
  const { version } = challenge;
  if (version !== peerVersion) return otherVersion(version);
  if (challenge.listener !== listener) {
    return refuse(`node ${challenge.listener} answers at the address of node ${listener}: check the peers' addresses`);
  }
  if (self.wantsTls && !self.channel && challenge.nonce.subarray(0, speaksTls.length).equals(speaksTls)) {
    return refuse(`node ${listener} supports TLS, but something between the nodes is blocking it`);
  }
  const nonces = { diallerNonce: self.nonce, listenerNonce: challenge.nonce };
  const transcript = { version, dialler: self.id, listener, ...nonces, ...channelOf(self) };
  const proof = proofOf(self.secret, 'dialler', transcript);
  const answer = { version, dialler: self.id, listener, nonce: self.nonce, proof };
  return { ok: true, answer: encode(answerLayout, answer), transcript };
}

/** Verifies the dialler's answer on the listener's side. */
export function verifyAnswer(
  self: Self,
  isPeer: (id: NodeId) => boolean,
  bytes: Buffer,
): Verdict<{ readonly dialler: NodeId; readonly process: ProcessName | null; readonly welcome: Buffer }> {
  const answer = decode(answerLayout, bytes);
  if (answer === 'malformed') return refuse('malformed answer');
  const { dialler: claimed } = answer;
  const verdict = verifyDecodedAnswer(self, answer);
  if (verdict.ok) return { ...verdict, process: processIn(answer.nonce) };
  return isPeer(claimed) ? { ...verdict, claimed } : verdict;
}

function verifyDecodedAnswer(
  self: Self,
  { version, dialler, listener, nonce, proof }: Answer,
): Verdict<{ readonly dialler: NodeId; readonly welcome: Buffer }> {
  if (version !== peerVersion) return otherVersion(version);
  if (listener !== self.id) return refuse(`this is node ${self.id}, not ${listener}`);
  const nonces = { diallerNonce: nonce, listenerNonce: self.nonce };
  const transcript = { version, dialler, listener, ...nonces, ...channelOf(self) };
  const secret = [self.secret, self.otherSecret].find((each) => each && isProof(each, 'dialler', transcript, proof));
  if (secret === undefined) return refuse(wrongSecret);
  if (dialler === self.id) return refuse(`two nodes have the id ${self.id}`);
  // Any node that knows the secret may join. It has to dial, because no member knows of it yet.
  return { ok: true, dialler, welcome: encode(welcomeLayout, { proof: proofOf(secret, 'listener', transcript) }) };
}

/** Verifies the listener's welcome on the dialler's side. */
export function verifyWelcome(self: Self, transcript: HandshakeTranscript, bytes: Buffer): Verdict<object> {
  const welcome = decode(welcomeLayout, bytes);
  if (welcome === 'malformed') return refuse('malformed welcome');
  if (!isProof(self.secret, 'listener', transcript, welcome.proof)) return refuse(wrongSecret);
  return { ok: true };
}
