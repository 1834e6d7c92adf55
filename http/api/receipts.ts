/** The text form of a receipt: its four numbers and a check number in base 36, so that one with a typo cannot pass for another. */
import type { Receipt } from '../../actors/protocol/groups/rows.ts';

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
const pattern = new RegExp(`^${Array(5).fill('(0|[1-9a-z][\\da-z]{0,10})').join('\\.')}$`);

/** Returns undefined unless `receiptText` would write exactly this text. */
export function parseReceipt(text: string): Receipt | undefined {
  const match = pattern.exec(text);
  if (!match) return undefined;
  const numberAt = (i: number): number => Number.parseInt(match[i] as string, 36);
  const receipt = { stream: numberAt(1), lease: numberAt(2), offset: numberAt(3), count: numberAt(4) };
  const isSafe = Math.max(receipt.stream, receipt.lease, receipt.offset, receipt.count) <= Number.MAX_SAFE_INTEGER;
  return isSafe && numberAt(5) === checkOf(receipt) ? receipt : undefined;
}
