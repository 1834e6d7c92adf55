/**
 * The application's side of an embedded node (threadMain.ts). All openings of a folder share one, and the last to leave stops it.
 *
 * They find each other through `globalThis`, which outlives a hot reload and is the same for every copy of this library.
 */
import { existsSync, mkdirSync, realpathSync } from 'node:fs';
import type { Keep } from '../../actors/protocol/membership/changes.ts';
import { LogError } from '../../client/node.ts';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { folderRemoved } from '../../storage/removalGuard.ts';
import { messageOf } from '../messageOf.ts';
import { packageFile } from '../packageFile.ts';
import { Thread } from '../thread/thread.ts';
import { type Access, accessFileIn } from './access.ts';
import { addNote } from './hostWorkers.ts';
import type { Place } from './nodeConfig.ts';
import { onStopSignal } from './stopSignals.ts';
import type { NodeCalls } from './threadMain.ts';

const registryKey = Symbol.for('distributed-log.embeddedNodes');
const registry = (): Map<string, SharedNode> => (Object(globalThis)[registryKey] ??= new Map());

/** Creates the folder, and returns the one path that all its names lead to. */
export function folderAt(dir: string): string {
  try {
    mkdirSync(dir, { recursive: true });
    return realpathSync.native(dir);
  } catch (cause) {
    const reason = explainDiskError(cause as NodeJS.ErrnoException, dir);
    throw new LogError('NODE_FAILED', `the log in ${dir} cannot be opened: ${reason}`, { cause });
  }
}

export class SharedNode {
  readonly #dir: string;
  readonly #thread: Thread<NodeCalls, Access>;
  readonly #opening: Promise<void>;
  readonly #workers = new Set<string>();
  #openings = 0;
  #access: Access | undefined;
  #failure: LogError | undefined;
  #stopListening: (() => void) | undefined;
  /** It is set once the node begins to stop, and resolves when the folder is free. */
  #ending: Promise<void> | undefined;

  private constructor(place: Place) {
    this.#dir = place.dir;
    this.#thread = new Thread(packageFile('dist/server/embedded/threadEntry.js'), {
      onNotice: (access) => {
        this.#access = access;
      },
      onFailure: (error) => this.#fail(error),
    });
    this.#opening = this.#open(place);
  }

  /** Resolves with the folder's node, once that has read its log. The caller must `leave` it. */
  static async join(place: Place): Promise<SharedNode> {
    const nodes = registry();
    nodes.get(place.dir)?.checkFolder();
    while (nodes.get(place.dir)?.ending) await nodes.get(place.dir)?.ending;
    const node = nodes.get(place.dir) ?? new SharedNode(place);
    nodes.set(place.dir, node);
    await node.enter();
    return node;
  }

  get ending(): Promise<void> | undefined {
    return this.#ending;
  }
  /** It changes if the node moves to another thread. */
  get access(): Access {
    return this.#access as Access;
  }

  /** Returns the node's address, or throws if the node has failed. */
  locate(): string {
    if (this.#failure) throw this.#failure;
    return this.access.url;
  }

  /** A node whose folder has been deleted must make way for a new one. */
  checkFolder(): void {
    if (this.#access && !existsSync(accessFileIn(this.#dir))) this.#fail(new Error(folderRemoved));
  }

  async enter(): Promise<void> {
    this.#openings++;
    try {
      await this.#opening;
    } catch (error) {
      await this.leave();
      throw error;
    }
  }

  async leave(): Promise<void> {
    if (--this.#openings > 0) return;
    if (!this.#failure) this.#noteStop();
    await this.#end();
  }

  async keep(limits: Keep): Promise<void> {
    await this.#thread.call('keep', limits).catch((cause) => {
      throw this.#failure ?? new LogError('NODE_FAILED', `retention cannot be set: ${messageOf(cause)}`, { cause });
    });
  }

  /** Call this before a worker claims anything, so that the next process can end its leases. */
  noteWorker(worker: string): void {
    if (this.#workers.has(worker) || this.#ending) return;
    this.#workers.add(worker);
    addNote(this.#dir, { host: this.access.host, worker });
    this.#stopListening ??= onStopSignal(() => this.#noteStop());
  }

  #noteStop(): void {
    if (this.#workers.size > 0) addNote(this.#dir, { host: this.access.host, isStopping: true });
  }

  async #open(place: Place): Promise<void> {
    const outcome = await this.#thread.call('open', place).catch(() => Promise.reject(this.#failure));
    if ('code' in outcome) throw new LogError(outcome.code, outcome.message, { hint: outcome.hint });
    this.#access = outcome;
  }

  #fail(cause: unknown): void {
    const [reason] = messageOf(cause).split('\n');
    this.#failure ??= new LogError('NODE_FAILED', `the node of the log in ${this.#dir} has failed: ${reason}`, {
      outcome: 'not_done',
      hint: 'Remove the cause, and then call openLog() again or restart the program.',
      cause,
    });
    void this.#end();
  }

  #end(): Promise<void> {
    this.#ending ??= (async () => {
      this.#stopListening?.();
      if (!this.#failure) await this.#thread.call('stop').catch(() => {}); // It may still fail, and then ends all the same.
      await this.#thread.end();
      registry().delete(this.#dir);
    })();
    return this.#ending;
  }
}
