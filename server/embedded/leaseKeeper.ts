/**
 * The part of an embedded node that knows its workers (R105). In a cluster, only a lease's deadline tells whether its worker is alive.
 * Here the node watches each embedded instance, so:
 *
 * - The leases of an instance that is gone end at once.
 * - A living instance keeps the leases that it has reported, although it does not renew them, for example at a breakpoint.
 * - A lease whose response was lost with the previous node is released, once its instance has confirmed that it does not have it.
 *
 * It uses only ports, so the simulator runs it too.
 */

import type { StreamsFacade } from '../../actors/facade.ts';
import type { Clock, LeaseHolders } from '../../actors/ports.ts';
import type { Lease } from '../../database/schema/groupRows.ts';
import { openingOf } from '../../database/schema/holders.ts';
import { endLeases, leasesIn, mayHaveLease } from './goneLeases.ts';
import type { HeldLeases } from './heldLeases.ts';

export interface InstanceWatcher {
  hear(heldLeases: HeldLeases): void;
  gone(): void;
}

export interface KeeperPorts {
  /** The id of the instance that runs this node. */
  readonly self: string;
  readonly clock: Clock;
  watch(instance: string, watcher: InstanceWatcher): void;
  /** Whether the instance was asked to stop, so that its end is no crash. */
  wasStopping(instance: string): boolean;
  /** Whether its process has outlived that stop, so that a handler which ignored its signal may still be running. */
  livesOn(instance: string): boolean;
  /** Says that `wasStopping` is not needed for this instance any more. */
  forget(instance: string): void;
}

/** A claim of the dead instance may still have been on its way to a commit, so its leases are looked for once more. */
const secondLookMs = 500;
/** A stopped process says nothing, and must not delay the start for longer. */
const firstWordMs = 250;

export class LeaseKeeper implements LeaseHolders {
  readonly #ports: KeeperPorts;
  /** The watched instances, each with its last report. */
  readonly #instances = new Map<string, HeldLeases | undefined>();
  /** The numbers of the leases that earlier nodes have granted to each instance, until that has confirmed which of them it has. */
  readonly #inherited = new Map<string, Set<number>>();
  #streams: StreamsFacade | undefined;

  constructor(ports: KeeperPorts) {
    this.#ports = ports;
  }

  graceMsOf(lease: Lease): number {
    const heldLeases = this.#instances.get(openingOf(lease) ?? '');
    return (!lease.isRevoked && heldLeases?.graceMsByLease.get(lease.number)) || 0;
  }

  /** Call it before the node serves any instance. Resolves with the instances that held leases, once those of the gone ones have ended. */
  async start(streams: StreamsFacade): Promise<ReadonlySet<string>> {
    const { clock, self } = this.#ports;
    this.#streams = streams;
    for (const { lease } of leasesIn(streams)) {
      const instance = openingOf(lease);
      if (instance === undefined) continue;
      this.#inherited.getOrInsertComputed(instance, () => new Set()).add(lease.number);
    }
    const holders = new Set(this.#inherited.keys());
    let timer: unknown;
    const silence = new Promise<void>((resolve) => (timer = clock.setTimeout(resolve, firstWordMs)));
    await Promise.all([self, ...holders].map((instance) => this.follow(instance, silence)));
    clock.clearTimeout(timer);
    return holders;
  }

  /** Watches an instance from now on. Resolves when it has reported, when its leases have ended, or after `silence`. */
  follow(instance: string, silence?: Promise<void>): Promise<void> {
    if (this.#instances.has(instance)) return Promise.resolve();
    this.#instances.set(instance, undefined);
    return new Promise((resolve) => {
      let isGone = false;
      void silence?.then(() => isGone || resolve());
      this.#ports.watch(instance, {
        hear: (heldLeases) => {
          this.#receive(instance, heldLeases);
          resolve();
        },
        gone: () => {
          isGone = true;
          resolve(this.#bury(instance));
        },
      });
    });
  }

  #receive(instance: string, heldLeases: HeldLeases): void {
    this.#instances.set(instance, heldLeases);
    const inherited = this.#inherited.get(instance);
    if (!inherited || heldLeases.caughtUpWith !== this.#ports.self) return;
    this.#inherited.delete(instance);
    // A revoked lease keeps the place of a handler that is still running (R88).
    const isUnknown = ({ number, isRevoked }: Lease): boolean =>
      inherited.has(number) && !isRevoked && !heldLeases.graceMsByLease.has(number);
    void this.#end(isUnknown, false);
  }

  async #bury(instance: string): Promise<void> {
    const { clock } = this.#ports;
    const hasCrashed = !this.#ports.wasStopping(instance);
    const isMeant = (lease: Lease): boolean => openingOf(lease) === instance;
    const end = (): Promise<void> => {
      // A revoked lease keeps the place of such a handler (R88).
      const sparesRevoked = !hasCrashed && this.#ports.livesOn(instance);
      return this.#end((lease) => isMeant(lease) && !(lease.isRevoked && sparesRevoked), hasCrashed);
    };
    const lookAgain = async (): Promise<void> => {
      await end();
      // The next node must know about the stop too, if this one could not write.
      if (!mayHaveLease(this.#streams as StreamsFacade, isMeant)) this.#ports.forget(instance);
    };
    this.#instances.delete(instance);
    this.#inherited.delete(instance);
    await end();
    clock.setTimeout(() => void lookAgain(), secondLookMs);
  }

  #end(isMeant: (lease: Lease) => boolean, hasCrashed: boolean): Promise<void> {
    return endLeases(this.#streams as StreamsFacade, isMeant, hasCrashed);
  }
}
