/**
 * Configures how often each property runs, and with which seed. The same seed generates the same inputs, and a failure prints it.
 *
 *   FUZZ=100000 npm test -- fuzz                 the number of runs per property, instead of `runsByDefault`
 *   FUZZ_SEED=7 npm test -- fuzz                 different inputs
 *   FUZZ_SEED=7 FUZZ_PATH=12:0 npm test -- fuzz  only the shrunk failing input
 *   FUZZ_SECONDS=20 …                            a time limit per property, for a search. Without it, every run is made
 *
 * run.ts repeats one file on fresh seeds.
 */
import * as fc from 'fast-check';

const runsByDefault = 200;
const { FUZZ, FUZZ_SEED, FUZZ_PATH, FUZZ_SECONDS } = process.env;

const wholeNumber = (name: string, text: string | undefined, otherwise: number): number => {
  const value = text === undefined || text === '' ? otherwise : Number(text);
  if (!Number.isSafeInteger(value)) throw new Error(`${name}=${text} is no whole number`);
  return value;
};

const runs = wholeNumber('FUZZ', FUZZ, runsByDefault);
export const seed = wholeNumber('FUZZ_SEED', FUZZ_SEED, 1);
const seconds = wholeNumber('FUZZ_SECONDS', FUZZ_SECONDS, 0);

/** What a test file did. It sends this to run.ts, if that started it. */
export interface Effort {
  readonly inputs: number;
  readonly cpuSeconds: number;
}
let inputs = 0;
process.once('beforeExit', () => {
  const { user, system } = process.cpuUsage();
  process.send?.({ inputs, cpuSeconds: (user + system) / 1e6 } satisfies Effort);
});

/** Checks a property, or rejects with the seed, path and smallest failing input. `share` scales the number of runs. */
export function holds<T>(property: fc.Property<T>, share = 1): Promise<void> {
  return fc.assert(property, {
    seed,
    numRuns: Math.max(1, Math.ceil(runs * share)),
    plugins: [
      fc.defaultReporter({ includeErrorInReport: true }),
      fc.beforeEach(() => void inputs++),
      ...(seconds > 0 ? [fc.interruptAfterTimeLimit(seconds * 1000)] : []),
    ],
    noDefaultPlugins: true,
    ...(FUZZ_PATH !== undefined && { path: FUZZ_PATH }),
  });
}

/** Requires that more than `part` of the inputs were of the interesting kind. A fraction, because the number of runs varies. */
export function oftenEnough(found: number, drawn: number, part: number): void {
  if (found <= part * drawn) throw new Error(`only ${found} of ${drawn} that were drawn are of the kind that matters`);
}

/** Like `fc.record`, but never with a null prototype, because such objects would not equal what the decoders return. */
export const record = <T>(fields: { readonly [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> =>
  fc.record<T>(fields, { noNullPrototype: true }) as fc.Arbitrary<T>;

// --------------------------------------------------------------------------------------------------------- damage

/** Corruption of bytes in transit or on disk. Positions are fractions of the length, so that they fit any input. */
export type Damage =
  | { readonly kind: 'flip'; readonly at: number; readonly bit: number }
  | { readonly kind: 'set'; readonly at: number; readonly bytes: Uint8Array }
  | { readonly kind: 'zero'; readonly at: number; readonly length: number }
  | { readonly kind: 'copy'; readonly from: number; readonly to: number; readonly length: number }
  | { readonly kind: 'cut'; readonly at: number }
  | { readonly kind: 'drop'; readonly at: number; readonly length: number }
  | { readonly kind: 'insert'; readonly at: number; readonly bytes: Uint8Array };

/** A uniform fraction in [0, 1). `fc.double` would favour values near 0, where most doubles are. */
export const part: fc.Arbitrary<number> = fc.nat(999_999).map((value) => value / 1_000_000);
const few = fc.uint8Array({ minLength: 1, maxLength: 16 });
const run = fc.oneof(fc.integer({ min: 1, max: 16 }), fc.integer({ min: 1, max: 4096 }));

/** Corruption that preserves the length, as on a disk. */
export const damageInPlace: fc.Arbitrary<Damage> = fc.oneof(
  record({ kind: fc.constant('flip' as const), at: part, bit: fc.nat(7) }),
  record({ kind: fc.constant('set' as const), at: part, bytes: few }),
  record({ kind: fc.constant('zero' as const), at: part, length: run }),
  record({ kind: fc.constant('copy' as const), from: part, to: part, length: run }),
);
export const anyDamage: fc.Arbitrary<Damage> = fc.oneof(
  damageInPlace,
  record({ kind: fc.constant('cut' as const), at: part }),
  record({ kind: fc.constant('drop' as const), at: part, length: run }),
  record({ kind: fc.constant('insert' as const), at: part, bytes: few }),
);

const ones = fc.integer({ min: 1, max: 7 }).map((length) => new Uint8Array(length).fill(0xff));
/** Up to three damages. Some turn a varint or a fixed-width number into a huge one, such as a length that no input could have. */
export const someDamages: fc.Arbitrary<Damage[]> = fc.array(
  fc.oneof(
    { weight: 3, arbitrary: anyDamage },
    { weight: 2, arbitrary: record({ kind: fc.constant('flip' as const), at: part, bit: fc.nat(7) }) },
    {
      weight: 2,
      arbitrary: record({ kind: fc.constantFrom('insert' as const, 'set' as const), at: part, bytes: ones }),
    },
  ),
  { minLength: 1, maxLength: 3 },
);
export const anyBytes: fc.Arbitrary<Buffer> = fc
  .array(fc.oneof(fc.nat(2), fc.nat(255)), { maxLength: 60, size: 'max' })
  .map((bytes) => Buffer.from(bytes));

export function damaged(bytes: Uint8Array, damages: readonly Damage[]): Buffer {
  let out: Buffer = Buffer.from(bytes);
  for (const damage of damages) out = damagedOnce(out, damage);
  return out;
}

function damagedOnce(out: Buffer, damage: Damage): Buffer {
  const place = (share: number): number => Math.floor(share * out.length);
  switch (damage.kind) {
    case 'flip': {
      const at = place(damage.at);
      if (out.length > 0) out[at] = (out[at] as number) ^ (1 << damage.bit);
      return out;
    }
    case 'set': {
      const at = place(damage.at);
      out.set(damage.bytes.subarray(0, out.length - at), at);
      return out;
    }
    case 'zero':
      out.subarray(place(damage.at), place(damage.at) + damage.length).fill(0);
      return out;
    case 'copy':
      out.copyWithin(place(damage.to), place(damage.from), place(damage.from) + damage.length);
      return out;
    case 'cut':
      return out.subarray(0, place(damage.at));
    case 'drop':
      return Buffer.concat([out.subarray(0, place(damage.at)), out.subarray(place(damage.at) + damage.length)]);
    case 'insert':
      return Buffer.concat([out.subarray(0, place(damage.at)), damage.bytes, out.subarray(place(damage.at))]);
  }
}

// ---------------------------------------------------------------------------------------------------------- texts

/** Arbitrary UTF-16, including lone surrogates, NUL, byte order marks and other characters that trip up formats. */
export const anyText: fc.Arbitrary<string> = fc
  .array(
    fc.oneof(
      fc.integer({ min: 0x20, max: 0x7e }),
      fc.integer({ min: 0, max: 0xffff }),
      fc.integer({ min: 0xd800, max: 0xdfff }),
      fc.constantFrom(0, 8, 10, 13, 0x22, 0x5c, 0x7f, 0x85, 0x2028, 0x2029, 0xfeff, 0xfffd, 0xffff),
    ),
    { maxLength: 40 },
  )
  .map((units) => String.fromCharCode(...units));
/** Like `anyText`, but without lone surrogates. */
export const wholeText: fc.Arbitrary<string> = fc
  .oneof(anyText, fc.string({ unit: 'grapheme' }), fc.constantFrom('', '__proto__', '\u{1f600}', 'e\u0301'))
  .map((text) => text.replace(/\p{Surrogate}/gu, '\ufffd'));
