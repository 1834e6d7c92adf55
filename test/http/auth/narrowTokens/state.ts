/** Takes what a node has stored apart into the pieces to which rights apply, and finds those that a request has changed. */

import type { NodeFacade, StreamsView } from '../../../../actors/facade.ts';
import { defaultSettings } from '../../../../database/schema/groupRows.ts';
import { defaultKeep, queueNameOf } from '../../../../database/schema/jobNames.ts';
import type { Group } from '../../../../database/table/groups/group.ts';
import { rangeBelow } from '../../../../database/table/streams/streamMap.ts';
import type { Effect } from './manual.ts';

/**
 * - `stream` is a stream's messages, settings, timers and producers, and `fork` is a new fork of it.
 * - `group` is a group's settings, pause and holds. For a queue, it includes the cleanup limits and the suspension.
 * - `progress` is a group's positions, leases and open letters, and the states of its jobs.
 * - `declaration` makes a group a queue, and creates it with the default settings if it is missing.
 * - `offsets` skips Lamport times, and `key` uses up an idempotency key.
 */
export interface Change {
  readonly kind:
    | 'messages'
    | 'offsets'
    | 'cluster'
    | 'faults'
    | 'key'
    | 'stream'
    | 'fork'
    | 'group'
    | 'progress'
    | 'declaration';
  readonly name: string;
}

export interface GroupFacts {
  readonly streams: string;
  /** Whether it was a declared queue before the request. */
  readonly wasQueue: boolean;
}

export interface State {
  /** The JSON of each piece, by its kind and name with a space between them. */
  readonly pieces: ReadonlyMap<string, string>;
  readonly groups: ReadonlyMap<string, GroupFacts>;
  readonly streams: readonly string[];
}

/** No scene comes near this Lamport time by writing. */
export const farOffset = 1_000_000;

function settingsOf({ row: { id: _, name: __, queue, ...settings }, limiter }: Group): object {
  const keep = queue?.keep ?? defaultKeep;
  return { ...settings, ...keep, isSuspended: queue?.phase === 'suspended', isHeld: limiter.heldUntil > 0 };
}

/** The settings of a queue that has only been declared. */
const defaultsOf = (queue: string): object => ({
  streams: `jobs/${queue}/*`,
  ...defaultSettings,
  isPaused: false,
  ...defaultKeep,
  isSuspended: false,
  isHeld: false,
});

const sortedJson = (value: object): string =>
  JSON.stringify(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));

export function stateOf(node: NodeFacade, faults: number): State {
  const { table, commit } = node.streams.view() as StreamsView;
  const pieces = new Map<string, string>();
  const add = (kind: Change['kind'], name: string, value: unknown): void => {
    const key = `${kind} ${name}`;
    pieces.set(key, (pieces.get(key) ?? '') + JSON.stringify(value));
  };
  add('messages', '', node.status().lastId);
  add('offsets', '', commit >= farOffset);
  add('cluster', '', [node.cluster().revision, node.idsAfter(0).first]);
  add('faults', '', faults);
  const streams: string[] = [];
  for (const stream of table.streams.within(rangeBelow(''))) {
    const { row, positions, producers } = table.whole(stream);
    const { job, usedAt: _, settledBytes: __, ...contents } = row;
    streams.push(row.name);
    add('stream', row.name, [sortedJson(contents), producers]);
    if (row.settings.fork) add('fork', table.sourceOf(row)?.name ?? '', row.name);
    if (job) add('progress', queueNameOf(row.name) ?? '', [row.name, job]);
    for (const position of positions) {
      const group = table.groups.get(position.group);
      if (group) add('progress', group.row.name, position);
    }
  }
  for (const timer of table.timers.inTurn()) add('stream', table.get(timer.stream)?.name ?? '', timer);
  const groups = new Map<string, GroupFacts>();
  for (const group of table.groups.all) {
    const { row, letters } = group;
    groups.set(row.name, { streams: row.streams, wasQueue: row.queue !== undefined });
    pieces.set(`group ${row.name}`, sortedJson(settingsOf(group)));
    add('progress', row.name, [letters.passed, ...letters.taken.values()]);
    if (row.queue) add('declaration', row.name, row.id);
  }
  return { pieces, groups, streams };
}

export function effectOf(before: State, after: State): Effect {
  const changes: Change[] = [];
  for (const key of new Set([...before.pieces.keys(), ...after.pieces.keys()])) {
    const [kind, name] = key.split(' ') as [Change['kind'], string];
    const [was, is] = [before, after].map(({ pieces }) => pieces.get(key));
    // A fork or a declaration ends with its stream or its group, whose change is listed anyway.
    const hasEnded = is === undefined && (kind === 'fork' || kind === 'declaration');
    const isOnlyDeclared = was === undefined && after.groups.get(name)?.wasQueue && is === sortedJson(defaultsOf(name));
    if (was !== is && !hasEnded && !isOnlyDeclared) changes.push({ kind, name });
  }
  const groups = new Map([...after.groups].map(([name, { streams }]) => [name, { streams, wasQueue: false }]));
  const deletedGroups = new Set([...before.groups.keys()].filter((name) => !after.groups.has(name)));
  return { changes, groups: new Map([...groups, ...before.groups]), deletedGroups };
}
