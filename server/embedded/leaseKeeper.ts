/**
 * The part of an embedded node that knows its workers (R105). In a cluster, only a lease's deadline tells whether its worker is alive.
 * Here the node watches each opening, so:
 *
 * - The leases of an opening that is gone end at once.
 * - A living opening keeps the leases that it has reported, although it does not renew them, for example at a breakpoint.
 * - A lease whose answer died with the previous node is given back, once its opening has confirmed that it does not have it.
 *
 * It uses only ports, so the simulator runs it too.
 */

import type { Lease } from '../../actors/database/schema/groupRows.ts';
import { openingOf } from '../../actors/database/schema/holders.ts';
import type { StreamsFacade } from '../../actors/facade.ts';
import type { Clock, LeaseHolders } from '../../actors/ports.ts';
import { endLeases, leasesIn, mayHaveLease } from './goneLeases.ts';
import type { HeldLeases } from './heldLeases.ts';

export interface OpeningWatcher {
  hear(holdings: HeldLeases): void;
  gone(): void;
}

export interface KeeperPorts {
  /** The id of the opening that runs this node. */
  readonly self: string;
  readonly clock: Clock;
  watch(opening: string, watcher: OpeningWatcher): void;
  /** Whether the opening was asked to stop, so that its end is no crash. */
  wasStopping(opening: string): boolean;
  /** Whether its process has outlived that stop, so that a handler which ignored its signal may still be running. */
  livesOn(opening: string): boolean;
  /** Says that `wasStopping` is not needed for this opening any more. */
  forget(opening: string): void;
}

/** A claim of the dead opening may still have been on its way to a commit, so its leases are looked for once more. */
const secondLookMs = 500;
/** A stopped process says nothing, and must not delay the start for longer. */
const firstWordMs = 250;

export class LeaseKeeper implements LeaseHolders {
  readonly #ports: KeeperPorts;
  /** The watched openings, each with its last report. */
  readonly #openings = new Map<string, HeldLeases | undefined>();
  /** The numbers of the leases that earlier nodes have granted to each opening, until that has confirmed which of them it has. */
  readonly #inherited = new Map<string, Set<number>>();
  #streams: StreamsFacade | undefined;

  constructor(ports: KeeperPorts) {
    this.#ports = ports;
  }

  graceMsOf(lease: Lease): number {
    const holdings = this.#openings.get(openingOf(lease) ?? '');
    return (!lease.isRevoked && holdings?.graceMsByLease.get(lease.number)) || 0;
  }

  /** Call it before the node serves any opening. Resolves with the openings that held leases, once those of the gone ones have ended. */
  async start(streams: StreamsFacade): Promise<ReadonlySet<string>> {
    const { clock, self } = this.#ports;
    this.#streams = streams;
    for (const { lease } of leasesIn(streams)) {
      const opening = openingOf(lease);
      if (opening === undefined) continue;
      this.#inherited.set(opening, (this.#inherited.get(opening) ?? new Set()).add(lease.number));
    }
    const holders = new Set(this.#inherited.keys());
    let timer: unknown;
    const silence = new Promise<void>((resolve) => (timer = clock.setTimeout(resolve, firstWordMs)));
    await Promise.all([self, ...holders].map((opening) => this.follow(opening, silence)));
    clock.clearTimeout(timer);
    return holders;
  }

  /** Watches an opening from now on. Resolves when it has reported, when its leases have ended, or after `silence`. */
  follow(opening: string, silence?: Promise<void>): Promise<void> {
    if (this.#openings.has(opening)) return Promise.resolve();
    this.#openings.set(opening, undefined);
    return new Promise((resolve) => {
      let isGone = false;
      void silence?.then(() => isGone || resolve());
      this.#ports.watch(opening, {
        hear: (holdings) => {
          this.#hear(opening, holdings);
          resolve();
        },
        gone: () => {
          isGone = true;
          resolve(this.#bury(opening));
        },
      });
    });
  }

  #hear(opening: string, holdings: HeldLeases): void {
    this.#openings.set(opening, holdings);
    const inherited = this.#inherited.get(opening);
    if (!inherited || holdings.caughtUpWith !== this.#ports.self) return;
    this.#inherited.delete(opening);
    // A revoked lease keeps the place of a handler that is still running (R88).
    const isUnknown = ({ number, isRevoked }: Lease): boolean =>
      inherited.has(number) && !isRevoked && !holdings.graceMsByLease.has(number);
    void this.#end(isUnknown, false);
  }

  async #bury(opening: string): Promise<void> {
    const { clock } = this.#ports;
    const hasCrashed = !this.#ports.wasStopping(opening);
    const isMeant = (lease: Lease): boolean => openingOf(lease) === opening;
    const end = (): Promise<void> => {
      // A revoked lease keeps the place of such a handler (R88).
      const sparesRevoked = !hasCrashed && this.#ports.livesOn(opening);
      return this.#end((lease) => isMeant(lease) && !(lease.isRevoked && sparesRevoked), hasCrashed);
    };
    const lookAgain = async (): Promise<void> => {
      await end();
      // The next node must know about the stop too, if this one could not write.
      if (!mayHaveLease(this.#streams as StreamsFacade, isMeant)) this.#ports.forget(opening);
    };
    this.#openings.delete(opening);
    this.#inherited.delete(opening);
    await end();
    clock.setTimeout(() => void lookAgain(), secondLookMs);
  }

  #end(isMeant: (lease: Lease) => boolean, hasCrashed: boolean): Promise<void> {
    return endLeases(this.#streams as StreamsFacade, isMeant, hasCrashed);
  }
}
