/** How a node stands: for the façade, and for what people see. */
import type { Epoch, Lamport, NodeId } from './protocol/epoch.ts';
import type { DiskSpace } from './protocol/frames.ts';

export type Role =
  | 'starting'
  | 'follower'
  | 'probing'
  | 'candidate'
  | 'adopting'
  | 'establishing'
  | 'leading'
  | 'draining';

export interface PeerStatus {
  readonly id: NodeId;
  /** State of the link's statechart. */
  readonly link: 'down' | 'dialling' | 'greeting' | 'up' | 'waiting';
  /** A round trip completed recently. */
  readonly up: boolean;
  /** Whether the connection is; null without one. */
  readonly encrypted: boolean | null;
  /** Its disk has no room for writes, by its last word. */
  readonly diskFull: boolean;
  /** Smoothed round trip in milliseconds; null before the first. */
  readonly rttMs: number | null;
  /** Round trip of the last ping alone, and how many pings have come back: who asks often takes each of them once. */
  readonly lastRttMs: number | null;
  readonly pingsAnswered: number;
  /** Entries behind this node's log, and for how long it has been behind; known only to a leader that has heard of it. */
  readonly lagEntries: number | null;
  readonly lagMs: number | null;
}

/** Two processes run as one node: where the one runs that was there first, and where the other. */
export interface Double {
  readonly node: NodeId;
  readonly first: string;
  readonly second: string;
}

/** A peer that knows the cluster secret, but whose greeting this node refused. */
export interface RefusedPeer {
  readonly id: NodeId;
  readonly cause:
    | 'release'
    | 'otherPeers'
    | 'otherCluster'
    /** The peer's cluster was rescued without this node. */
    | 'rescuedThere'
    /** This node's cluster was rescued without the peer. */
    | 'rescuedHere'
    /** Both come from a rescue, and the cluster ids do not tell which one was later. */
    | 'rescuedTwice';
}

/** Who belongs to a cluster, as one node knows it. */
export interface ClusterStatus {
  /** Of the newest change; 0 before the first. */
  readonly revision: number;
  /** What may be written to logs (R40): agreed on by all, and the newest that this node knows. */
  readonly format: { readonly agreed: number; readonly known: number };
  /** Of the first message that there is, or will be. */
  readonly firstId: number;
  /** What may be removed is older, or more (R37); 0: no limit. */
  readonly keep: { readonly bytes: number; readonly seconds: number };
  /** A change is under way. */
  readonly isChanging: boolean;
  /** The newest rescue that this log went through, if any (R42). */
  readonly rescue: RescueStatus | null;
  /** By id; a lost disk and its successor have the same one. */
  readonly nodes: readonly ClusterNode[];
}
export interface RescueStatus {
  /** Messages from here on that were acknowledged before it may be lost. */
  readonly firstId: number;
  /** Here it went on. */
  readonly nextId: number;
  readonly physicalSeconds: number;
}
export interface ClusterNode {
  readonly id: NodeId;
  /** Names its data folder. */
  readonly disk: string;
  readonly role: 'votes' | 'joins' | 'leaves' | 'copies';
  readonly isLeader: boolean;
  /** Null while it has not been heard in this boot, and of release 0.2.0 and older. */
  readonly release: string | null;
  /** The newest format that it knows; null while it has not been heard. */
  readonly format: number | null;
  readonly address: string | null;
  readonly isUp: boolean;
  /** How many entries it lacks of the longest log that this node knows; null while it has not been heard. */
  readonly missing: number | null;
  /** Of its disk; null while it has not been heard, and of release 0.4.0 and older. */
  readonly space: DiskSpace | null;
}

export interface NodeStatus {
  readonly nodeId: NodeId;
  /** The highest leads, then the highest id. */
  readonly priority: number;
  readonly clusterId: string | null;
  readonly role: Role;
  readonly leaderId: NodeId | null;
  readonly epoch: Epoch;
  readonly lamportTime: Lamport;
  readonly uptimeSeconds: number;
  /** This node has recovered its log and may serve committed reads. */
  readonly serving: boolean;
  /** This node's disk is full: it takes no writes. */
  readonly diskFull: boolean;
  /** 0..1, or null where unknown. */
  readonly diskUsed: number | null;
  /** Bytes of the log on disk; null before it is read. */
  readonly logBytes: number | null;
  /** Why this node cannot be a voter, else null. */
  readonly identityTrouble: 'TWO_PROCESSES' | 'IDENTITY_LOST' | 'NOT_A_VOTER' | 'CONFIG_MISMATCH' | 'DAMAGED' | null;
  /** Of this node and of others, as far as it is known here. */
  readonly doubles: readonly Double[];
  /** Peers that were refused in the last seconds, by ascending id. */
  readonly refused: readonly RefusedPeer[];
  /** This node keeps its log in memory, lost it in a restart, and has not copied it back yet. */
  readonly memoryLost: boolean;
  /** Damage was found while this node ran. The next start repairs it. */
  readonly damageFound: boolean;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly lastId: number;
  /** Of the newest committed message, 0 for none. */
  readonly lastLamport: Lamport;
  readonly voters: readonly NodeId[];
  readonly peers: readonly PeerStatus[];
}
