/**
 * Narrows down which message crashes a worker, while the other work goes on (R87). Pure.
 *
 * After two crashes, a message shares a quarter of the slots with the others like it. After three, it runs beside no other like it. So
 * a further crash raises the suspicion against fewer and fewer messages, and usually only the culprit has to run alone (suspects.ts).
 */
import type { Lease } from '../wire.ts';

const cooldownMsMin = 500;
const cooldownMsMax = 10_000;

export const needsShare = ({ crashes = 0, alone }: Lease): boolean => crashes >= 2 && !alone;

export class Shares {
  readonly #slots: number;
  /** The suspects that have a share, and since when. */
  readonly #admitted = new Map<Lease, number>();

  constructor(slots: number) {
    this.#slots = slots;
  }

  /** Returns false if the share for this suspect is taken. */
  admit(lease: Lease, now: number): boolean {
    const share = lease.crashes === 2 ? Math.ceil(this.#slots / 4) : 1;
    if (this.#rivalsOf(lease).length >= share) return false;
    this.#admitted.set(lease, now);
    return true;
  }
  release(lease: Lease): void {
    this.#admitted.delete(lease);
  }

  /** How long a suspect without a share should wait. Long jobs make that longer, because each return costs three writes. */
  cooldownMsFor(lease: Lease, now: number, random: number): number {
    const [oldest = now] = this.#rivalsOf(lease);
    return Math.ceil((1 + random) * Math.min(Math.max((now - oldest) / 2, cooldownMsMin), cooldownMsMax));
  }

  /** When each suspect with as many crashes was admitted, oldest first. */
  #rivalsOf({ crashes }: Lease): number[] {
    return [...this.#admitted].filter(([other]) => other.crashes === crashes).map(([, since]) => since);
  }
}
