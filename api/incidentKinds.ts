/** The kinds of events, incidents and causes in `GET /incidents`, with the fields of each. incidentShapes.ts has the whole response. */
import type { NodeId } from '../protocol/epoch.ts';
import type { Sickness } from './sicknesses.ts';

export const absenceKinds = [
  'stopped', // it was asked to stop
  'died', // its process ended in another way, and `from` is its last history entry, which may be a few seconds too early
  'paused', // its process was suspended, or its event loop was blocked
] as const;

/** An event has only the fields that are named here. */
export const eventKinds = [
  'started', // release
  'stopping', // it was asked to stop
  'failed', // it exited because of an error
  'campaigns', // epoch
  'leads', // epoch, leader: itself
  'follows', // epoch, leader
  'lost_leader', // epoch, leader, why, ms: time since it last heard from the leader
  'steps_down', // epoch, why
  'hands_over', // epoch, peer: the target of the leadership transfer
  'handover_failed', // peer
  'link_up', // peer
  'link_down', // peer, ms: time since it last heard from the peer
  'link_slow', // peer, until, ms: the longest round trip
  'disk_slow', // until, ms: the longest write
  'disk_full',
  'disk_has_room',
  // The verdict on `peer`, which may be this node. For a disk that hangs, `ms` is how long it has, and for a node that keeps failing,
  // how long ago it last did.
  'sick', // peer, sickness, and its figures: ahead_ms; ms and others_ms; ms; or failures and ms
  'recovering', // peer
  'fit', // peer
  'clocks_apart', // ms: how far, while nothing tells which clock is right
  'clocks_agree',
  'voters', // voters
  'format', // format: the log format that the cluster agreed on
  'trimmed', // first_id, automatic, until: consecutive automatic trims count as one
  'archive_on',
  'archive_off',
  'archive_limited', // seconds: how long the archive keeps messages, or 0 for no limit
  'retention_set', // bytes, seconds
  'admin_call', // call, outcome: a line of the audit log, unless the call was refused or changed nothing
  'damaged',
  'healed',
  'log_lost',
] as const;
export type EventKind = (typeof eventKinds)[number];
export const whys = [
  // Why a leader was lost:
  'closed', // the connection was closed
  'silent',
  'handed_over',
  'stepped_down', // this node was the leader
  'renewed', // the leader continues in a higher epoch
  // Why a leader stepped down, besides `handed_over`:
  'no_majority', // no majority answered it (check quorum)
  'stuck', // its disk or its log made no progress
  'superseded', // it learned of a newer leader
] as const;
export type Why = (typeof whys)[number];

export interface Lasting {
  readonly from: number;
  /** For an ongoing incident, this is how far it is known. */
  readonly to: number;
  readonly goes_on: boolean;
  readonly cause: Cause;
  /** The nodes that observed it, sorted by id. */
  readonly seen_by: readonly NodeId[];
  /** For an administrative change: the call that asked for it, as in the audit log, or that the cluster made it by itself. */
  readonly call?: string;
  readonly automatic?: boolean;
}
export type Incident = Lasting & IncidentDetails;
export type IncidentDetails =
  | {
      readonly kind: 'no_leader';
      /** The leaders before and after the gap. */
      readonly lost: NodeId | null;
      readonly next: NodeId | null;
      /** The parts of the gap: until the loss was noticed, waiting for a majority (absent if 0), and the rest. Null if unknown. */
      readonly unnoticed_ms: number | null;
      readonly no_majority_ms?: number;
      readonly election_ms: number | null;
    }
  /** Clients of `node` waited longer than usual, or were refused. */
  | {
      readonly kind: 'writes' | 'reads';
      readonly node: NodeId;
      readonly max_ms: number;
      readonly failed: number;
      /** The number of calls that took more than 100 ms. Absent if the node's history has no `delays`. */
      readonly waited?: number;
    }
  /** `node_away`: it did not run, or no peer heard from it. */
  | { readonly kind: 'node_away' | 'node_paused' | 'disk_full'; readonly node: NodeId }
  /** The node was unfit to lead (R100). The cause says why. */
  | { readonly kind: 'node_sick'; readonly node: NodeId }
  /** The nodes had no agreed time (R101). The cause says how far apart their clocks were. */
  | { readonly kind: 'clocks_apart' }
  /** `max_ms` is the longest write, or for a link the longest round trip. */
  | { readonly kind: 'disk_slow'; readonly node: NodeId; readonly max_ms: number }
  /** Both nodes were running. `node` is the lower id. */
  | { readonly kind: 'link_slow'; readonly node: NodeId; readonly peer: NodeId; readonly max_ms: number }
  | { readonly kind: 'link_lost'; readonly node: NodeId; readonly peer: NodeId }
  // Operator actions. They have no duration, and their `cause` is unknown.
  | { readonly kind: 'voters_changed'; readonly voters: readonly NodeId[] }
  /** The node restarted with a different release. */
  | { readonly kind: 'upgraded'; readonly node: NodeId; readonly release: string }
  | { readonly kind: 'format_agreed'; readonly format: number }
  | { readonly kind: 'archive_on' | 'archive_off' }
  /** The archive's retention limit was changed. 0 means no limit. */
  | { readonly kind: 'archive_limited'; readonly seconds: number }
  /** The retention limits were changed. 0 means no limit. */
  | { readonly kind: 'retention_set'; readonly bytes: number; readonly seconds: number }
  /** Any other call in the audit log of `node`. Unless it is certain, it may or may not have taken effect. */
  | { readonly kind: 'admin_call'; readonly node: NodeId; readonly call: string; readonly is_certain: boolean }
  /** Messages before this id were removed from the disks. */
  | { readonly kind: 'trimmed'; readonly first_id: number };

/** The cause of an incident, as a kind with parameters. diagnosis/incidents/words.ts turns it into a sentence. */
export type Cause =
  | { readonly kind: 'unknown' }
  /** The node's process ended without a stop request: it was killed, crashed or lost power. */
  | { readonly kind: 'died'; readonly node: NodeId }
  /** The node was asked to stop, for example for an upgrade. */
  | { readonly kind: 'stopped'; readonly node: NodeId }
  /** The node's process was paused for `ms`. */
  | { readonly kind: 'paused'; readonly node: NodeId; readonly ms: number }
  /** The node had no connection to `peers`, although it and they were running. */
  | { readonly kind: 'cut_off'; readonly node: NodeId; readonly peers: readonly NodeId[] }
  /**
   * The nodes in `by` stopped hearing from it. Without its history, it is not known whether its process, its machine or the network
   * failed. If that applies to several nodes, `nodes` lists them all.
   */
  | {
      readonly kind: 'not_heard';
      readonly node: NodeId;
      readonly by: readonly NodeId[];
      readonly nodes?: readonly NodeId[];
    }
  | { readonly kind: 'link_slow'; readonly node: NodeId; readonly peer: NodeId; readonly ms: number }
  | { readonly kind: 'disk_slow'; readonly node: NodeId; readonly ms: number }
  | { readonly kind: 'disk_full'; readonly nodes: readonly NodeId[] }
  /**
   * The nodes in `away` were down, which left too few to elect a leader. `state` says why, if it is the same for all. `all` is set
   * if they are the whole cluster, and their own histories confirm it.
   */
  | {
      readonly kind: 'no_majority';
      readonly away: readonly NodeId[];
      readonly state?: (typeof absenceKinds)[number];
      readonly all?: true;
    }
  /**
   * The node was unfit to lead. Its clock was `ahead_ms` ahead, its writes took `ms` and the other nodes' `others_ms`, its disk
   * hung, or it had failed `failures` times. `to` is the node to which it therefore transferred leadership. If the disks of several
   * nodes were sick together, `nodes` lists them all.
   */
  | {
      readonly kind: 'sick';
      readonly node: NodeId;
      readonly nodes?: readonly NodeId[];
      readonly sickness: Sickness;
      readonly ahead_ms?: number;
      readonly ms?: number;
      readonly others_ms?: number;
      readonly failures?: number;
      readonly to?: NodeId;
    }
  /**
   * The clocks were up to `apart_ms` apart, and nothing showed which was right. Delays that were set meanwhile may end
   * that much late.
   */
  | { readonly kind: 'clocks_apart'; readonly apart_ms: number }
  /** The leader transferred leadership to the preferred node. */
  | { readonly kind: 'handed_over'; readonly node: NodeId; readonly to: NodeId }
  /** The leader continued in a higher epoch. */
  | { readonly kind: 'renewed'; readonly node: NodeId }
  | { readonly kind: 'voters_changed'; readonly voters: readonly NodeId[] }
  /** The node had only just started. */
  | { readonly kind: 'started'; readonly node: NodeId }
  /** Clients waited because there was no leader for `ms`. `because` says why there was none. */
  | { readonly kind: 'no_leader'; readonly ms: number; readonly because: Cause };

/** The member of a union with this kind. */
export type OfKind<All, K> = All extends { readonly kind: infer Own }
  ? K extends Own
    ? All & { readonly kind: K }
    : never
  : never;
