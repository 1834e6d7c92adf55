/** The part of a ping from which the nodes tell who is fit, and what time it is (R100, R101). */
import { causes, symptomCauses } from '../election/fitness.ts';
import { finite, type Layout, nullable, oneOf, struct, u16, type ValueOf, varint } from './layouts.ts';

export const maxLapses = 32;

const lapse = struct({ id: u16, count: varint, cause: oneOf(causes), agoMs: finite });
export type NodeLapse = ValueOf<typeof lapse>;

/** Unlike that of other lists, this length takes exactly one byte. */
const lapses: Layout<readonly NodeLapse[]> = {
  write(out, all) {
    out.u8(all.length);
    for (const each of all) lapse.write(out, each);
  },
  read: (from) => Array.from({ length: from.u8() }, () => lapse.read(from)),
};

export const vitalsLayout = struct({
  /** The sender's own wall clock. */
  wallMs: finite,
  /** The longest of its pauses, if they recur, and otherwise 0. */
  pauseMs: finite,
  /** How far its clock is ahead of the agreed time, if it knows one. */
  aheadMs: nullable(finite),
  /** The median of its recent writes, or null if there were too few. */
  writeMs: nullable(finite),
  symptom: nullable(struct({ cause: oneOf(symptomCauses), ms: finite, othersMs: finite })),
  lapses,
});
export type Vitals = ValueOf<typeof vitalsLayout>;
