import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Position } from '../../../protocol/epoch.ts';
import { decodeFrame, encodeFrame } from '../../../protocol/formats/frameCodec.ts';
import {
  type Frame,
  type FrameKind,
  type FrameOf,
  maxForwarded,
  probeNoReasons,
  refusals,
  unelectableReasons,
} from '../../../protocol/formats/frames.ts';
import { maxOneOf, maxViewBytes } from '../../../protocol/formats/watching.ts';
import { formedWith, maxAddressBytes, maxMembers, maxVoters } from '../../../protocol/membership/configuration.ts';
import { aBatch, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import { SeededRandom } from '../../support/seededRandom.ts';

const Frames = suite('frames (PROTOCOL §3)');

type Makers = { readonly [K in FrameKind]: (random: SeededRandom) => Omit<FrameOf<K>, 'kind'> };

const whole = (random: SeededRandom): number => (random.chance(0.1) ? Number.MAX_SAFE_INTEGER : random.int(2 ** 40));
const bool = (random: SeededRandom): boolean => random.chance(0.5);
const position = (random: SeededRandom): Position => ({ epoch: whole(random), index: whole(random) });
const id = (random: SeededRandom): number => 1 + random.int(65_535);
const hex = (random: SeededRandom): string => random.int(2 ** 40).toString(16);
const list = <T>(random: SeededRandom, max: number, make: () => T): T[] =>
  Array.from({ length: random.int(max + 1) }, make);
const batch = (random: SeededRandom) =>
  random.chance(0.2)
    ? aBatch(nothingBefore, e(1 + random.int(9), 1), 'barrier')
    : aBatch(nothingBefore, e(1 + random.int(9), 1), [
        aWrite({ contents: list(random, 3, () => hex(random)).concat('x'), ...(bool(random) && { key: hex(random) }) }),
      ]);

const makers: Makers = {
  hello: (d) => ({
    version: d.int(65_536),
    clusterId: bool(d) ? null : hex(d),
    from: id(d),
    incarnation: hex(d),
    boot: whole(d),
    connection: whole(d),
    membership: list(d, maxVoters, () => id(d)),
    priority: d.int(2001) - 1000,
    maxFrameBytes: d.int(2 ** 32),
    memoryLost: bool(d),
    about: { release: hex(d), address: hex(d), format: 2 + d.int(60_000) },
  }),
  proposal: (d) => ({ clusterId: hex(d), roster: new Map(list(d, maxVoters, () => [id(d), hex(d)] as const)) }),
  voters: (d) => ({
    revision: whole(d),
    voters: list(d, 2 * maxVoters, () => ({ id: id(d), address: `${hex(d)}:1` })),
  }),
  greeted: (d) => ({ epoch: whole(d), appended: whole(d), last: whole(d) }),
  ping: (d) => ({
    sentAt: d.next() * 1e9,
    echo: bool(d) ? -1 : d.next() * 1e9,
    heldMs: d.next() * 1e3,
    receiving: bool(d),
    quorumConnected: bool(d),
    unelectable: d.pick(unelectableReasons),
    leading: whole(d),
    promised: whole(d),
    seenEpoch: whole(d),
    commit: whole(d),
    position: position(d),
    readRound: whole(d),
    confirmEpoch: whole(d),
    confirmRound: whole(d),
    start: whole(d),
    space: bool(d) ? null : { log: whole(d), free: whole(d) },
  }),
  probe: (d) => ({ nonce: whole(d) }),
  probeOk: (d) => ({ nonce: whole(d), seenEpoch: whole(d) }),
  probeNo: (d) => ({ nonce: whole(d), reason: d.pick(probeNoReasons), seenEpoch: whole(d) }),
  prepare: (d) => ({ epoch: whole(d), handover: bool(d) ? null : { epoch: whole(d), by: id(d) } }),
  promise: (d) => ({ epoch: whole(d), position: position(d), configuration: formedWith(new Map([[id(d), 'a disk']])) }),
  nack: (d) => ({ refused: whole(d), seenEpoch: whole(d), leaderEpoch: whole(d) }),
  fetch: (d) => ({ epoch: whole(d), after: position(d) }),
  fetchBack: (d) => ({ epoch: whole(d), hint: position(d) }),
  gone: (d) => ({ epoch: whole(d) }),
  data: (d) => ({ epoch: whole(d), after: position(d), more: bool(d), batch: batch(d) }),
  append: (d) => ({
    epoch: whole(d),
    previous: position(d),
    commit: whole(d),
    readRound: whole(d),
    quiet: bool(d),
    batch: bool(d) ? null : batch(d),
  }),
  ack: (d) => ({ epoch: whole(d), match: whole(d), readRound: whole(d), learner: bool(d) }),
  reject: (d) => ({ epoch: whole(d), hint: position(d) }),
  forward: (d) => ({
    epoch: whole(d),
    writes: list(d, 4, () => ({
      firstTry: whole(d),
      write: aWrite({ n: whole(d), ...(bool(d) && { key: hex(d) }) }),
    })),
  }),
  forwardOk: (d) => ({
    results: list(d, 4, () => ({
      n: whole(d),
      firstId: whole(d),
      firstLamport: whole(d),
      earlier: bool(d) ? null : { origin: id(d), seen: whole(d), physicalSeconds: d.next() * 1e9 },
    })),
  }),
  forwardNo: (d) => {
    const certain = bool(d);
    const reason = d.pick([...refusals, 'keysFull' as const]);
    return { ns: list(d, 4, () => whole(d)), certain: certain || /overloaded|keysFull/.test(reason), reason };
  },
  withdraw: (d) => ({ n: whole(d) }),
  handover: (d) => ({ epoch: whole(d) }),
  readIndex: (d) => ({ nonce: whole(d), epoch: d.next() < 0.5 ? null : whole(d) }),
  readIndexOk: (d) => ({ nonce: whole(d), epoch: whole(d), index: whole(d) }),
  readIndexNo: (d) => ({ nonce: whole(d) }),
  ask: (d) => ({
    nonce: whole(d),
    order: {
      revision: bool(d) ? null : whole(d),
      change: bool(d) ? { format: 2 } : { voters: [{ id: id(d) }, { id: id(d), disk: hex(d) }] },
    },
  }),
  told: (d) => ({
    nonce: whole(d),
    answer: d.pick([
      { kind: 'notLeader' },
      { kind: 'done', revision: whole(d) },
      { kind: 'refused', code: 'CLUSTER_CHANGED', reason: hex(d) },
    ] as const),
  }),
  watch: (d) => ({ wanted: { trace: bool(d), actors: bool(d), oneOf: 1 + d.int(maxOneOf) } }),
  view: (d) => ({ bytes: Buffer.from(list(d, 60, () => d.int(256))) }),
  recall: (d) => ({ nonce: d.int(1e9), part: d.int(9), question: 'all of today' }),
  recalled: (d) => ({
    nonce: d.int(1e9),
    part: d.int(9),
    parts: 9,
    heardAt: d.int(1e9) / 7,
    saidAt: d.int(1e9) / 7,
    bytes: Buffer.from(list(d, 60, () => d.int(256))),
  }),
  doubled: (d) => ({ node: id(d), first: 'here, process 1', second: 'there', toSecond: bool(d) }),
  sighted: (d) => ({ boot: d.int(1e12), index: d.int(1e9) }),
  holding: (d) => ({ index: d.int(1e9) }),
};
const kinds = Object.keys(makers) as FrameKind[];

function aFrame(kind: FrameKind, random: SeededRandom): Frame {
  return { kind, ...makers[kind](random) } as Frame;
}
const encode = (frame: Frame, lamport = 77): Buffer => Buffer.from(encodeFrame(frame as never, lamport));

Frames('every kind of frame round-trips with its Lamport time', () => {
  const random = new SeededRandom('frames');
  for (const kind of kinds) {
    for (let i = 0; i < 100; i++) {
      const frame = aFrame(kind, random);
      const lamport = whole(random);
      assert.equal(decodeFrame(encode(frame, lamport)), { frame, lamport }, kind);
    }
  }
});

Frames('any single flipped bit makes a frame malformed', () => {
  const random = new SeededRandom('flips');
  for (const kind of kinds) {
    for (let i = 0; i < 3; i++) {
      const bytes = encode(aFrame(kind, random));
      for (let bit = 0; bit < bytes.length * 8; bit++) {
        bytes[bit >> 3] = (bytes[bit >> 3] as number) ^ (1 << (bit & 7));
        assert.is(decodeFrame(bytes), 'malformed', `${kind}, bit ${bit}`);
        bytes[bit >> 3] = (bytes[bit >> 3] as number) ^ (1 << (bit & 7));
      }
    }
  }
});

Frames('a frame whose kind was changed is malformed', () => {
  const random = new SeededRandom('kinds');
  for (const kind of kinds) {
    const bytes = encode(aFrame(kind, random));
    const code = bytes[0] as number;
    for (let other = 0; other < 256; other++) {
      if (other === code) continue;
      bytes[0] = other;
      assert.is(decodeFrame(bytes), 'malformed', `${kind} as ${other}`);
    }
  }
});

Frames('a truncated or extended frame is malformed', () => {
  const random = new SeededRandom('cuts');
  for (const kind of kinds) {
    for (let i = 0; i < 3; i++) {
      const bytes = encode(aFrame(kind, random));
      for (let length = 0; length < bytes.length; length++)
        assert.is(
          decodeFrame(Buffer.from(bytes.subarray(0, length))),
          'malformed',
          `${kind}, ${length} of ${bytes.length}`,
        );
      assert.is(decodeFrame(Buffer.concat([bytes, Buffer.alloc(1)])), 'malformed', kind);
    }
  }
});

Frames('decoding random bytes neither throws nor hangs', () => {
  const random = new SeededRandom('noise');
  for (let i = 0; i < 20_000; i++) {
    const bytes = Buffer.from(Array.from({ length: random.int(80) }, () => random.int(256)));
    if (bytes.length > 0 && random.chance(0.9)) bytes[0] = 1 + random.int(41);
    assert.is(decodeFrame(bytes), 'malformed');
  }
});

/** Unlike a flipped bit, these frames have a correct checksum, but their fields exceed the limits. */
Frames('a frame with too long a list is malformed', () => {
  const write = { write: aWrite(), firstTry: 0 };
  const tooLong: readonly Frame[] = [
    { kind: 'hello', ...makers.hello(new SeededRandom(1)), membership: Array<number>(maxMembers + 1).fill(1) },
    { kind: 'proposal', clusterId: 'c', roster: new Map(Array.from({ length: maxVoters + 1 }, (_, i) => [i, 'i'])) },
    { kind: 'voters', revision: 1, voters: Array(2 * maxVoters + 1).fill({ id: 1, address: 'a:1' }) },
    { kind: 'forward', epoch: 1, writes: Array(maxForwarded + 1).fill(write) },
    { kind: 'forwardNo', ns: Array<number>(maxForwarded + 1).fill(1), certain: true, reason: 'notLeader' },
    { kind: 'forwardOk', results: Array(maxForwarded + 1).fill({ n: 1, firstId: 1, firstLamport: 1, earlier: null }) },
  ];
  for (const frame of tooLong) assert.is(decodeFrame(encode(frame)), 'malformed', frame.kind);
});

Frames('a frame with too long a string is malformed', () => {
  const hello = makers.hello(new SeededRandom(1));
  const long = 'x'.repeat(65);
  assert.is(decodeFrame(encode({ kind: 'hello', ...hello, incarnation: long })), 'malformed');
  assert.is(decodeFrame(encode({ kind: 'hello', ...hello, clusterId: long })), 'malformed');
  assert.is(decodeFrame(encode({ kind: 'proposal', clusterId: long, roster: new Map() })), 'malformed');
});

Frames('a frame that lists a voter without a valid id or address is malformed', () => {
  const told = (id: number, address: string) =>
    decodeFrame(encode({ kind: 'voters', revision: 1, voters: [{ id, address }] }));
  assert.is.not(told(1, 'x'.repeat(maxAddressBytes)), 'malformed');
  assert.is(told(1, 'x'.repeat(maxAddressBytes + 1)), 'malformed');
  assert.is(told(1, ''), 'malformed');
  assert.is(told(0, 'a:1'), 'malformed');
});

Frames('a frame with too large a view or an invalid trace sampling rate is malformed', () => {
  const view = (bytes: number) => decodeFrame(encode({ kind: 'view', bytes: Buffer.alloc(bytes, ' ') }));
  assert.is.not(view(maxViewBytes), 'malformed');
  assert.is(view(maxViewBytes + 1), 'malformed');
  const watch = (oneOf: number) =>
    decodeFrame(encode({ kind: 'watch', wanted: { trace: true, actors: false, oneOf } }));
  assert.is.not(watch(maxOneOf), 'malformed');
  assert.is(watch(maxOneOf + 1), 'malformed');
  assert.is(watch(0), 'malformed');
});

Frames('a frame with a number that is not a safe integer is malformed', () => {
  for (const epoch of [-1, 0.5, Number.NaN, 2 ** 53]) {
    assert.is(decodeFrame(encode({ kind: 'handover', epoch })), 'malformed', String(epoch));
    assert.is(decodeFrame(encode({ kind: 'handover', epoch: 1 }, epoch)), 'malformed', `Lamport time ${epoch}`);
  }
});

Frames('a FORWARD keeps its writes in order, each with its tag and key', () => {
  const writes = [1, 2, 3].map((n) => ({
    firstTry: n * 10,
    write: aWrite({ n, key: `key ${n}`, contents: ['a', 'b'] }),
  }));
  const read = decodeFrame(encode({ kind: 'forward', epoch: 5, writes }));
  if (read === 'malformed' || read.frame.kind !== 'forward') throw new Error('malformed');
  assert.equal(read.frame.writes, writes);
});

Frames.run();
