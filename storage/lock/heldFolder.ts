/**
 * Opens a data folder for one process (R106). The lock keeps others out, but it can be deleted, and another mount does not see it.
 * So the log's safety depends on the fence (tenure.ts), and the lock only decides how much a start has to do:
 *
 *   the lock is held ------------------------------------------------------> refused
 *   it is free, and that proves that the last holder has ended ------------> stamp the anchor
 *   it proves nothing > knock, if the anchor is stamped --an answer--------> refused
 *                                                       `-silence----------> stamp the anchor, and replace the writable files
 *
 * The holder looks at its folder once a second. It answers a knock, renews a lock that was deleted, and reports a move or a loss.
 *
 * - A free lock proves nothing on a copy of an open folder. That can also happen after a power cut, unless the folder is on a Linux disk.
 * - If the folder is moved, the holder warns, and goes on in the new place. Except on Linux, it fails once it needs a new file.
 * - If its files are overwritten, the holder fails or reports `DAMAGED` within seconds of its next write.
 * - If root opens another user's folder, it gives its new files to that user, or warns that it cannot.
 *
 * A start without proof needs the space of one segment for its copies. If the anchor is stamped, it also waits for four seconds.
 *
 * Releases up to 0.12.0 have only the lock. If one of two processes runs such a release, and they cannot see each other's lock, the
 * later one takes the folder, and the earlier one fails at its next write. A write or a new segment that is under way at that moment
 * can damage the log. On Windows, and in folders without sockets, a holder cannot notice a process of such a release at all. On macOS,
 * such a process also overlooks a holder that has been paused for half a minute.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LogLines } from '../../actors/ports.ts';
import { msUntilPulse } from '../../protocol/pulse.ts';
import { kindOf } from '../diskErrors.ts';
import type { Fence } from '../fence.ts';
import { Anchor, attributeCacheMs } from './anchor.ts';
import { askHolder, lockFolder } from './folderLock.ts';
import { FolderPlace, type FolderTraits } from './folderPlace.ts';
import { hasMark } from './holderMark.ts';
import { type FolderLock, FolderLocked, type FreeLock, inUse } from './lock.ts';
import { replaceWritableFiles } from './takeover.ts';
import { anchorNames, FolderLost, type NamedAnchor, Tenure } from './tenure.ts';

/** A file that tells other processes more about the holder. It is written as soon as the lock is taken, and again if it is deleted. */
interface CompanionFile {
  write(): void;
  isMissing(): boolean;
}

export interface HoldOptions {
  readonly log?: LogLines;
  readonly companion?: CompanionFile | undefined;
  /** Called once if the folder is lost, so that an idle holder finds out too. */
  onLost?(loss: FolderLost): void;
  /** Whether the log is kept in memory, so that deleting the folder loses nothing. */
  readonly survivesDeletion?: boolean;
}

/** Holds an existing folder until `release` or the end of this process. Rejects with `FolderLocked` if another process has it. */
export async function holdFolder(folder: string, options: HoldOptions = {}): Promise<HeldFolder> {
  const place = new FolderPlace(folder);
  let last: LastHolder | undefined;
  let held: HeldFolder | undefined;
  try {
    const traits = place.probeTraits();
    const lock = await lockFolder(folder, async (free) => {
      last?.anchor.file.close();
      last = findLastHolder(place, traits, free);
      if (last?.state === 'unknown' && (await last.anchor.file.knock())) throw new KnockAnswered();
    });
    held = new HeldFolder(place, lock, traits, last?.anchor, options);
    await held.begin(last);
    return held;
  } catch (error) {
    const fault = error instanceof FolderLost ? new FolderLocked(error.message) : place.restate(error as Error);
    last?.anchor.file.close();
    if (held) await held.release();
    else place.close();
    // Until now, this process may have held a file lock itself.
    throw error instanceof KnockAnswered ? await refusalBy(place.given) : fault;
  }
}

class KnockAnswered extends Error {}

interface LastHolder {
  readonly anchor: NamedAnchor;
  /** If it is `unstamped`, it was of an earlier release, or has closed the folder through another mount. It would answer no knock. */
  readonly state: 'ended' | 'unstamped' | 'unknown';
}

/** Returns undefined if the folder has no log yet. */
function findLastHolder(place: FolderPlace, traits: FolderTraits, free: FreeLock): LastHolder | undefined {
  const name = anchorNames.find((each) => existsSync(join(place.path, each)));
  if (name === undefined) return undefined;
  const file = new Anchor(join(place.path, name));
  const anchor = { name, file };
  const { links } = file;
  if (links === 0 && traits.countsLinks) {
    file.close();
    throw new FolderLocked(
      `another process has taken over ${place.given} through another mount, and this mount still shows the old files. ` +
        'Stop that process, and mount the folder again, for example by restarting the container',
    );
  }
  const hasEnded = (free.wasReleased && !file.isStamped) || hasMark(place.path, free.view, file);
  if (hasEnded && links <= 1) return { anchor, state: 'ended' };
  return { anchor, state: file.isStamped ? 'unknown' : 'unstamped' };
}

/** The process that has answered may have taken or renewed the lock meanwhile. */
async function refusalBy(folder: string): Promise<FolderLocked> {
  const holder = await askHolder(folder);
  if (holder) return inUse(folder, holder);
  return new FolderLocked(
    `${folder} is in use by a process that reaches it through another mount, as a container and its host do. ` +
      'Stop that process, or run this one beside it, for example with `docker exec`',
    true,
  );
}

function describeMove({ given, followsMoves, newPath }: FolderPlace): string {
  const others = `Whoever opens ${given} from now on gets another log`;
  if (followsMoves && newPath === undefined)
    return (
      `a volume has been mounted or unmounted at ${given} while its log was open. This process goes on writing to the folder that it ` +
      `opened, to which no path leads any more. ${others}. Stop this process, and start it once the right volume is mounted`
    );
  const where = newPath === undefined ? 'until it needs a new file' : `now at ${newPath}`;
  return (
    `the folder ${given} has been moved or replaced while its log was open. This process goes on with the log that it opened, ` +
    `${where}. ${others}, and if this process does, the first one stops. Move the folder back, or restart this process`
  );
}

export class HeldFolder {
  readonly #place: FolderPlace;
  readonly #lock: FolderLock;
  readonly #traits: FolderTraits;
  readonly #tenure: Tenure;
  readonly #options: HoldOptions;
  #timer: NodeJS.Timeout | undefined;
  #hasMoved = false;
  #wasAnyGone = false;
  #released: Promise<void> | undefined;

  constructor(
    place: FolderPlace,
    lock: FolderLock,
    traits: FolderTraits,
    anchor: NamedAnchor | undefined,
    options: HoldOptions,
  ) {
    this.#place = place;
    this.#lock = lock;
    this.#traits = traits;
    this.#options = options;
    this.#tenure = new Tenure(place, lock, traits, anchor, options.survivesDeletion ?? false);
  }

  /** The folder's disk must use this. */
  get fence(): Fence {
    return this.#tenure;
  }

  /** Where the folder is now. */
  get path(): string {
    return this.#place.current;
  }

  async begin(last: LastHolder | undefined): Promise<void> {
    const { given } = this.#place;
    const fault = this.#tenure.checkNames();
    if (fault) throw fault;
    last?.anchor.file.stamp();
    this.#options.companion?.write();
    if (last && last.state !== 'ended') await this.#takeOver(last);
    else await this.#tenure.sweep(true);
    this.#tenure.mark();
    this.#watch();
    const { ownerRefusal } = this.#traits;
    if (ownerRefusal) {
      const message = `this process runs as root, but cannot give the files that it creates to the owner of ${given}, who may then need chown to use them`;
      this.#options.log?.write(
        'warn',
        'folder_owner_differs',
        `${message}: ${this.#place.restate(ownerRefusal).message}`,
      );
    }
  }

  async #takeOver({ anchor, state }: LastHolder): Promise<void> {
    const { given } = this.#place;
    const message = `the last process that had ${given} cannot be proven to have ended, so the files that it could write to are replaced with copies`;
    this.#options.log?.write('info', 'folder_taken_over', message);
    // A holder that has just woken up may not see the stamp at once.
    if (state === 'unknown') await sleep(attributeCacheMs);
    try {
      await replaceWritableFiles(this.#tenure, anchor.name);
    } catch (error) {
      const cause = this.#place.restate(error as NodeJS.ErrnoException);
      if (cause.syscall === 'rename' && ['EPERM', 'EBUSY'].includes(cause.code ?? ''))
        throw new FolderLocked(`another process has a file of ${given} open, so stop that one: ${cause.message}`);
      if (kindOf(cause) === 'missing') throw this.#tenure.check() ?? cause;
      if (kindOf(cause) !== 'full') throw cause;
      // A full disk must not keep an operator from upgrading. An earlier release is then protected no less than by its own.
      if (state === 'unstamped') return;
      throw new Error(
        `the log in ${given} was not closed, and the process that had it may only be paused. To open it safely, its newest files ` +
          'must be copied, but the disk is full. Free as much space as the largest file there takes, and try again',
        { cause },
      );
    }
  }

  /** Looks whether another process has taken the folder, or somebody has deleted or overwritten it. */
  findLoss(): FolderLost | undefined {
    const fault = this.#tenure.checkNames();
    return fault instanceof FolderLost && fault.kind !== 'moved' ? fault : undefined;
  }

  #watch(): void {
    const look = (): void => {
      const loss = this.findLoss();
      if (loss) return this.#options.onLost?.(loss);
      this.#reportMove();
      void this.#stayVisible().catch(() => {}); // The next look tries again.
      this.#watch();
    };
    this.#timer = setTimeout(look, msUntilPulse(performance.now())).unref();
  }

  /** The lock comes first, so that a process that gets our answer also finds out who we are. */
  async #stayVisible(): Promise<void> {
    // A knock that comes after this line waits for the next look.
    const isKnocked = this.#tenure.anchor?.file.isKnocked;
    try {
      if (this.#hasMoved) return;
      const isLockGone = this.#lock.state(this.#place.path) === 'removed';
      const isAnyGone = isLockGone || this.#options.companion?.isMissing() === true;
      // A new file would make `rm -r` fail, so we wait for the next look, unless somebody is knocking.
      const isDue = this.#wasAnyGone || isKnocked;
      this.#wasAnyGone = isAnyGone;
      if (!isAnyGone || !isDue) return;
      this.#options.companion?.write();
      if (isLockGone) await this.#lock.renew();
      this.#tenure.mark();
    } finally {
      if (isKnocked && !this.#released) this.#tenure.anchor?.file.answerKnock();
    }
  }

  #reportMove(): void {
    const { hasMoved } = this.#place;
    // A log in memory does not miss a folder that was deleted.
    if (hasMoved && !this.#hasMoved && !this.#options.survivesDeletion)
      this.#options.log?.write('warn', 'folder_moved', describeMove(this.#place));
    this.#hasMoved = hasMoved;
  }

  /** Call this before ending a thread that could not release the folder. */
  abandon(): void {
    this.#tenure.abandon();
  }

  /** Resolves once the writes in flight have finished, and another process can have the folder. */
  release(): Promise<void> {
    this.#released ??= (async () => {
      clearTimeout(this.#timer);
      let isClean = false;
      try {
        isClean = await this.#tenure.end();
      } finally {
        this.#lock.release(isClean);
        this.#place.close();
      }
    })();
    return this.#released;
  }
}
