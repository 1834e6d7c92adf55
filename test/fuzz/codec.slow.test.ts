/** Fuzzes the decoders for peer frames and disk records with intact, altered, truncated and spliced input, and with noise. */
import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeBatch, encodeBatch } from '../../protocol/formats/batch.ts';
import { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';
import { decodeFrame, encodeFrame } from '../../protocol/formats/frameCodec.ts';
import type { Frame } from '../../protocol/formats/frames.ts';
import { decodeSlot, encodeSlot, type Identity, slotBytes } from '../../protocol/formats/identityRecord.ts';
import { encodeWrite, readWrite } from '../../protocol/formats/write.ts';
import { dataBatch, encodedWrite, frameDraw, frameOf, kinds, nodeId, whole, writeDraw } from './frameDraws.ts';
import { anyDamage, damaged, damageInPlace, holds, record } from './property.ts';

const encode = (frame: Frame, lamport = 1): Buffer => Buffer.from(encodeFrame(frame as never, lamport));
const noise = fc.oneof(fc.uint8Array({ maxLength: 64 }), fc.uint8Array({ maxLength: 5000 })).map(Buffer.from);
const damages = fc.array(anyDamage, { minLength: 1, maxLength: 3 });

// ------------------------------------------------------------------------------------------------- bytes, readers

type Field = {
  readonly as: 'u8' | 'u16' | 'u32' | 'f64' | 'varint' | 'bool' | 'text' | 'bytes';
  readonly value: never;
};
const field = fc.oneof(
  record({ as: fc.constant('u8'), value: fc.nat(255) }),
  record({ as: fc.constant('bool'), value: fc.boolean() }),
  record({ as: fc.constant('u16'), value: fc.nat(65_535) }),
  record({ as: fc.constant('u32'), value: fc.nat(2 ** 32 - 1) }),
  record({ as: fc.constant('f64'), value: fc.double() }),
  record({ as: fc.constant('varint'), value: whole }),
  record({ as: fc.constant('text'), value: fc.string({ unit: 'grapheme' }) }),
  record({ as: fc.constant('bytes'), value: fc.uint8Array().map(Buffer.from) }),
) as fc.Arbitrary<Field>;
const fields = fc.array(field, { maxLength: 12 });

const Bytes = suite('any bytes: readers');

Bytes('return what the writers wrote', async () => {
  await holds(
    fc.property(fields, (written) => {
      const out = new ByteWriter(1);
      for (const { as, value } of written) out[as](value);
      const from = new ByteReader(out.finish());
      assert.equal(
        written.map(({ as }) => from[as]()),
        written.map(({ value }) => value),
      );
      assert.ok(from.done);
    }),
  );
});
Bytes('never throw or read past the end, and return nothing after an error', async () => {
  await holds(
    fc.property(noise, fields, (bytes, wanted) => {
      const from = new ByteReader(bytes);
      for (const { as } of wanted) {
        const wasOk = from.ok;
        const value = from[as]();
        assert.ok(from.at <= bytes.length);
        if (!wasOk) assert.ok(!value || (value as Buffer).length === 0, `${as} after a fault`);
        if (as === 'bytes') assert.ok((value as Buffer).buffer === bytes.buffer || (value as Buffer).length === 0);
      }
    }),
  );
});
Bytes('reject NaN and infinities where a finite number is required', async () => {
  await holds(
    fc.property(fc.double(), (value) => {
      const from = new ByteReader(new ByteWriter().f64(value).finish());
      const read = from.finite();
      assert.is(from.ok, Number.isFinite(value));
      if (from.ok) assert.is(read, value);
    }),
  );
});
Bytes('accept only the canonical encoding of a varint', async () => {
  await holds(
    fc.property(fc.array(fc.constantFrom(0, 1, 0x7f, 0x80, 0x81, 0xff), { minLength: 1, maxLength: 10 }), (bytes) => {
      const from = new ByteReader(Buffer.from(bytes));
      const value = from.varint();
      if (from.ok) assert.equal(new ByteWriter().varint(value).finish(), Buffer.from(bytes.slice(0, from.at)));
    }),
  );
});
Bytes.run();

// ---------------------------------------------------------------------------------------------------------- frames

const Frames = suite('any bytes: frames');

for (const kind of kinds) {
  Frames(`of kind ${kind} survive a round trip`, async () => {
    await holds(
      fc.property(frameOf(kind), whole, (frame, lamport) => {
        const bytes = encode(frame, lamport);
        const read = decodeFrame(bytes);
        assert.equal(read, { frame, lamport });
        if (read !== 'malformed')
          assert.ok(encode(read.frame, read.lamport).equals(bytes), 'and are spelt as they were');
      }),
      0.5,
    );
  });
}
Frames('that were altered, truncated or extended are malformed', async () => {
  await holds(
    fc.property(frameDraw, damages, (frame, what) => {
      const bytes = encode(frame);
      const changed = damaged(bytes, what);
      if (!changed.equals(bytes)) assert.is(decodeFrame(changed), 'malformed');
    }),
    5,
  );
});
Frames('spliced from two others are malformed, wherever the cut is', async () => {
  const sameKind = fc.constantFrom(...kinds).chain((kind) => fc.tuple(frameOf(kind), frameOf(kind)));
  await holds(
    fc.property(fc.oneof(sameKind, fc.tuple(frameDraw, frameDraw)), ([a, b]) => {
      const [first, second] = [encode(a), encode(b)];
      for (let cut = 0; cut <= first.length; cut++) {
        for (const at of [cut, cut + second.length - first.length]) {
          const spliced = Buffer.concat([first.subarray(0, cut), second.subarray(Math.max(0, at))]);
          if (spliced.equals(first) || spliced.equals(second)) continue;
          assert.is(decodeFrame(spliced), 'malformed', `cut at ${cut}, ${at}`);
        }
      }
    }),
    0.5,
  );
});
Frames('and batches with non-finite times are malformed, because one would corrupt every average', async () => {
  const endless = fc.constantFrom(Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY);
  await holds(
    fc.property(frameOf('ping'), fc.constantFrom('sentAt', 'echo', 'heldMs'), endless, (ping, name, value) => {
      assert.is(decodeFrame(encode({ ...ping, [name]: value } as Frame)), 'malformed');
    }),
    0.2,
  );
  await holds(
    fc.property(writeDraw, endless, (write, physicalSeconds) => {
      const bytes = encodeWrite({ ...write, physicalSeconds });
      const encoded = { bytes, tag: write.tag, count: write.contents.length };
      const result = { n: 1, firstId: 1, firstLamport: 1, earlier: { origin: 1, seen: 1, physicalSeconds } };
      const forwarded = { firstTry: 0, write: encoded };
      assert.is(decodeFrame(encode({ kind: 'forward', epoch: 1, writes: [forwarded] })), 'malformed');
      assert.is(decodeFrame(encode({ kind: 'forwardOk', results: [result] })), 'malformed');
    }),
    0.2,
  );
});
Frames('are never found in noise', async () => {
  await holds(
    fc.property(noise, (bytes) => {
      assert.is(decodeFrame(bytes), 'malformed');
    }),
    5,
  );
});

/** Puts valid checksums on altered bytes, as a buggy peer could. */
function resealed(bytes: Buffer): Buffer {
  const from = 5;
  for (let end = from; end <= bytes.length; end++) {
    // Only the decoder knows where the fields end, so try every possible end.
    bytes.writeUInt32BE(crc32(bytes.subarray(from, end), bytes[0]), 1);
    if (decodeFrame(bytes) !== 'malformed') break;
  }
  return bytes;
}

Frames(
  'with a valid checksum but invalid content never throw, and use memory in proportion to their size',
  async () => {
    await holds(
      fc.property(frameDraw, fc.array(damageInPlace, { minLength: 1, maxLength: 3 }), (frame, what) => {
        const bytes = damaged(encode(frame), what).subarray(0, 600);
        if (bytes.length < 13) return;
        const sealed = resealed(bytes);
        let read: ReturnType<typeof decodeFrame> = 'malformed';
        const allocated = allocatedBy(() => {
          read = decodeFrame(sealed);
        });
        assert.ok(
          allocated <= (frame.kind === 'append' || frame.kind === 'data' ? bytes.length : 0),
          'a decoder copies only a batch',
        );
        if ((read as typeof read | object) !== 'malformed')
          assert.ok(leavesOf(read) <= 64 + bytes.length, 'list of nothing');
      }),
      2,
    );
  },
);

/** Counts the bytes of the buffers that `act` allocates. */
function allocatedBy(act: () => void): number {
  const { alloc, allocUnsafe, allocUnsafeSlow, concat } = Buffer;
  let bytes = 0;
  Object.assign(Buffer, {
    alloc: (size: number, ...more: []) => {
      bytes += size;
      return alloc(size, ...more);
    },
    allocUnsafe: (size: number) => {
      bytes += size;
      return allocUnsafe(size);
    },
    allocUnsafeSlow: (size: number) => {
      bytes += size;
      return allocUnsafeSlow(size);
    },
    concat: (list: readonly Uint8Array[], ...more: []) => {
      bytes += list.reduce((sum, { length }) => sum + length, 0);
      return concat(list, ...more);
    },
  });
  try {
    act();
  } finally {
    Object.assign(Buffer, { alloc, allocUnsafe, allocUnsafeSlow, concat });
  }
  return bytes;
}

/** Counts the values in a nested structure. */
function leavesOf(value: unknown): number {
  if (Buffer.isBuffer(value) || typeof value !== 'object' || value === null) return 1;
  return Object.values(value).reduce((sum: number, member) => sum + leavesOf(member), 1);
}
Frames.run();

// --------------------------------------------------------------------------------------------------------- batches

const Batches = suite('any bytes: batches');

Batches('return the writes that they were built from', async () => {
  await holds(
    fc.property(fc.array(writeDraw, { minLength: 1, maxLength: 4 }), whole, (writes, firstId) => {
      const encoded = writes.map((write) => ({
        bytes: encodeWrite(write),
        tag: write.tag,
        count: write.contents.length,
        ...(write.key && { key: write.key }),
        ...(write.run && { run: write.run }),
      }));
      const count = writes.reduce((sum, { contents }) => sum + contents.length, 0);
      const header = { epoch: 1, type: 'data', baseIndex: 1, baseLamport: 1, firstId, count } as const;
      const read = decodeBatch(encodeBatch(header, encoded).bytes);
      if (read === 'malformed') throw new Error('malformed');
      assert.equal(
        [...read.writes()].map(({ write }) => write),
        writes,
      );
      assert.is(
        read.hasKeys,
        writes.some(({ key, run }) => key !== undefined || run !== undefined),
      );
    }),
  );
});
Batches('that were altered are malformed', async () => {
  await holds(
    fc.property(dataBatch, damages, fc.boolean(), ({ bytes }, what, deep) => {
      const changed = damaged(bytes, what);
      if (!changed.equals(bytes)) assert.is(decodeBatch(changed, deep), 'malformed');
    }),
    5,
  );
});
Batches('that were altered and checksummed again are either malformed or canonically encoded', async () => {
  await holds(
    fc.property(dataBatch, fc.array(damageInPlace, { minLength: 1, maxLength: 2 }), (batch, what) => {
      const bytes = damaged(batch.bytes, what);
      bytes.writeUInt32BE(bytes.length, 0);
      bytes.writeUInt32BE(crc32(bytes.subarray(8)), 4);
      const read = decodeBatch(bytes);
      if (read === 'malformed') return;
      const writes = [...read.writes()].map(({ write }) => ({
        bytes: encodeWrite(write),
        tag: write.tag,
        count: write.contents.length,
        ...(write.key && { key: write.key }),
        ...(write.run && { run: write.run }),
      }));
      const { epoch, type, baseIndex, baseLamport, firstId, count } = read;
      const again = encodeBatch({ epoch, type, baseIndex, baseLamport, firstId, count }, writes);
      assert.ok(again.bytes.equals(bytes));
    }),
    10,
  );
});
Batches('never read a write beyond its end', async () => {
  await holds(
    fc.property(encodedWrite, damages, (write, what) => {
      const bytes = damaged(write.bytes, what);
      const from = new ByteReader(bytes);
      const { contents } = readWrite(from);
      assert.ok(contents.length <= bytes.length);
      assert.ok(from.at <= bytes.length);
    }),
    2,
  );
});
Batches.run();

// -------------------------------------------------------------------------------------------------------- identity

const identity: fc.Arbitrary<Identity> = record({
  clusterId: fc.option(fc.string({ minLength: 1, maxLength: 64 })),
  nodeId,
  incarnation: fc.string({ minLength: 1, maxLength: 64 }),
  roster: fc.option(
    fc
      .array(fc.tuple(nodeId, fc.string({ minLength: 1, maxLength: 64 })), { maxLength: 7 })
      .map((pairs) => new Map(pairs)),
  ),
  membership: fc.array(nodeId, { maxLength: 7 }),
  promised: whole,
  promisedTo: fc.option(fc.string({ minLength: 1, maxLength: 64 })),
  boot: whole,
  damaged: fc.boolean(),
});
const slot = record({ sequence: whole, identity });

const Slots = suite('any bytes: identity');

Slots('survives a round trip', async () => {
  await holds(
    fc.property(slot, (written) => {
      assert.equal(decodeSlot(encodeSlot(written)), written);
    }),
  );
});
Slots('that was altered is malformed, unless the change is past its end', async () => {
  await holds(
    fc.property(slot, damages, (written, what) => {
      const bytes = encodeSlot(written);
      const end = 24 + bytes.readUInt32BE(12);
      const changed = Buffer.concat([damaged(bytes.subarray(0, end + 8), what), Buffer.alloc(slotBytes)]).subarray(
        0,
        slotBytes,
      );
      const read = decodeSlot(changed);
      const isWhole = changed.subarray(0, end).equals(bytes.subarray(0, end));
      if (isWhole) assert.equal(read, written);
      else assert.ok(read === 'malformed' || (read === 'blank' && changed.every((byte) => byte === 0)), `${read}`);
    }),
    2,
  );
});
Slots('with a valid checksum but arbitrary content is either a well-formed identity or malformed', async () => {
  const json = fc.oneof(
    fc.json(),
    record({ identity: fc.object() }).map((value) => JSON.stringify(value)),
  );
  const changedJson = fc.tuple(slot, fc.array(damageInPlace, { minLength: 1, maxLength: 2 })).map(([written, what]) => {
    const bytes = encodeSlot(written);
    return damaged(bytes.subarray(24, 24 + bytes.readUInt32BE(12)), what);
  });
  await holds(
    fc.property(fc.oneof(json.map(Buffer.from), changedJson), fc.double(), (text, sequence) => {
      const bytes = encodeSlot({ sequence: 1, identity: aNode });
      const fits = text.subarray(0, slotBytes - 24);
      bytes.fill(0, 24);
      fits.copy(bytes, 24);
      bytes.writeUInt32BE(fits.length, 12);
      bytes.writeDoubleBE(sequence, 16);
      bytes.writeUInt32BE(crc32(bytes.subarray(8, 24 + fits.length)), 4);
      const read = decodeSlot(bytes);
      if (typeof read === 'string') return;
      assert.equal(decodeSlot(encodeSlot(read)), read);
    }),
    2,
  );
});
const aNode: Identity = {
  clusterId: null,
  nodeId: 1,
  incarnation: 'i',
  roster: null,
  membership: [1],
  promised: 0,
  promisedTo: null,
  boot: 1,
  damaged: false,
};
Slots.run();
