/**
 * Finds out whether this node was started on an older copy of its own folder, such as a disk snapshot (R25a). Such a node has forgotten
 * writes that it has acknowledged, so its vote could lose them. It cannot tell that from a restart, but its peers can.
 *
 * Each node stores a *sighting* of every other voter's disk: its newest boot, and how much of the committed log it held.
 * When two nodes connect, each shows the other that sighting, before it sends any vote:
 *
 *   witness                                     node
 *      |---------- SIGHTED (boot, index) -------->|  If that boot was never its own, or its log is shorter, it stops as damaged.
 *      |<--------- HOLDING (index) ---------------|  Otherwise it answers, and again every second while its log grows.
 *
 * A sighting is replaced only by such an answer, so an older copy cannot erase the evidence against it. A copy goes unnoticed if no
 * peer that it meets has seen the disk since the copy was made.
 */

import type { Index, NodeId } from '../../protocol/epoch.ts';
import type { FrameOf, Hello } from '../../protocol/formats/frames.ts';
import type { Identity, Sighting } from '../../protocol/formats/identityRecord.ts';
import { formatOfSightings } from '../../protocol/formats/logFormats.ts';
import { tell } from '../runtime/system.ts';
import type { Core } from './core.ts';

const holdingIntervalMs = 1_000;

export class Witness {
  readonly #core: Core;
  readonly #identity: Identity;
  /** The end of the log that this boot found on the disk. */
  readonly #foundIndex: Index;
  #sightings: readonly Sighting[];
  /** The connected peers whose sighting of this node's disk has been checked. */
  readonly #witnesses = new Set<NodeId>();
  #announced = { index: 0, at: 0 };

  constructor(core: Core, identity: Identity) {
    this.#core = core;
    this.#identity = identity;
    this.#foundIndex = core.log.last.index;
    this.#sightings = identity.sightings ?? [];
  }

  connected(peer: NodeId, { incarnation, about }: Hello): void {
    if (about.format < formatOfSightings) return;
    const { boot = 0, index = 0 } = this.#sightings.find(({ disk }) => disk === incarnation) ?? {};
    this.#core.send(peer, { kind: 'sighted', boot, index });
  }

  disconnected(peer: NodeId): void {
    this.#witnesses.delete(peer);
  }

  check(peer: NodeId, sighted: FrameOf<'sighted'>): void {
    const { scope, peers } = this.#core;
    if (this.#isOlderThan(sighted)) {
      tell(scope, 'formation', { type: 'voice.lost', peers: [...peers] });
      tell(scope, 'writer', { type: 'copy.found', witness: peer, boot: sighted.boot });
      return;
    }
    this.#witnesses.add(peer);
    this.#core.send(peer, { kind: 'holding', index: this.#heldIndex });
  }

  note(peer: NodeId, { index }: FrameOf<'holding'>): void {
    const { hellos, configuration, scope } = this.#core;
    const hello = hellos.get(peer);
    if (!hello || !this.#core.votes(peer)) return;
    const others = this.#sightings.filter(({ id, disk }) => id !== peer && configuration.hasVoter(id, disk));
    this.#sightings = [...others, { id: peer, disk: hello.incarnation, boot: hello.boot, index }];
    tell(scope, 'writer', { type: 'disks.sighted', sightings: this.#sightings });
  }

  /** Runs on each heartbeat. */
  tick(): void {
    const index = this.#heldIndex;
    const at = this.#core.clock.now();
    if (index === this.#announced.index || at - this.#announced.at < holdingIntervalMs) return;
    this.#announced = { index, at };
    for (const peer of this.#witnesses) this.#core.send(peer, { kind: 'holding', index });
  }

  /** A node that has started as damaged knows already that it may lack entries. */
  #isOlderThan({ boot, index }: FrameOf<'sighted'>): boolean {
    const { damaged, boot: ownBoot, earlierBoots = [] } = this.#identity;
    if (damaged || boot === ownBoot) return false;
    const isForeignBoot = boot > (earlierBoots[0] ?? ownBoot) && !earlierBoots.includes(boot);
    return isForeignBoot || index > this.#foundIndex;
  }

  /** Entries that are both committed and durable here are never truncated. */
  get #heldIndex(): Index {
    const { commit, durable } = this.#core.log;
    return Math.min(commit, durable);
  }
}
