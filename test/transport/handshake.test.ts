import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decode, encode, type Layout } from '../../protocol/formats/layouts.ts';
import {
  answerChallenge,
  answerLayout,
  challengeLayout,
  type HandshakeTranscript,
  nonceBytes,
  nonceOf,
  peerVersion,
  proofOf,
  type Self,
  verifyAnswer,
  verifyWelcome,
  welcomeLayout,
} from '../../transport/handshake.ts';
import { SeededRandom } from '../support/seededRandom.ts';

const Handshake = suite('handshake');

const secret = 'correct horse battery staple';
const nonce = (fill: number): Buffer => Buffer.alloc(nonceBytes, fill);
const aDialler = (changes: Partial<Self> = {}): Self => ({ id: 2, secret, nonce: nonce(2), ...changes });
const aListener = (changes: Partial<Self> = {}): Self => ({ id: 1, secret, nonce: nonce(1), ...changes });
const isPeer = (id: number): boolean => id <= 3;

const challengeOf = (listener: Self): Buffer =>
  encode(challengeLayout, { version: peerVersion, listener: listener.id, nonce: listener.nonce });

function answerOf(
  dialler: Self,
  listener: Self,
): { readonly answer: Buffer; readonly transcript: HandshakeTranscript } {
  const answered = answerChallenge(dialler, listener.id, challengeOf(listener));
  if (!answered.ok) throw new Error(answered.refusal);
  return answered;
}

const refusalOf = (verdict: { readonly ok: true } | { readonly ok: false; readonly refusal: string }): string =>
  verdict.ok ? 'accepted' : verdict.refusal;

Handshake('lets two nodes with the same secret authenticate each other', () => {
  const { answer, transcript } = answerOf(aDialler(), aListener());
  const verdict = verifyAnswer(aListener(), isPeer, answer);
  assert.ok(verdict.ok && verdict.dialler === 2);
  assert.is(refusalOf(verifyWelcome(aDialler(), transcript, verdict.welcome)), 'accepted');
});

Handshake('identifies the dialling process to the listener, if its nonce names one', () => {
  const name = { pid: 4711, life: '0123456789abcdef' };
  const processOf = (dialler: Self): unknown => {
    const verdict = verifyAnswer(aListener(), isPeer, answerOf(dialler, aListener()).answer);
    return verdict.ok && verdict.process;
  };
  assert.equal(processOf(aDialler({ nonce: nonceOf(name, nonce(5)) })), name);
  assert.is(processOf(aDialler()), null);
  assert.not.equal(nonceOf(name, nonce(5)), nonceOf(name, nonce(6)));
});

Handshake('refuses a dialler with another secret', () => {
  const { answer } = answerOf(aDialler({ secret: 'guess' }), aListener());
  assert.is(refusalOf(verifyAnswer(aListener(), isPeer, answer)), 'wrong cluster secret');
});

Handshake('refuses a listener with another secret', () => {
  const { transcript } = answerOf(aDialler(), aListener());
  const proof = proofOf('guess', 'listener', transcript);
  assert.is(refusalOf(verifyWelcome(aDialler(), transcript, encode(welcomeLayout, { proof }))), 'wrong cluster secret');
});

Handshake('refuses an answer replayed from another handshake', () => {
  const { answer } = answerOf(aDialler(), aListener({ nonce: nonce(7) }));
  assert.is(refusalOf(verifyAnswer(aListener(), isPeer, answer)), 'wrong cluster secret');
});

Handshake('refuses a welcome replayed from another handshake', () => {
  const old = answerOf(aDialler({ nonce: nonce(7) }), aListener());
  const verdict = verifyAnswer(aListener(), isPeer, old.answer);
  assert.ok(verdict.ok);
  const { transcript } = answerOf(aDialler(), aListener());
  assert.is(refusalOf(verifyWelcome(aDialler(), transcript, verdict.welcome)), 'wrong cluster secret');
});

Handshake("refuses a dialler's own proof sent back as the welcome", () => {
  const { answer, transcript } = answerOf(aDialler(), aListener());
  const decoded = decode(answerLayout, answer);
  assert.ok(decoded !== 'malformed');
  assert.is(refusalOf(verifyWelcome(aDialler(), transcript, encode(welcomeLayout, decoded))), 'wrong cluster secret');
});

Handshake('covers every field: a proof is valid for only one role, one pair of ids and one pair of nonces', () => {
  const transcript: HandshakeTranscript = {
    version: 1,
    dialler: 2,
    listener: 1,
    diallerNonce: nonce(2),
    listenerNonce: nonce(1),
  };
  const proofs = [
    proofOf(secret, 'dialler', transcript),
    proofOf(secret, 'listener', transcript),
    proofOf(`${secret}!`, 'dialler', transcript),
    proofOf(secret, 'dialler', { ...transcript, version: 2 }),
    proofOf(secret, 'dialler', { ...transcript, dialler: 3 }),
    proofOf(secret, 'dialler', { ...transcript, listener: 3 }),
    proofOf(secret, 'dialler', { ...transcript, dialler: 1, listener: 2 }),
    proofOf(secret, 'dialler', { ...transcript, diallerNonce: nonce(3) }),
    proofOf(secret, 'dialler', { ...transcript, listenerNonce: nonce(3) }),
    proofOf(secret, 'dialler', { ...transcript, diallerNonce: nonce(1), listenerNonce: nonce(2) }),
  ];
  assert.is(new Set(proofs.map((proof) => proof.toString('hex'))).size, proofs.length);
});

Handshake("does not accept one node's proof for another node's id", () => {
  const { answer } = answerOf(aDialler(), aListener());
  const decoded = decode(answerLayout, answer);
  assert.ok(decoded !== 'malformed');
  const forged = encode(answerLayout, { ...decoded, dialler: 3 });
  assert.is(refusalOf(verifyAnswer(aListener(), isPeer, forged)), 'wrong cluster secret');
});

Handshake('lets any node with the secret join, whatever its id', () => {
  for (const [id, listener] of [
    [9, aListener()],
    [1, aListener({ id: 2 })],
  ] as const)
    assert.is(refusalOf(verifyAnswer(listener, isPeer, answerOf(aDialler({ id }), listener).answer)), 'accepted');
});

Handshake('gives a readable reason for a wrong address and a different version (R39)', () => {
  assert.match(
    refusalOf(answerChallenge(aDialler(), 1, challengeOf(aListener({ id: 3 })))),
    /node 3 answers at the address of node 1/,
  );
  const { answer: elsewhere } = answerOf(aDialler(), aListener({ id: 3 }));
  assert.is(refusalOf(verifyAnswer(aListener(), isPeer, elsewhere)), 'this is node 1, not 3');
  for (const version of [0, 1, 5, peerVersion + 1]) {
    const challenge = encode(challengeLayout, { version, listener: 1, nonce: nonce(1) });
    assert.match(
      refusalOf(answerChallenge(aDialler(), 1, challenge)),
      `version ${version}, this node speaks 6: stop all nodes`,
    );
  }
});

Handshake('reveals nothing about the members to a caller without the secret', () => {
  const { answer } = answerOf(aDialler({ id: 9, secret: 'guess' }), aListener());
  assert.is(refusalOf(verifyAnswer(aListener(), isPeer, answer)), 'wrong cluster secret');
});

Handshake("reports the id that a refused caller claimed, but only if it is a peer's", () => {
  const claimedBy = (id: number): unknown => {
    const verdict = verifyAnswer(aListener(), isPeer, answerOf(aDialler({ id, secret: 'guess' }), aListener()).answer);
    return verdict.ok || verdict.claimed;
  };
  assert.equal([2, 3, 9].map(claimedBy), [2, 3, undefined]); // biome-ignore format: one line
});

Handshake('never sends the secret', () => {
  const { answer, transcript } = answerOf(aDialler(), aListener());
  const welcome = encode(welcomeLayout, { proof: proofOf(secret, 'listener', transcript) });
  for (const sent of [challengeOf(aListener()), answer, welcome]) assert.not.ok(sent.includes(secret));
});

Handshake('treats truncated, oversized and wrong-kind frames as malformed, and never throws on noise', () => {
  const { answer, transcript } = answerOf(aDialler(), aListener());
  const good = [
    challengeOf(aListener()),
    answer,
    encode(welcomeLayout, { proof: proofOf(secret, 'listener', transcript) }),
  ];
  const layouts: readonly Layout<unknown>[] = [challengeLayout, answerLayout, welcomeLayout];
  for (const [n, layout] of layouts.entries()) {
    for (const [m, bytes] of good.entries()) {
      if (n === m) assert.is.not(decode(layout, bytes), 'malformed');
      else assert.is(decode(layout, bytes), 'malformed');
      assert.is(decode(layout, Buffer.concat([bytes, Buffer.alloc(1)])), 'malformed');
      for (let length = 0; length < bytes.length; length++)
        assert.is(decode(layout, bytes.subarray(0, length)), 'malformed');
    }
    const random = new SeededRandom(n);
    for (let round = 0; round < 500; round++) {
      const noise = Buffer.from(Array.from({ length: random.int(200) }, () => random.int(256)));
      assert.not.throws(() => decode(layout, noise));
    }
  }
});

Handshake('refuses an answer with any one bit changed', () => {
  const { answer } = answerOf(aDialler(), aListener());
  for (let bit = 0; bit < answer.length * 8; bit++) {
    const changed = Buffer.from(answer);
    changed[bit >> 3] = (answer[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    assert.not.ok(verifyAnswer(aListener(), () => true, changed).ok, `bit ${bit}`);
  }
});

Handshake.run();
