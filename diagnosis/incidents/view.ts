/**
 * The types of the `GET /incidents` response: each node's history for a period, and the conclusions drawn from them.
 *
 * All times (`from`, `to`, `at`, `until`) are Unix milliseconds on the responding node's history clock (historyClock.ts), to
 * which its peers' times are converted. The names of durations end in `_ms`. Unknown values are absent, null or `unknown`, and
 * are never guessed.
 */
import type { Epoch, NodeId } from '../../protocol/epoch.ts';
import type { Sickness } from '../cluster/sickness.ts';

export interface IncidentsView extends Judgement {
  /** The responding node. */
  readonly node: NodeId;
  /** The requested period. `to` is never later than now. */
  readonly from: number;
  readonly to: number;
  /** One history per node, sorted by id. */
  readonly nodes: readonly NodePast[];
}

// ------------------------------------------------------------------------------------------------- a node's history

export interface NodePast {
  readonly id: NodeId;
  /** `itself`: the responding node. `unreachable`: it gave no readable answer in time. */
  readonly heard: 'itself' | 'answered' | 'unreachable';
  /** How far its history's clock is ahead of the responding node's, and the margin of error. Null unless it answered. */
  readonly clock: { readonly ahead_ms: number; readonly within_ms: number } | null;
  /** The start of its history, at most 7 days ago. Null unless it answered. */
  readonly since: number | null;
  /**
   * Sorted by time, and limited to the newest if there are very many. Events older than `from` are included if they describe the
   * state at that time, such as who led.
   */
  readonly events: readonly PastEvent[];
  /** Sorted and non-overlapping. Periods without requests have no slice. Older slices are longer: 1 s, 10 s, a minute or more. */
  readonly slices: readonly Slice[];
  /** Sorted by time. The node records these itself, so an absence appears only after it has returned. */
  readonly absences: readonly Absence[];
  /** A saved file may lack them. The slices are then used instead. */
  readonly delays?: readonly Delay[];
  /** Events, absences and delays reach beyond the requested period, so that outages are judged whole. This is where they end. */
  readonly until?: number;
}

export type Calls = 'writes' | 'reads';
/** A period in which calls at one node failed or took more than 100 ms. */
export interface Delay {
  readonly calls: Calls;
  readonly from: number;
  readonly to: number;
  readonly max_ms: number;
  readonly failed: number;
  /** The number of slow calls, and how many of them were still waiting at `to`. */
  readonly waited?: number;
  readonly waiting: number;
  /** The node's calls usually take this long, so it is an incident only if something explains it. */
  readonly is_usual: boolean;
}

/** A period in which a node did not run. */
export interface Absence {
  readonly from: number;
  readonly to: number;
  /**
   * `stopped`: it was asked to stop. `died`: its process ended in another way, and `from` is its last history entry, which may be
   * a few seconds too early. `paused`: its process was suspended, or its event loop was blocked.
   */
  readonly kind: 'stopped' | 'died' | 'paused';
}

/** The request latencies at one node during the `ms` milliseconds that start at `from`. */
export interface Slice {
  readonly from: number;
  readonly ms: number;
  readonly writes: Waits;
  /** Only linearizable reads are counted. */
  readonly reads: Waits;
}
/**
 * Covers the requests that ended in the slice, including failures, and those still in flight at its end, with their wait so far.
 * So a 15 s wait is visible while it lasts. Latencies are null if there were no requests.
 */
export interface Waits {
  /** Requests that succeeded. */
  readonly done: number;
  /** Requests that the client gave up on, or that were refused or had an unknown outcome through no fault of the client. */
  readonly failed: number;
  readonly waiting: number;
  /** Both percentiles are accurate to about 10%, and never exceed `max_ms`. */
  readonly p50_ms: number | null;
  readonly p99_ms: number | null;
  readonly max_ms: number | null;
}

/** An event as one node saw it. `EventKind` lists the fields of each kind. The other fields are absent. */
export interface PastEvent {
  readonly at: number;
  readonly kind: EventKind;
  readonly epoch?: Epoch;
  readonly leader?: NodeId;
  readonly peer?: NodeId;
  readonly why?: Why;
  readonly ms?: number;
  readonly until?: number;
  readonly voters?: readonly NodeId[];
  readonly first_id?: number;
  readonly format?: number;
  readonly seconds?: number;
  readonly release?: string;
  readonly bytes?: number;
  /** Identifies a requested change of the cluster, in the change's event and in the call's. */
  readonly revision?: number;
  readonly automatic?: boolean;
  readonly call?: string;
  readonly outcome?: 'done' | 'begun' | 'unknown';
  readonly sickness?: Sickness;
  readonly ahead_ms?: number;
  readonly others_ms?: number;
  readonly failures?: number;
}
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

// -------------------------------------------------------------------------------------------------- conclusions

/** What judge.ts derives from `nodes`. */
export interface Judgement {
  /** Later times are not judged yet, because it takes a while to notice a silent leader. */
  readonly known_until: number;
  /** Sorted and non-overlapping. Periods that the reachable nodes know nothing about are left out. */
  readonly leaders: readonly LeaderTerm[];
  /** Sorted by `from`. */
  readonly incidents: readonly Incident[];
  /** The same incidents in groups, without the administrative changes. Sorted by `from`; `byHarm` in outages.ts ranks them. */
  readonly outages: readonly Outage[];
}

/** One disruption with everything that followed from it. It is reported whole, even if the requested period covers only a part. */
export interface Outage {
  readonly from: number;
  readonly to: number;
  readonly goes_on: boolean;
  /** `major`: a call failed, or a wait or the time without a leader reached a second. */
  readonly severity: 'major' | 'minor';
  /** The root cause, which is never of the kind `no_leader`. */
  readonly cause: Cause;
  readonly harm: Harm;
  /** The nodes whose history does not cover it. Its cause is then provisional, and its harm may have been greater. */
  readonly missing: readonly NodeId[];
  /** Sorted by `from`. The steps of the recovery, such as a leadership transfer, may come after `to`. */
  readonly details: readonly Incident[];
}
/** Calls are writes and linearizable reads. A call that reached no running node cannot be counted. */
export interface Harm {
  /** Between the outage's `from` and `to`. */
  readonly leaderless_ms: number;
  /** 0 if no call waited longer than usual. */
  readonly longest_wait_ms: number;
  /** The number of calls that took more than 100 ms. Null if a node's history has no `delays`. */
  readonly waited: number | null;
  readonly failed: number;
  /** Only if no wait is attributed to this outage: the longest wait of the outages that overlap it, if they have any. */
  readonly overlapping_wait_ms?: number;
}

/** A leader term, which lasts while a majority hears from the leader. If `leader` is null, it is a period without a leader. */
export interface LeaderTerm {
  readonly from: number;
  readonly to: number;
  readonly leader: NodeId | null;
  readonly epoch: Epoch | null;
}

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

/** The cause of an incident, as a kind with parameters. words.ts turns it into a sentence. */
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
      readonly state?: Absence['kind'];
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
