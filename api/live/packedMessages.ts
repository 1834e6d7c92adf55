/**
 * The compact encoding of messages for the dashboard, with its decoder. Pure. A tick has up to fifty, and neighbors are similar.
 *
 * The encoding is lossless and keeps the order. Numbers are deltas from the previous message or from the message's own id, and
 * fields that have their usual value are omitted.
 */
import type { MessageView } from '../../actors/observation.ts';

type Steps = readonly [
  idStep: number,
  lamportStep: number,
  /** The message's id minus the newest id that its origin had seen. */
  seenBefore: number,
  msStep: number,
  origin: number,
  content: string,
  /** Present if it differs from the length of `content`, and for every violation. */
  bytes?: number,
  violation?: true,
];
/** A message stays unpacked if its timestamp is finer than a millisecond, because sums of fractions are not exact. */
export type PackedMessage = Steps | MessageView;

export function packedMessages(messages: readonly MessageView[]): readonly PackedMessage[] {
  let [lastId, lastLamport, lastMs] = [0, 0, 0];
  return messages.map((message) => {
    const { id, lamport, origin, seen, physicalSeconds, content, bytes, violation } = message;
    const ms = Math.round(physicalSeconds * 1000);
    if (ms < 0 || !Number.isSafeInteger(ms) || ms / 1000 !== physicalSeconds) return message;
    const steps = [id - lastId, lamport - lastLamport, id - seen, ms - lastMs, origin, content] as const;
    [lastId, lastLamport, lastMs] = [id, lamport, ms];
    if (violation) return [...steps, bytes, true];
    return bytes === content.length ? steps : [...steps, bytes];
  });
}

export function unpackedMessages(packed: readonly PackedMessage[]): readonly MessageView[] {
  let [id, lamport, ms] = [0, 0, 0];
  return packed.map((message) => {
    if ('id' in message) return message;
    const [idStep, lamportStep, seenBefore, msStep, origin, content, bytes = content.length, violation = false] =
      message;
    id += idStep;
    lamport += lamportStep;
    ms += msStep;
    return { id, lamport, origin, seen: id - seenBefore, physicalSeconds: ms / 1000, content, bytes, violation };
  });
}
