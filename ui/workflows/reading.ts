/** What the Workflows pages ask the node, and what they write. They have no machine, so they show only recorded steps. */

import type { Envelope, GroupPosition, ListedStream } from '../../client/index.ts';
import { isMissing, sourceOf } from '../../client/raw.ts';
import type { TimerJson } from '../../client/wire.ts';
import {
  cancelType,
  type Instance,
  Instances,
  messagesOf,
  mismatch,
  Operator,
  reportedStateOf,
  retryType,
  type Structure,
  structureStreamOf,
  taskStreamOf,
} from '../../client/workflows/inspection.ts';
import { may } from '../access.ts';
import { findStream, list, listStreams } from '../api.ts';
import { log } from '../log.ts';
import { structureIn } from './machine.ts';
import { type Step, stepsOf, type Task, tasksOf } from './steps.ts';

export const timeoutMs = 10_000;
/** The history shows the steps of this many messages. */
const maxMessages = 300;
/** Each task that is shown costs up to two requests a second. */
export const maxRows = 20;

const instancesOf = (name: string): Instances =>
  new Instances(sourceOf(log), name, () => {
    throw mismatch('its newest events have no record yet');
  });

type Position = GroupPosition & { readonly isGroupPaused: boolean };

async function positionOf(group: string, stream: string, signal: AbortSignal): Promise<Position | undefined> {
  const groups = await list('GET /v1/groups', { query: { stream }, signal, timeoutMs });
  const found = groups.find((each) => each.group === group);
  return found?.position && { ...found.position, isGroupPaused: found.paused === true };
}

const timersOf = (stream: string, signal: AbortSignal): Promise<TimerJson[]> =>
  list('GET /v1/timers/*name', { params: { name: stream }, query: { limit: 1000 }, signal, timeoutMs }).catch(
    (error) => (isMissing(error) ? [] : Promise.reject(error)),
  );

export interface Glance {
  readonly listed: ListedStream;
  /** The last record. An instance that was started without one has none until a worker has recorded a step. */
  readonly instance: Instance | null;
  readonly state: unknown;
  readonly hasUnrecorded: boolean;
  /** Why the workers say that it waits for other code. */
  readonly problem: string | undefined;
}

export async function glanceAt(
  name: string,
  listed: ListedStream,
  signal: AbortSignal,
  known?: Glance,
): Promise<Glance> {
  if (known?.listed.id === listed.id && known.listed.tail === listed.tail) return { ...known, listed };
  const instances = instancesOf(name);
  const bounds = instances.boundsOf({ signal, timeoutMs });
  const { recorded: instance, hasUnrecorded, waiting } = await instances.read(listed.stream, bounds);
  const { state } = instance?.actors[0] ?? (await reportedStateOf(instances.source, listed.stream, bounds)) ?? {};
  return { listed, instance, state, hasUnrecorded, problem: [...waiting.values()][0]?.problem };
}

export interface InstancePage {
  readonly rows: readonly Glance[];
  readonly hasMore: boolean;
}

/** One page of instances, sorted by id. Only those that have changed since `before` are read. */
export async function readInstances(
  name: string,
  query: { readonly prefix: string; readonly contains: string; readonly after: string },
  signal: AbortSignal,
  before?: InstancePage,
): Promise<InstancePage> {
  const range = { ...query, contains: query.contains || undefined, limit: maxRows + 1 };
  const listed = await listStreams({ query: range, signal, timeoutMs: 60_000 });
  const known = new Map(before?.rows.map((row) => [row.listed.stream, row]));
  const rows = await Promise.all(
    listed.slice(0, maxRows).map((each) => glanceAt(name, each, signal, known.get(each.stream))),
  );
  return { rows, hasMore: listed.length > maxRows };
}

export interface WatchedTask extends Task {
  /** What the group `NAME.tasks` is doing with it, if the user may know. */
  readonly position?: Position | undefined;
  readonly nextRunMs?: number | undefined;
  readonly isHidden?: true;
}

export interface Detail extends Glance {
  readonly messages: readonly Envelope<unknown>[];
  readonly steps: readonly Step[];
  /** What the group `NAME` is doing with the instance. */
  readonly position: Position | undefined;
  readonly dueTimes: ReadonlyMap<string, number>;
  readonly tasks: readonly WatchedTask[];
}

async function watched(name: string, stream: string, task: Task, signal: AbortSignal): Promise<WatchedTask> {
  const own = taskStreamOf(stream, task.key);
  if (task.since === undefined) return task;
  if (!may(`read:${own}`)) return { ...task, isHidden: true };
  const [position, [timer]] = await Promise.all([
    positionOf(`${name}.tasks`, own, signal),
    task.tries > 0 ? timersOf(own, signal) : [],
  ]);
  return { ...task, position, nextRunMs: timer && Date.parse(timer.at) };
}

/** Resolves with null if there is no such instance. */
export async function readDetail(
  name: string,
  id: string,
  signal: AbortSignal,
  before?: Detail | null,
): Promise<Detail | null> {
  const stream = `${name}/${id}`;
  const listed = await findStream(stream, signal, timeoutMs);
  if (!listed) return null;
  const known = before?.listed.id === listed.id ? before : undefined;
  const isSame = known?.listed.tail === listed.tail;
  const [glance, messages, position, timers] = await Promise.all([
    glanceAt(name, listed, signal, known),
    isSame ? known.messages : messagesOf<unknown>(sourceOf(log), stream, { last: maxMessages, signal, timeoutMs }),
    positionOf(name, stream, signal),
    listed.timers ? timersOf(stream, signal) : [],
  ]);
  const shown = glance.instance ? tasksOf(glance.instance).slice(0, maxRows) : [];
  return {
    ...glance,
    messages,
    steps: isSame ? known.steps : stepsOf(messages),
    position,
    dueTimes: new Map(timers.map(({ timer, at }) => [timer, Date.parse(at)])),
    tasks: await Promise.all(shown.map((task) => watched(name, stream, task, signal))),
  };
}

export interface Published {
  readonly mark?: string;
  readonly structure: Structure | 'malformed' | 'tooLarge' | 'unpublished' | 'forbidden';
}

export async function readStructure(
  name: string,
  version: string,
  signal: AbortSignal,
  before?: Published,
): Promise<Published> {
  const stream = structureStreamOf(name, version);
  if (!may(`read:${stream}`)) return { structure: 'forbidden' };
  const listed = await findStream(stream, signal, timeoutMs);
  if (!listed) return { structure: 'unpublished' };
  const mark = `${listed.id} ${listed.tail}`;
  if (before?.mark === mark) return before;
  const [last] = await messagesOf<unknown>(sourceOf(log), stream, { last: 1, signal, timeoutMs });
  return { mark, structure: last ? structureIn(last.value) : 'unpublished' };
}

/** A retry needs the machine, so it is left to a worker. So is a cancellation after events that have no record yet. */
export async function repair(
  name: string,
  id: string,
  action: 'retry' | 'cancel',
): Promise<'requested' | 'cancelled' | 'tooLate'> {
  const operator = new Operator(instancesOf(name));
  const { status, problem } = await operator.describe(id, { timeoutMs });
  if (status !== 'failed' && (action === 'retry' || status !== 'active')) return 'tooLate';
  if (action === 'cancel' && problem === undefined)
    return (await operator.cancel(id, { timeoutMs })) ? 'cancelled' : 'tooLate';
  await log.stream(`${name}/${id}`).append([{ type: action === 'retry' ? retryType : cancelType }], { timeoutMs });
  return 'requested';
}
