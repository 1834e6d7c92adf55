/** The part of a ping from which the nodes tell who is fit, and what time it is (R100, R101). */
import { causes, type Lapse, type Symptom, symptomCauses } from '../election/fitness.ts';
import type { NodeId } from '../epoch.ts';
import type { ByteReader, ByteWriter } from './bytes.ts';

export const maxLapses = 32;

export interface Vitals {
  /** The sender's own wall clock, and how far that is ahead of the agreed time, if it knows one. */
  readonly wallMs: number;
  readonly aheadMs: number | null;
  /** The median of its recent writes, or null if there were too few. */
  readonly writeMs: number | null;
  /** The longest of its pauses, if they recur, and otherwise 0. */
  readonly pauseMs: number;
  readonly symptom: Symptom | null;
  readonly lapses: readonly NodeLapse[];
}
export interface NodeLapse extends Lapse {
  readonly id: NodeId;
}

export function writeVitals(out: ByteWriter, { wallMs, aheadMs, writeMs, pauseMs, symptom, lapses }: Vitals): void {
  out.f64(wallMs).f64(pauseMs);
  for (const ms of [aheadMs, writeMs]) {
    out.bool(ms !== null);
    if (ms !== null) out.f64(ms);
  }
  out.bool(symptom !== null);
  if (symptom) out.u8(symptomCauses.indexOf(symptom.cause)).f64(symptom.ms).f64(symptom.othersMs);
  out.u8(lapses.length);
  for (const { id, count, cause, agoMs } of lapses) out.u16(id).varint(count).u8(causes.indexOf(cause)).f64(agoMs);
}

export function readVitals(from: ByteReader): Vitals {
  const readSymptom = (): Symptom => ({ cause: from.oneOf(symptomCauses), ms: from.finite(), othersMs: from.finite() });
  const readLapse = (): NodeLapse => ({
    id: from.u16(),
    count: from.varint(),
    cause: from.oneOf(causes),
    agoMs: from.finite(),
  });
  return {
    wallMs: from.finite(),
    pauseMs: from.finite(),
    aheadMs: from.bool() ? from.finite() : null,
    writeMs: from.bool() ? from.finite() : null,
    symptom: from.bool() ? readSymptom() : null,
    lapses: Array.from({ length: from.u8() }, readLapse),
  };
}
