/** Judges and describes how long the certificate of a node is valid. Pure. */

/** The period in which every certificate of the chain is valid, in Unix milliseconds. */
export interface Validity {
  readonly from: number;
  readonly until: number;
}

export const isValidAt = ({ from, until }: Validity, now: number): boolean => from <= now && now <= until;

const warningMs = 14 * 86_400_000;
/** Tools usually renew when a third of the lifetime is left, so a short-lived certificate warns only after that. */
const warningShare = 1 / 4;

export const expiresSoon = ({ from, until }: Validity, now: number): boolean =>
  until - now < Math.min(warningMs, (until - from) * warningShare);

/** Completes a sentence that begins with "the certificate". */
export function describeValidity({ from, until }: Validity, now: number): string {
  if (now > until) return `expired at ${new Date(until).toISOString()}`;
  if (now < from) return `is not valid before ${new Date(from).toISOString()}`;
  return `is valid until ${new Date(until).toISOString()}`;
}
