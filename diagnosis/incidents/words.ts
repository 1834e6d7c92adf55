/** Turns the incidents from judge.ts into sentences, on nodes and in browsers. To add a language, add another `Words`. */

import type { Cause, Incident, OfKind } from '../../api/incidentKinds.ts';
import type { Outage } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { majorMs } from './outages.ts';

type Texts<Kinds extends { readonly kind: string }> = {
  /** `say` describes a nested cause in the same language. */
  readonly [K in Kinds['kind']]: (one: OfKind<Kinds, K>, say: (cause: Cause) => string) => string;
};
export interface Words {
  readonly what: Texts<Incident>;
  readonly why: Texts<Cause>;
  /** The facts about an outage. A duration follows each phrase. */
  readonly phrases: Readonly<Record<'lasted' | 'unended' | 'ongoing' | 'leaderless' | 'upTo' | 'atLeast', string>>;
  readonly unwritable: string;
  readonly harmless: string;
  readonly overlapping: (wait: string) => string;
  readonly failed: (calls: number) => string;
  readonly duration: (ms: number) => string;
  /** Stands for a duration that has just been given. */
  readonly thatLong: string;
}

export const listOf = (all: readonly NodeId[], and: string): string =>
  all.length < 2 ? `${all[0] ?? ''}` : `${all.slice(0, -1).join(', ')} ${and} ${all.at(-1)}`;
const nodes = (all: readonly NodeId[]): string => listOf(all, 'and');
/** The subject of a sentence, such as `nodes 1 and 2`. A bare id there would read as a count. */
const subjectOf = (all: readonly NodeId[]): string => `${all.length > 1 ? 'nodes' : 'node'} ${nodes(all)}`;

/** `12 ms`, `2.1 s`, `15 s`, `3 min`. */
export function duration(ms: number, comma = '.'): string {
  if (ms < 999.5) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${Number((ms / 1000).toFixed(ms < 10_000 ? 1 : 0))} s`.replace('.', comma);
  return ms < 3 * 3_600_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`;
}
/** A retention limit: `30 d`, or as a duration if it is not in whole days. */
export const period = (seconds: number, comma = '.'): string =>
  seconds % 86_400 === 0 ? `${seconds / 86_400} d` : duration(seconds * 1000, comma);
const lasted = ({ from, to, goes_on }: Incident): string => `${duration(to - from)}${goes_on ? ' so far' : ''}`;

/** The parts of a period without a leader, in brackets. `names` are for detection, the wait for a majority, and the election. */
export function partsOf(
  gap: OfKind<Incident, 'no_leader'>,
  names: readonly string[],
  most: string,
  comma = '.',
): string {
  const parts = [gap.unnoticed_ms, gap.no_majority_ms, gap.election_ms].flatMap((ms, i) =>
    ms ? `${duration(ms) === duration(gap.to - gap.from) ? most : duration(ms, comma)} ${names[i]}` : [],
  );
  return parts.length > 1 || gap.no_majority_ms ? ` (${parts.join(', ')})` : '';
}
/** The retention limits that are set, such as `50 GB` and `7 d`. */
export const limitsOf = ({ bytes, seconds }: OfKind<Incident, 'retention_set'>, comma = '.'): readonly string[] => [
  ...(bytes > 0 ? [`${Number((bytes / 1e9).toFixed(2))} GB`.replace('.', comma)] : []),
  ...(seconds > 0 ? [period(seconds, comma)] : []),
];
const states = { paused: 'stalled', died: 'crashed or were killed', stopped: 'were shut down' } as const;

/** Like `duration`, but a wrong clock can be off by years. */
export const offsetOf = (ms: number, comma = '.'): string =>
  Math.abs(ms) < 2 * 86_400_000 ? duration(Math.abs(ms), comma) : `${Math.round(Math.abs(ms) / 86_400_000)} d`;

function sickWords({
  node,
  nodes: all = [node],
  sickness,
  ahead_ms = 0,
  ms = 0,
  others_ms = 0,
  failures,
}: OfKind<Cause, 'sick'>): string {
  return {
    clock: `the clock on ${node} was ${offsetOf(ahead_ms)} ${ahead_ms > 0 ? 'ahead' : 'behind'}`,
    slow_disk: `disk writes on ${nodes(all)} took ${duration(ms)}, against ${duration(Math.max(1, others_ms))} on the other nodes`,
    hung_disk: `the ${all.length > 1 ? 'disks' : 'disk'} on ${nodes(all)} hung`,
    unsteady: `node ${node} had failed ${failures === 2 ? 'twice' : `${failures} times`}`,
  }[sickness];
}

export const english: Words = {
  what: {
    no_leader: (one) =>
      `no leader for ${lasted(one)}${partsOf(one, ['to detect', 'without a majority', 'to elect'], 'most of it')}`,
    writes: (one) => `writes at ${one.node} ${waited(one)}`,
    reads: (one) => `linearizable reads at ${one.node} ${waited(one)}`,
    node_away: (one) =>
      `node ${one.node} ${one.cause.kind === 'not_heard' ? 'did not respond' : 'was unavailable'} for ${lasted(one)}`,
    node_paused: (one) => `node ${one.node} stalled for ${lasted(one)}`,
    node_sick: (one) => `node ${one.node} was unfit to lead for ${lasted(one)}`,
    clocks_apart: (one) => `the nodes had no agreed time for ${lasted(one)}`,
    disk_full: (one) => `the disk on ${one.node} was full for ${lasted(one)}`,
    disk_slow: (one) => `disk writes on ${one.node} took up to ${duration(one.max_ms)}`,
    link_slow: (one) => `round trips between ${one.node} and ${one.peer} took up to ${duration(one.max_ms)}`,
    link_lost: (one) => `nodes ${one.node} and ${one.peer} were disconnected for ${lasted(one)}`,
    voters_changed: ({ voters }) => `the voters are now ${nodes(voters)}`,
    upgraded: ({ node, release }) => `node ${node} now runs release ${release}`,
    format_agreed: ({ format, automatic }) =>
      `${automatic ? 'the new cluster chose log' : 'the log now uses'} format ${format}`,
    trimmed: ({ first_id, automatic }) =>
      `messages before ${first_id} were removed from the disks${automatic ? ' by retention' : ''}`,
    retention_set: (one) => `retention was set to ${limitsOf(one).join(' or ') || 'keep everything'}`,
    admin_call: ({ node, call, is_certain }) =>
      `node ${node} ${is_certain ? 'carried out' : 'may have carried out'} ${call}`,
    archive_on: () => 'the archive was turned on',
    archive_off: () => 'the archive was turned off',
    archive_limited: ({ seconds }) => `the archive now keeps ${seconds > 0 ? period(seconds) : 'everything'}`,
  },
  why: {
    unknown: () => 'the cause is unknown',
    died: ({ node }) => `node ${node} crashed or was killed`,
    stopped: ({ node }) => `node ${node} was shut down`,
    paused: ({ node, ms }) => `node ${node} stalled for ${duration(ms)}`,
    cut_off: ({ node, peers }) => `node ${node} was cut off from ${nodes(peers)}`,
    not_heard: ({ node, nodes: all, by }) =>
      `${all ? `${subjectOf(all)} were` : `node ${node} was`} unreachable from ${nodes(by)}; the reason is unknown without ${all ? 'their' : 'its'} history`,
    link_slow: ({ node, peer, ms }) => `round trips between ${node} and ${peer} took up to ${duration(ms)}`,
    disk_slow: ({ node, ms }) => `disk writes on ${node} took up to ${duration(ms)}`,
    disk_full: ({ nodes: full }) => `the disk on ${nodes(full)} was full`,
    no_majority: ({ away, state, all }) => {
      const what = state ? states[state] : 'were unavailable';
      if (all) return `all nodes ${what}`;
      return `${subjectOf(away)} ${away.length > 1 ? what : what.replace('were', 'was')}, which left no majority`;
    },
    sick: (one) => `${sickWords(one)}${one.to ? `, so node ${one.node} transferred leadership to ${one.to}` : ''}`,
    clocks_apart: ({ apart_ms }) =>
      `the clocks were ${offsetOf(apart_ms)} apart, so delays that were set meanwhile may end that much late`,
    handed_over: ({ node, to }) => `node ${node} transferred leadership to ${to}, the preferred leader`,
    renewed: ({ node }) => `node ${node} renewed its leadership in a higher epoch`,
    voters_changed: ({ voters }) => `the voters changed to ${nodes(voters)}`,
    started: ({ node }) => `node ${node} had just started`,
    no_leader: ({ ms, because }, say) => `there was no leader for ${duration(ms)} because ${say(because)}`,
  },
  phrases: {
    lasted: 'lasted',
    unended: 'lasted at least',
    ongoing: 'ongoing for',
    leaderless: 'no leader for',
    upTo: 'clients waited up to',
    atLeast: 'some clients waited at least',
  },
  unwritable: 'so nobody could write',
  harmless: 'no slow or failed calls recorded',
  overlapping: (wait) => `clients waited up to ${wait} in an overlapping outage`,
  failed: (calls) => `${calls.toLocaleString('en')} ${calls === 1 ? 'call' : 'calls'} failed`,
  duration,
  thatLong: 'that long',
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
  return says ? withoutRepeats(`${what}: ${causeWords(incident.cause, words)}`, words) : what;
}

/** Replaces each duration that repeats the previous one. `before` is the duration that precedes the text. */
function withoutRepeats(text: string, words: Words, before = ''): string {
  let last = before;
  return text.replace(/\d+(?:[.,]\d)? (?:ms|s|min|h)\b/g, (time) => {
    if (time === last) return words.thatLong;
    last = time;
    return time;
  });
}

/** An outage's length and harm, to be shown after its cause. Only current data can tell that it is ongoing. */
export function factsOf(outage: Outage, words = english, isCurrent = true): string {
  const { from, to, goes_on, cause, harm, missing, severity } = outage;
  const { leaderless_ms, longest_wait_ms, failed, overlapping_wait_ms } = harm;
  const inCause = 'ms' in cause && cause.ms !== undefined ? words.duration(cause.ms) : '';
  const fact = (phrase: keyof Words['phrases'], ms: number, ...more: string[]) =>
    ms > 0 ? [{ time: words.duration(ms), texts: [`${words.phrases[phrase]} ${words.duration(ms)}`, ...more] }] : [];
  // A node that is down measures no waits, and calls time out, so the longest wait may be far shorter than the outage.
  const harms =
    leaderless_ms - longest_wait_ms >= majorMs
      ? fact('leaderless', leaderless_ms, words.unwritable)
      : [...fact('leaderless', leaderless_ms), ...fact(missing.length > 0 ? 'atLeast' : 'upTo', longest_wait_ms)];
  const isLengthGiven = !goes_on && [inCause, ...harms.map(({ time }) => time)].includes(words.duration(to - from));
  const length = isLengthGiven ? [] : fact(goes_on ? (isCurrent ? 'ongoing' : 'unended') : 'lasted', to - from);
  // Equal durations go next to each other, so that the second can refer to the first.
  const all = [...length, ...harms];
  const order = [inCause, ...all.map(({ time }) => time)];
  const texts = all.sort((a, b) => order.indexOf(a.time) - order.indexOf(b.time)).flatMap((one) => one.texts);
  if (failed > 0) texts.push(words.failed(failed));
  if (overlapping_wait_ms) texts.push(words.overlapping(words.duration(overlapping_wait_ms)));
  else if (severity === 'minor' && longest_wait_ms === 0) texts.push(words.harmless);
  return withoutRepeats(texts.join(', '), words, inCause);
}
