/**
 * Notices a worker that a hot reload has left behind. A development server evaluates a module again after an edit, but it does not
 * stop what the module has started. So the old worker goes on taking jobs, and runs them with the old code.
 *
 * No server tells a library that it reloads. We conclude it if a file starts a worker for a queue, a group or a workflow, while one
 * that it has started before still runs, and a source file has been edited in between. A loop has no edit between its workers.
 */
import { readdirSync, statSync } from 'node:fs';
import type { Runtime } from './runtime.ts';

interface Started {
  readonly title: string;
  /** The application's file that has started the worker. */
  readonly file: string;
  readonly at: number;
}

/** It is in `globalThis`, because a reload may evaluate this library again too. */
interface Memory {
  readonly running: Set<Started>;
  hasWarned: boolean;
}
const memoryKey = Symbol.for('distributed-log.reloads');
interface Globals {
  [memoryKey]?: Memory;
  readonly Deno?: { readonly permissions: { querySync(permission: object): { readonly state: string } } };
}
const sharedMemory = (): Memory => ((globalThis as Globals)[memoryKey] ??= { running: new Set(), hasWarned: false });

const sourceFile = /\.(?:[cm]?[jt]sx?|vue|svelte|astro)$/;
const libraryFile = /node_modules|dist[\\/]library[\\/]/;
/** The search for an edit blocks the program, so it gives up in a huge folder. */
const maxEntriesSearched = 20_000;

const warning =
  'a hot reload has started this worker again, but the old one still runs, and takes work with the old code. Restart the server, ' +
  'and stop the old worker where you start the new one: `globalThis.worker?.stop(); globalThis.worker = …`. This is reported only once';

export const noteWorkerStart: NonNullable<Runtime['noteWorkerStart']> = (title, at, stopping) => {
  if (!isDevelopment() || stopping.aborted) return undefined;
  const memory = sharedMemory();
  if (memory.hasWarned) return undefined;
  const file = callingFile();
  // Node's own loader evaluates each URL only once.
  if (file === undefined || /^file:[^?]*$/.test(file)) return undefined;

  const started = { title, file: file.replace(/\?.*/, ''), at };
  const oldest = [...memory.running].find((other) => other.title === title && other.file === started.file);
  memory.running.add(started);
  stopping.addEventListener('abort', () => memory.running.delete(started));
  memory.hasWarned = oldest !== undefined && hasEditSince(oldest.at);
  return memory.hasWarned ? warning : undefined;
};

/** Vite, Next.js and Nuxt set this value while they reload, and test runners set another. Deno would ask its user before we read it. */
function isDevelopment(): boolean {
  const permission = (globalThis as Globals).Deno?.permissions.querySync({ name: 'env', variable: 'NODE_ENV' });
  return (permission?.state ?? 'granted') === 'granted' && process.env.NODE_ENV === 'development';
}

/** Returns the innermost file of the call stack that belongs to the application. */
function callingFile(): string | undefined {
  const { prepareStackTrace, stackTraceLimit } = Error;
  try {
    Error.stackTraceLimit = 30;
    Error.prepareStackTrace = (_, sites) =>
      sites.map((site) => site.getScriptNameOrSourceURL?.() ?? site.getFileName());
    const files: unknown = new Error('the start of a worker').stack;
    if (!Array.isArray(files)) return undefined;
    return files.find((file) => file && file !== files[0] && !libraryFile.test(file));
  } catch {
    return undefined; // The application has frozen `Error`.
  } finally {
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  }
}

/** Whether a source file below the working directory has changed since this time. */
function hasEditSince(time: number): boolean {
  const folders = ['.'];
  let entriesLeft = maxEntriesSearched;
  for (const folder of folders) {
    try {
      for (const entry of readdirSync(folder, { withFileTypes: true })) {
        if (entriesLeft-- === 0) return false;
        if (entry.name.startsWith('.') || entry.name === 'node_modules') continue;
        const path = [folder, entry.name].join('/');
        if (entry.isDirectory()) folders.push(path);
        else if (sourceFile.test(path) && statSync(path).mtimeMs > time + 1) return true; // `time` has no fraction.
      }
    } catch {
      // A folder that we cannot read, or that has just changed, is not worth an error.
    }
  }
  return false;
}
