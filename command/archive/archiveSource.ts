/** What `archive verify` and `archive restore` share: the store, the choice of a timeline, and exit codes. */

import { Bucket } from '../../actors/archive/bucket.ts';
import { ArchiveError, type Task, Tasks } from '../../actors/archive/tasks.ts';
import type { StoreCallback } from '../../actors/ports.ts';
import { firstWriteOf, PointRefused } from '../../actors/restore/points.ts';
import { type Outline, outlineOf, type Source, timelinesIn } from '../../actors/restore/timelines.ts';
import { clusterOfTimeline } from '../../protocol/archive/state.ts';
import { writeVisibly } from '../../server/logging/visible.ts';
import { messageOf } from '../../server/messageOf.ts';
import {
  type ArchiveLocation,
  archiveUrlForms,
  type OpenStore,
  openStore,
  parseArchiveUrl,
  splitLocation,
} from '../../storage/archive/open.ts';
import type { Arguments } from '../shared/arguments.ts';
import type { Io } from '../shared/command.ts';
import { ExitError, exitCodes } from '../shared/exitError.ts';
import { Progress } from '../shared/progress.ts';
import { type ListedTimeline, tableOfTimelines, wordsOfBefore } from './archiveWords.ts';

export const urlHelp = `URL is the cluster's ARCHIVE_URL (default: that variable), or one timeline below it. If it holds several timelines, the command
lists them and stops. The store's credentials come from the environment, as for a node.`;

/** A URL that is refused is not shown, because it may contain credentials. */
export function locationOf(text: string | undefined, given: Arguments, { env }: Io): ArchiveLocation | undefined {
  const url = text ?? env.ARCHIVE_URL?.trim();
  const location = parseArchiveUrl(url ?? '');
  if (!('fault' in location)) return location;
  if (!url) given.faults.push(`URL: (nothing given, and no ARCHIVE_URL); accepted: ${archiveUrlForms}`);
  else given.faults.push(`${text === undefined ? 'ARCHIVE_URL' : 'URL'}: (hidden); accepted: ${location.fault}`);
  return undefined;
}

export interface OpenArchive {
  readonly source: Source;
  readonly timeline: string;
  readonly progress: Progress;
  /** Rejects with the task's `ArchiveError`. */
  run<T>(task: Task<T>): Promise<T>;
}

/** The pauses between the attempts of one call. Together they outlast a restart of the store. */
const retryDelaysMs = [100, 500, 2000, 5000, 10_000, 15_000, 30_000];

/** A long download must survive a failed call. Until one has succeeded, though, the likely cause is a wrong setting. */
export function withRetries(store: OpenStore, notice: (message: string) => void): OpenStore {
  let hasWorked = false;
  let isClosed = false;
  const timers = new Set<NodeJS.Timeout>();
  const retry = <T>(call: (done: StoreCallback<T>) => void, done: StoreCallback<T>, attempts = 0): void =>
    call((outcome) => {
      if (isClosed) return; // Closing fails the downloads that ran ahead, for which nobody waits.
      hasWorked ||= outcome.ok;
      const delayMs = hasWorked || attempts < 2 ? retryDelaysMs[attempts] : undefined;
      if (outcome.ok || outcome.error.kind !== 'failed' || delayMs === undefined) return done(outcome);
      if (attempts === 2) notice(outcome.error.message);
      timers.add(setTimeout(() => retry(call, done, attempts + 1), delayMs));
    });
  return {
    ...store,
    get: (name, offset, length, done) => retry((answer) => store.get(name, offset, length, answer), done),
    list: (prefix, after, done) => retry((answer) => store.list(prefix, after, answer), done),
    close() {
      isClosed = true;
      for (const timer of timers) clearTimeout(timer);
      store.close();
    },
  };
}

function* chooseTimeline(source: Source, url: string, named: string | null): Task<string> {
  const names = yield* timelinesIn(source);
  if (named !== null && names.includes(named)) return named;
  const outlines: Outline[] = [];
  for (const name of names) outlines.push(yield* outlineOf(source, name));
  const written = outlines.filter(({ oldest, end }) => oldest ?? end);
  const [only, other] = written;
  if (!only)
    throw new ArchiveError('missing', `there is no archive at ${url}. Check the URL against the cluster's ARCHIVE_URL`);
  if (named === null && !other) return only.timeline;
  const listed: ListedTimeline[] = [];
  for (const outline of written)
    listed.push({ ...outline, firstWriteSeconds: yield* firstWriteOf(source, outline.timeline) });
  const why = named === null ? `${url} holds ${written.length} timelines` : `${url} has no timeline ${named}`;
  throw new ArchiveError(
    'conflict',
    `${why}. Name one of these as ${url}/TIMELINE:\n\n${tableOfTimelines(listed).trimEnd()}`,
  );
}

function wordsOfError(error: ArchiveError): string {
  if (!(error instanceof PointRefused)) return error.message;
  return `${error.message} ${wordsOfBefore(error.instead)}`;
}

/** Resolves with the exit code. `work` resolves with the report for standard output. `failed` begins each error message. */
export async function withArchive(
  location: ArchiveLocation,
  failed: string,
  io: Io,
  work: (archive: OpenArchive) => Promise<string>,
): Promise<number> {
  const progress = new Progress(io.stderr);
  const tell = (text: string): void => {
    progress.clear();
    writeVisibly(io.stderr, `${text}\n`);
  };
  const interrupt = (): void => {
    tell(`${failed}: interrupted. To start over, run the same command again.`);
    process.exit(exitCodes.interrupted);
  };
  // The other timelines matter even if the URL names one, so the store is always opened above them.
  const split = splitLocation(location);
  const named = split && clusterOfTimeline(split.name) !== null ? split : null;
  const root = named?.parent ?? location;
  let store: OpenStore;
  try {
    store = withRetries(openStore(root, io.env), (message) => tell(`Trying again: ${message}`));
  } catch (error) {
    tell(`${failed}: ${messageOf(error)}`);
    return exitCodes.failed;
  }
  const tasks = new Tasks((step) => queueMicrotask(step));
  const run = <T>(task: Task<T>): Promise<T> =>
    new Promise((resolve, reject) =>
      tasks.run(task, (outcome) => (outcome instanceof ArchiveError ? reject(outcome) : resolve(outcome))),
    );
  process.once('SIGINT', interrupt);
  try {
    const source = { tasks, bucket: new Bucket(store) };
    const timeline = await run(chooseTimeline(source, root.url, named?.name ?? null));
    const report = await work({ source, timeline, progress, run });
    progress.clear();
    writeVisibly(io.stdout, `${report}\n`);
    return exitCodes.done;
  } catch (error) {
    if (!(error instanceof ArchiveError || error instanceof ExitError)) throw error;
    tell(`${failed}: ${error instanceof ArchiveError ? wordsOfError(error) : error.message}`);
    return exitCodes.failed;
  } finally {
    process.off('SIGINT', interrupt);
    tasks.stop();
    store.close();
  }
}
