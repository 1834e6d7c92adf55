/**
 * Parses the status that a node reports over ssh (gcp/ask-node.sh). Pure. The format is:
 *
 *   boot <the VM's boot id>
 *   image <the running image>
 *   {"status":"healthy", …}
 *   cluster {"revision":3, …}
 *   # HELP dlog_… and the other metrics
 *
 * If the node does not respond or does not start, its most recent output replaces the last three:
 *
 *   said the data disk /dev/disk/by-id/google-data is not attached
 */
import type { ClusterView } from '../../api/cluster.ts';
import type { CompactionView } from '../../api/spaceShapes.ts';
import { asObject } from './step.ts';
import { jsonOf } from './world.ts';

export interface ReportedStatus {
  readonly boot: string;
  readonly image: string;
  readonly health: string;
  /** Such a node is healthy, but takes no writes. */
  readonly awaitsUpgrade: boolean;
  readonly nodeId: number | null;
  readonly leaderId: number | null;
  readonly role: string | null;
  readonly lastIndex: number | null;
  readonly commitIndex: number | null;
  readonly lastMessageId: number | null;
  /** The round trip time to each connected peer, in ms. */
  readonly rtts: ReadonlyMap<number, number>;
  /** Null if the node did not report it. */
  readonly cluster: ClusterView | null;
  readonly compaction?: CompactionView;
}

const line = /^([a-z_]+)(?:\{([^}]*)\})? (\S+)/;

/** Returns undefined if the text has no status, which means that the node did not respond. */
export function parseReportedStatus(text: string): ReportedStatus | undefined {
  const lines = text.split('\n');
  const after = (word: string): string =>
    lines
      .find((one) => one.startsWith(`${word} `))
      ?.slice(word.length + 1)
      .trim() ?? '';
  const health = asObject(jsonOf(lines.find((one) => one.startsWith('{')) ?? ''));
  if (typeof health.status !== 'string') return undefined;
  const troubles: readonly unknown[] = Array.isArray(health.troubles) ? health.troubles : [];
  const cluster = asObject(jsonOf(after('cluster')));
  const plain = new Map<string, number>();
  const rtts = new Map<number, number>();
  let role: string | null = null;
  for (const one of lines) {
    const [, name = '', labels, value = ''] = line.exec(one) ?? [];
    if (labels === undefined) plain.set(name, Number(value));
    else if (name === 'dlog_peer_rtt_seconds') rtts.set(Number(/peer="(\d+)"/.exec(labels)?.[1]), Number(value) * 1000);
    else if (name === 'dlog_role' && value === '1') role = /role="(\w+)"/.exec(labels)?.[1] ?? null;
  }
  const figure = (name: string): number | null => plain.get(`dlog_${name}`) ?? null;
  return {
    boot: after('boot'),
    image: after('image'),
    health: health.status,
    awaitsUpgrade: troubles.some((problem) => asObject(problem).code === 'OLD_LOG_FORMAT'),
    nodeId: typeof health.node_id === 'number' ? health.node_id : null,
    leaderId: typeof health.leader_id === 'number' ? health.leader_id : null,
    role,
    lastIndex: figure('last_index'),
    commitIndex: figure('commit_index'),
    lastMessageId: figure('last_message_id'),
    rtts,
    cluster: Array.isArray(cluster.nodes) ? (cluster as unknown as ClusterView) : null,
    ...(health.compaction !== undefined && { compaction: asObject(health.compaction) }),
  };
}

export const lastWordsOf = (text: string): readonly string[] =>
  text.split('\n').flatMap((one) => (one.startsWith('said ') ? [one.slice('said '.length)] : []));
