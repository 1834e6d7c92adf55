/** The text form of a receipt: its four numbers and a check number in base 36, so that one with a typo cannot pass for another. */
import type { Receipt } from '../database/schema/groupRows.ts';

/** A prime, so that changing any one digit changes the check number. */
const modulus = 46_649;
const checkOf = ({ stream, lease, offset, count }: Receipt): number =>
  (3 * (stream % modulus) + 5 * (lease % modulus) + 7 * (offset % modulus) + 11 * (count % modulus)) % modulus;

const digits = '0123456789abcdefghijklmnopqrstuvwxyz';

/** Each job needs two receipts, and `toString(36)` takes several times as long as this. */
function base36(number: number): string {
  let text = digits[number % 36] as string;
  for (let rest = Math.floor(number / 36); rest > 0; rest = Math.floor(rest / 36)) text = digits[rest % 36] + text;
  return text;
}

export function receiptText(receipt: Receipt): string {
  const { stream, lease, offset, count } = receipt;
  return `${base36(stream)}.${base36(lease)}.${base36(offset)}.${base36(count)}.${base36(checkOf(receipt))}`;
}

/** Five numbers without leading zeros. */
const pattern = /^(?:(?:0|[1-9a-z][\da-z]{0,10})\.){4}(?:0|[1-9a-z][\da-z]{0,10})$/;
const dot = 0x2e;

/** Returns undefined unless `receiptText` would write exactly this text. */
export function parseReceipt(text: string): Receipt | undefined {
  if (!pattern.test(text)) return undefined;
  let at = 0;
  const next = (): number => {
    let number = 0;
    for (let code = text.charCodeAt(at++); code > dot; code = text.charCodeAt(at++))
      number = 36 * number + (code <= 0x39 ? code - 0x30 : code - 0x57);
    return number;
  };
  const receipt = { stream: next(), lease: next(), offset: next(), count: next() };
  const isSafe = Math.max(receipt.stream, receipt.lease, receipt.offset, receipt.count) <= Number.MAX_SAFE_INTEGER;
  return isSafe && next() === checkOf(receipt) ? receipt : undefined;
}
