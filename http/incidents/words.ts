/** Turns the incidents from judge.ts into sentences, on nodes and in browsers. To add a language, add another `Words`. */
import type { NodeId } from '../../actors/protocol/epoch.ts';
import type { Cause, Incident, OfKind } from './view.ts';

type Texts<Kinds extends { readonly kind: string }> = {
  /** `say` describes a nested cause in the same language. */
  readonly [K in Kinds['kind']]: (one: OfKind<Kinds, K>, say: (cause: Cause) => string) => string;
};
export interface Words {
  readonly what: Texts<Incident>;
  readonly why: Texts<Cause>;
  /** Joins an incident's description with its cause. */
  readonly because: (what: string, why: string) => string;
}

const listOf = (all: readonly NodeId[], and: string): string =>
  all.length < 2 ? `${all[0] ?? ''}` : `${all.slice(0, -1).join(', ')} ${and} ${all.at(-1)}`;
const nodes = (all: readonly NodeId[]): string => listOf(all, 'and');

/** `12 ms`, `2.1 s`, `3 min`. */
export function duration(ms: number, comma = '.'): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${(ms / 1000).toFixed(1).replace('.', comma)} s`;
  return ms < 3 * 3_600_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`;
}
/** A retention limit: `30 d`, or as a duration if it is not in whole days. */
export const period = (seconds: number, comma = '.'): string =>
  seconds % 86_400 === 0 ? `${seconds / 86_400} d` : duration(seconds * 1000, comma);
const lasted = ({ from, to, goes_on }: Incident): string => `${duration(to - from)}${goes_on ? ' so far' : ''}`;

/** The parts of a period without a leader, in brackets. `names` are for detection, the wait for a majority, and the election. */
export function partsOf(gap: OfKind<Incident, 'no_leader'>, names: readonly string[], comma = '.'): string {
  const parts = [gap.unnoticed_ms, gap.no_majority_ms, gap.election_ms].flatMap((ms, i) =>
    ms ? `${duration(ms, comma)} ${names[i]}` : [],
  );
  return parts.length > 1 || gap.no_majority_ms ? ` (${parts.join(', ')})` : '';
}
/** The retention limits that are set, such as `50 GB` and `7 d`. */
export const limitsOf = ({ bytes, seconds }: OfKind<Incident, 'retention_set'>, comma = '.'): readonly string[] => [
  ...(bytes > 0 ? [`${Number((bytes / 1e9).toFixed(2))} GB`.replace('.', comma)] : []),
  ...(seconds > 0 ? [period(seconds, comma)] : []),
];
const states = { paused: 'stalled', died: 'crashed or been killed', stopped: 'been shut down' } as const;

export const english: Words = {
  what: {
    no_leader: (one) => `no leader for ${lasted(one)}${partsOf(one, ['to detect', 'without a majority', 'to elect'])}`,
    writes: (one) => `writes at ${one.node} ${waited(one)}`,
    reads: (one) => `linearizable reads at ${one.node} ${waited(one)}`,
    node_away: (one) =>
      `${one.node} ${one.cause.kind === 'not_heard' ? 'did not respond' : 'was unavailable'} for ${lasted(one)}`,
    node_paused: (one) => `${one.node} stalled for ${lasted(one)}`,
    disk_full: (one) => `the disk on ${one.node} was full for ${lasted(one)}`,
    disk_slow: (one) => `disk writes on ${one.node} took up to ${duration(one.max_ms)}`,
    link_slow: (one) => `round trips between ${one.node} and ${one.peer} took up to ${duration(one.max_ms)}`,
    link_lost: (one) => `${one.node} and ${one.peer} were disconnected for ${lasted(one)}`,
    voters_changed: ({ voters }) => `the voters are now ${nodes(voters)}`,
    upgraded: ({ node, release }) => `${node} now runs release ${release}`,
    format_agreed: ({ format, automatic }) =>
      `${automatic ? 'the new cluster chose log' : 'the log now uses'} format ${format}`,
    trimmed: ({ first_id, automatic }) =>
      `messages before ${first_id} were removed from the disks${automatic ? ' by retention' : ''}`,
    retention_set: (one) => `retention was set to ${limitsOf(one).join(' or ') || 'keep everything'}`,
    admin_call: ({ node, call, is_certain }) =>
      `${node} ${is_certain ? 'carried out' : 'may have carried out'} ${call}`,
    archive_on: () => 'the archive was turned on',
    archive_off: () => 'the archive was turned off',
    archive_limited: ({ seconds }) => `the archive now keeps ${seconds > 0 ? period(seconds) : 'everything'}`,
  },
  why: {
    unknown: () => 'the cause is unknown',
    died: ({ node }) => `${node} crashed or was killed`,
    stopped: ({ node }) => `${node} was shut down`,
    paused: ({ node, ms }) => `${node} stalled for ${duration(ms)}`,
    cut_off: ({ node, peers }) => `${node} was cut off from ${nodes(peers)}`,
    not_heard: ({ node, nodes: all, by }) =>
      `${all ? `${nodes(all)} were` : `${node} was`} unreachable from ${nodes(by)}; the reason is unknown without ${all ? 'their' : 'its'} history`,
    link_slow: ({ node, peer, ms }) => `round trips between ${node} and ${peer} took up to ${duration(ms)}`,
    disk_slow: ({ node, ms }) => `disk writes on ${node} took up to ${duration(ms)}`,
    disk_full: ({ nodes: full }) => `the disk on ${nodes(full)} was full`,
    no_majority: ({ away, state }) =>
      `there was no majority without ${nodes(away)}${state ? `, which had ${states[state]}` : ''}`,
    handed_over: ({ node, to }) => `${node} transferred leadership to ${to}, the preferred leader`,
    renewed: ({ node }) => `${node} renewed its leadership in a higher epoch`,
    voters_changed: ({ voters }) => `the voters changed to ${nodes(voters)}`,
    started: ({ node }) => `${node} had just started`,
    no_leader: ({ ms, because }, say) => `there was no leader for ${duration(ms)} because ${say(because)}`,
  },
  because: (what, why) => `${what}: ${why}`,
};

const waited = ({ max_ms, failed, goes_on }: Extract<Incident, { failed: number }>): string =>
  `took up to ${duration(max_ms)}${goes_on ? ' so far' : ''}${failed > 0 ? `, and ${failed} failed` : ''}`;

/** These incidents are plain facts, so their sentence mentions a cause only if one is known. */
const facts: ReadonlySet<Incident['kind']> = new Set<Incident['kind']>([
  ...(['node_paused', 'disk_full', 'disk_slow', 'link_slow', 'link_lost'] as const),
  ...(['voters_changed', 'upgraded', 'format_agreed', 'trimmed', 'retention_set', 'admin_call'] as const),
  ...(['archive_on', 'archive_off', 'archive_limited'] as const),
]);

export const causeWords = (cause: Cause, words = english): string =>
  words.why[cause.kind](cause as never, (inner) => causeWords(inner, words));
export function sentence(incident: Incident, words = english): string {
  const what = words.what[incident.kind](incident as never, (cause) => causeWords(cause, words));
  const says = incident.cause.kind !== 'unknown' || !facts.has(incident.kind);
  return says ? words.because(what, causeWords(incident.cause, words)) : what;
}
