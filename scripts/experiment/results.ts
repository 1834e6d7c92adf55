/**
 * The formats of all files that the experiments write.
 *
 *   <experiment>-<label>-<time>.json     a `Run`: when, where and how it ran, all samples, statistics, and which guarantees held
 *   <experiment>-<label>-<time>-<picture>.svg and .png
 *   latency-<label>-<time>.csv           the same samples as a table
 *   summary.json                         a `Summary`: the newest run of every experiment by label, and the table
 *   table.md                             that table in Markdown
 *
 * Times are in milliseconds. `atMs` normally counts from the start of the run. It counts from the kill request in leader-failure
 * (per round) and in durability, from the cut in partition, and from the start of the conversation in causality.
 */
import type { Outcome } from '../../command/localCluster/nodeClient.ts';

export type { Outcome };

export const experimentNames = [
  'concurrency',
  'leader-failure',
  'latency',
  'partition',
  'durability',
  'causality',
] as const;
export type ExperimentName = (typeof experimentNames)[number];

/** Where the nodes ran: on one machine, on one machine with the simulated delays of three regions, or in three real regions. */
export const labels = ['local', 'wan', 'cloud'] as const;
export type Label = (typeof labels)[number];

// ------------------------------------------------------------------------------------------------------------ parts

/** Latency statistics in ms. Percentiles use the nearest rank, and `stdev` is the sample standard deviation. */
export interface Spread {
  readonly count: number;
  readonly average: number;
  readonly min: number;
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
  readonly max: number;
  readonly stdev: number;
}

export interface GuaranteeCheck {
  /** A description of the guarantee. */
  readonly promise: string;
  readonly held: boolean;
  /** What was observed. */
  readonly detail: string;
}

export interface Machine {
  readonly cpu: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly kernel: string;
  readonly node: string;
  /** The load before the run began, which shows what else was running. */
  readonly loadAverage: number;
}

export interface ClusterSeen {
  readonly nodes: readonly { readonly id: number; readonly url: string; readonly region: string | null }[];
  /** The leader when the run began. */
  readonly leader: number | null;
  /** Whether the experiment started the cluster. */
  readonly own: boolean;
  /** The simulated network, as `npm run wan` describes it. */
  readonly links: string | null;
}

/** One write, as its client saw it. */
export interface WriteSample {
  readonly client: number;
  readonly node: number;
  readonly message: string;
  readonly atMs: number;
  /** The time until the response. */
  readonly ms: number;
  readonly outcome: Outcome;
  /** `id` and `lamport` are set if the write was acknowledged. */
  readonly id?: number;
  readonly lamport?: number;
  /** The error code, if the write was not acknowledged. */
  readonly code?: string;
}

/** An event that a node reported, for the timeline. */
export interface StoryMark {
  readonly node: number;
  readonly atMs: number;
  readonly event: string;
  readonly words: string;
}

/** A period in which a node reported the same leader. Null means no leader, and 'silent' that the node did not respond. */
export interface LeaderSpell {
  readonly node: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly leader: number | null | 'silent';
}

// ------------------------------------------------------------------------------------------ results per experiment

export interface Concurrency {
  readonly parameters: {
    readonly messages: number;
    readonly clients: number;
    readonly node: number;
    /** How long clients wrote before the measurement, so that it does not measure a cold cluster. */
    readonly warmUpMs: number;
  };
  readonly samples: readonly WriteSample[];
  readonly figures: {
    readonly sent: number;
    readonly acknowledged: number;
    readonly latencyMs: Spread;
    readonly messagesPerSecond: number;
    readonly violations: number;
    readonly leader: number | null;
    readonly node: number;
    /**
     * The latency of the network alone: the round trip from the node to the leader, plus that from the leader to the nearest
     * peers that complete a majority. It is based on the fastest pings before the load. Null on one machine, which has no
     * network.
     */
    readonly floorMs: number | null;
    /** The same for light in fibre on the shortest paths. Null if the locations are unknown. */
    readonly lightMs: number | null;
  };
}

export interface FailureRound {
  readonly killed: number;
  readonly successor: number | null;
  /** The times since the kill request, except for `back`. */
  readonly stepsMs: {
    /** The first survivor stops reporting the dead node as leader. */
    readonly noticed: number | null;
    /** A majority reports the same new leader. */
    readonly agreed: number | null;
    /** The first write sent after that is acknowledged. */
    readonly written: number | null;
    /** From the restart of the killed node until all nodes are healthy and report the same leader. */
    readonly back: number | null;
  };
  /** The time from the dead leader's last acknowledgement to the successor's first, under steady load. */
  readonly gap: { readonly fromMs: number; readonly ms: number };
  readonly refused: number;
  readonly samples: readonly WriteSample[];
  readonly leaders: readonly LeaderSpell[];
  readonly story: readonly StoryMark[];
}
export interface LeaderFailure {
  readonly parameters: { readonly rounds: number; readonly clients: number };
  readonly samples: readonly FailureRound[];
  readonly figures: {
    readonly rounds: number;
    readonly agreedMs: Spread;
    /** The time until a write is acknowledged again. It is compared with the original plan's recovery time. */
    readonly recoveredMs: Spread;
    readonly gapMs: Spread;
    readonly backMs: Spread;
    readonly acknowledged: number;
    /** Writes that a survivor responded to, but not with an acknowledgement. */
    readonly refused: number;
    readonly lost: number;
  };
}

export interface PairSample {
  readonly source: number;
  readonly target: number;
  /** The ping's number among those from the source that the target answered. */
  readonly ping: number;
  /** When we read the sample. */
  readonly atMs: number;
  /** The round trip time of this single ping, as the source measured it. */
  readonly ms: number;
}
export interface PairFigures {
  readonly source: number;
  readonly target: number;
  readonly sourceRegion: string | null;
  readonly targetRegion: string | null;
  readonly ms: Spread;
  /** The round trip of light in fibre along the great circle, or null if the locations are unknown. */
  readonly lightMs: number | null;
}
export interface Latency {
  readonly parameters: { readonly samples: number; readonly everyMs: number };
  readonly samples: readonly PairSample[];
  readonly figures: { readonly pairs: readonly PairFigures[] };
}

export interface Partition {
  readonly parameters: { readonly apartMs: number; readonly clients: number; readonly timeoutMs: number };
  readonly samples: {
    readonly writes: readonly WriteSample[];
    readonly leaders: readonly LeaderSpell[];
    readonly story: readonly StoryMark[];
  };
  readonly figures: {
    readonly minority: readonly number[];
    readonly majority: readonly number[];
    /** The time from the cut to the heal request. */
    readonly apartMs: number;
    /** The time from the cut until the majority acknowledged the first write that was sent after it. */
    readonly majorityResumedMs: number | null;
    /** The times from the healing until all nodes report one leader, and until the minority acknowledges a write again. */
    readonly agreedAgainMs: number | null;
    readonly minorityResumedMs: number | null;
    readonly acknowledgedByMajority: number;
    readonly acknowledgedByMinority: number;
    /** The writes that the minority responded to with "not done", and with "unknown". */
    readonly refusedByMinority: number;
    readonly unknownByMinority: number;
    readonly refusals: Readonly<Record<string, number>>;
    readonly readByMinority: number;
    readonly lost: number;
    readonly doubled: number;
  };
}

export interface Durability {
  readonly parameters: { readonly loadMs: number; readonly downMs: number; readonly clients: number };
  readonly samples: {
    readonly writes: readonly WriteSample[];
    readonly leaders: readonly LeaderSpell[];
  };
  readonly figures: {
    /** Measured from the kill, so it includes the time for which the nodes were kept down. */
    readonly allBackMs: number | null;
    readonly firstWriteMs: number | null;
    readonly acknowledgedBefore: number;
    readonly acknowledgedAfter: number;
    readonly lost: number;
    readonly moved: number;
    readonly doubled: number;
  };
}

export type Relation = 'before' | 'after' | 'concurrent' | 'same';
export interface CausalMessage {
  readonly name: string;
  readonly client: string;
  readonly node: number;
  readonly id: number;
  readonly lamport: number;
  readonly seen: number;
  readonly sentAtMs: number;
  readonly acknowledgedAtMs: number;
  /** The names of the messages that the client had read or written earlier in its session. */
  readonly after: readonly string[];
}
export interface CausalRelation {
  readonly a: string;
  readonly b: string;
  /** What the clients did: the writer of `b` had seen `a`, or the two were sent concurrently. */
  readonly happened: 'before' | 'side by side';
  readonly relation: Relation;
}
export interface CausalRound {
  readonly messages: readonly CausalMessage[];
  readonly relations: readonly CausalRelation[];
}
export interface Causality {
  readonly parameters: { readonly rounds: number };
  readonly samples: readonly CausalRound[];
  readonly figures: {
    readonly messages: number;
    readonly dependent: number;
    readonly dependentFound: number;
    readonly sideBySide: number;
    readonly concurrentFound: number;
    /** Responses that disagree between nodes, or between the two directions of the same question. */
    readonly contradictions: number;
  };
}

export interface Experiments {
  readonly concurrency: Concurrency;
  readonly 'leader-failure': LeaderFailure;
  readonly latency: Latency;
  readonly partition: Partition;
  readonly durability: Durability;
  readonly causality: Causality;
}

// ------------------------------------------------------------------------------------------------------------ files

export interface RunOf<Name extends ExperimentName> {
  readonly format: 1;
  readonly experiment: Name;
  readonly label: Label;
  /** ISO 8601, UTC. */
  readonly began: string;
  readonly durationMs: number;
  readonly command: string;
  /** The longest stall of the measuring process itself. Measured times may be too long by up to this much. */
  readonly stallMsMax: number;
  readonly version: { readonly release: string; readonly commit: string };
  readonly machine: Machine;
  readonly cluster: ClusterSeen;
  readonly parameters: Experiments[Name]['parameters'];
  readonly figures: Experiments[Name]['figures'];
  readonly promises: readonly GuaranteeCheck[];
  readonly held: boolean;
  readonly samples: Experiments[Name]['samples'];
}
export type Run = { readonly [Name in ExperimentName]: RunOf<Name> }[ExperimentName];

/** A run without its samples. Paths are relative to the summary. */
export type SummaryOf<Name extends ExperimentName> = Omit<RunOf<Name>, 'samples'> & {
  readonly file: string;
  /** Keyed by the chart's name, such as `latency-over-time`. */
  readonly pictures: Readonly<Record<string, { readonly svg: string; readonly png: string }>>;
};

export interface Summary {
  readonly format: 1;
  readonly made: string;
  readonly runs: {
    readonly [L in Label]?: { readonly [Name in ExperimentName]?: SummaryOf<Name> };
  };
  readonly table: readonly TableRow[];
}

/** One row of the table that compares the original plan's numbers with our measurements. */
export interface TableRow {
  /** A stable key for the report: `concurrency.average`, `latency.us-eu`, … */
  readonly key: string;
  readonly experiment: ExperimentName;
  readonly words: string;
  readonly unit: 'ms' | 'msg/s' | 'messages' | '';
  readonly plan: number | null;
  /** Which direction is better, or null if neither is, as for a distance. */
  readonly better: 'less' | 'more' | null;
  readonly ours: { readonly [L in Label]?: number };
  /** The best value that physics or the network allows, in the same unit. */
  readonly floor: { readonly [L in Label]?: number };
  /** The spread of the samples behind our average, for the rows that show it. */
  readonly spread?: { readonly [L in Label]?: Pick<Spread, 'stdev' | 'min' | 'max'> };
}
