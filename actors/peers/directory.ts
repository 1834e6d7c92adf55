/**
 * Directory: peer discovery. It tracks the addresses of other nodes and tells peers who the voters are, so that a new node
 * finds the leader no matter which member its PEERS setting names.
 *
 *   newcomer --HELLO--> any member --VOTERS--> newcomer --HELLO--> the leader
 *
 * - The founders of the cluster find each other through PEERS. They are sent nothing as long as all voters are founders.
 * - A peer gets the voter list when it connects, and again when the list changes. VOTERS has no reply, so it cannot loop.
 * - For a connected peer, the address from its own handshake wins. For others we may know several addresses and try them in
 *   turn.
 */

import type { NodeId } from '../../protocol/epoch.ts';
import type { FrameOf } from '../../protocol/formats/frames.ts';
import type { Configuration, Incarnation, Roster } from '../../protocol/membership/configuration.ts';
import type { DirectoryEvent } from '../runtime/events.ts';
import { send } from '../runtime/post.ts';
import { type Scope, type ServiceLogic, service, tell } from '../runtime/system.ts';

/** The known addresses of each node as `host:port`, newest first. */
export type Addresses = Map<NodeId, readonly string[]>;

export interface DirectoryInput {
  readonly self: NodeId;
  /** The directory writes this map, and the links read it when they dial. */
  readonly addresses: Addresses;
  readonly roster: Roster | null;
  readonly configuration: Configuration;
}

const addressesMax = 3;

/**
 * Picks the address for the next dial. Each address is tried twice, because the first failure may just be the lost connection.
 */
export const addressAt = (addresses: Addresses, id: NodeId, tries: number): string => {
  const known = addresses.get(id) ?? [];
  return known[(tries >> 1) % known.length] ?? '';
};

export class Directory {
  readonly #self: NodeId;
  readonly #addresses: Addresses;
  readonly #scope: Scope;
  /** The connected peers and their disks. */
  readonly #connected = new Map<NodeId, Incarnation>();
  #founders: Roster;
  #configuration: Configuration;
  /** The last VOTERS frame that was announced, as JSON. */
  #lastAnnounced = '';

  constructor({ self, addresses, roster, configuration }: DirectoryInput, scope: Scope) {
    this.#self = self;
    this.#addresses = addresses;
    this.#scope = scope;
    this.#founders = roster ?? new Map();
    this.#configuration = configuration;
    this.#note(configuration.voters);
  }

  receive(event: DirectoryEvent): void {
    switch (event.type) {
      case 'node.bound':
        this.#founders = event.roster;
        return;
      case 'configuration.changed':
        this.#configuration = event.configuration;
        this.#find(event.configuration.voters);
        return this.#announce();
      case 'peer.connected': {
        const { peer, hello } = event;
        this.#connected.delete(peer);
        this.#note([{ id: peer, address: hello.about.address }]);
        this.#connected.set(peer, hello.incarnation);
        return this.#announce(peer);
      }
      case 'peer.disconnected':
        this.#connected.delete(event.peer);
        return;
      case 'voters.received':
        return this.#received(event.frame);
    }
  }

  /**
   * From a peer with an older configuration, we take only the addresses that we lack. We cannot ignore it altogether, because our
   * configuration may never be committed, and the peer would then have no reason to tell us again.
   */
  #received({ revision, voters }: FrameOf<'voters'>): void {
    const own = this.#configuration;
    if (revision >= own.revision) this.#find(voters);
    else this.#note(voters.filter(({ id }) => own.ids.includes(id) && !this.#addresses.has(id)));
  }

  #find(voters: FrameOf<'voters'>['voters']): void {
    this.#note(voters);
    tell(this.#scope, 'node', { type: 'peers.found', peers: voters.map(({ id }) => id) });
  }

  #note(places: FrameOf<'voters'>['voters']): void {
    for (const { id, address } of places) {
      if (address === '' || this.#connected.has(id)) continue;
      const others = (this.#addresses.get(id) ?? []).filter((other) => other !== address);
      this.#addresses.set(id, [address, ...others].slice(0, addressesMax));
    }
  }

  /** Sends the voter list to all connected peers if it has changed, and otherwise only to the peer that just connected. */
  #announce(newcomer?: NodeId): void {
    const { revision, ids } = this.#configuration;
    const voters = ids.flatMap((id) => {
      const address = id === this.#self ? '' : addressAt(this.#addresses, id, 0);
      return address === '' ? [] : [{ id, address }];
    });
    const frame: FrameOf<'voters'> = { kind: 'voters', revision, voters };
    const text = JSON.stringify(frame);
    const isNews = text !== this.#lastAnnounced;
    this.#lastAnnounced = text;
    if (voters.length === 0) return;
    for (const [peer, disk] of this.#connected)
      if ((isNews || peer === newcomer) && !this.#findsAll(peer, disk)) send(this.#scope, peer, frame);
  }

  /** Whether the peer can find every voter through its own PEERS, because it and all voters are founders. */
  #findsAll(peer: NodeId, disk: Incarnation): boolean {
    const { voters } = this.#configuration;
    const isFounder = (id: NodeId, on: Incarnation): boolean => this.#founders.get(id) === on;
    return isFounder(peer, disk) && voters.every((voter) => isFounder(voter.id, voter.disk));
  }
}

export const directory: ServiceLogic<DirectoryEvent, DirectoryInput> = service(
  (input: DirectoryInput, scope) => new Directory(input, scope),
);
