/**
 * Gives each node its own small ext4 file system, which can lose power or be filled up.
 *
 *   data directory = ext4 on a loop device on a sparse file in the cluster's folder, mounted in a private namespace
 *
 * - A power cut loses whatever was not synced. After the shutdown ioctl the kernel writes neither data nor journal to the device,
 *   and unmounting discards its cache. `reasonAgainstDisks` verifies that this works on this machine.
 * - Nothing is synced by accident: the journal's periodic commits are far apart, and no page gets old enough for writeback in a
 *   test.
 * - After remounting, the file system is as it would be after a real power cut: the journal is replayed, and nothing else is
 *   repaired.
 */
import { mkdir, rm, stat, statfs, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type ClusterOptions, type RealCluster, until, withCluster } from '../../support/realCluster.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { PrivateNamespace, startBy, whyNamespaceFails } from './room.ts';
import { stopped, type Torn, tear, type Written, writtenIn } from './tornWrites.ts';

/** EXT4_IOC_SHUTDOWN, _IOR('X', 125, __u32), and its flag for not flushing the journal (fs/ext4/ext4.h). */
const shutdownRequest = 0x8004587d;
const shutdownFlag = 2;
const shutdownScript = `for (@ARGV) { open(my $folder, "<", $_) or die "$_: $!"; my $flag = pack("L", ${shutdownFlag});
  defined ioctl($folder, ${shutdownRequest}, $flag) or die "shutdown of $_: $!" }`;

const makeOptions = ['-q', '-F', '-t', 'ext4', '-m', '0', '-N', '2048', '-J', 'size=8', '-E', 'nodiscard'];
/** `commit` is the number of seconds between the journal's periodic commits (default: 5). */
const mountOptions = 'loop,noatime,commit=300';

/** A script that checks that a synced file survives a power cut and an unsynced one does not. */
const trial = `folder=$(mktemp -d); trap 'umount "$folder/disk" 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"; truncate -s 32M image; mkdir disk; mke2fs ${makeOptions.join(' ')} image; mount -o ${mountOptions} image disk
echo synced > disk/synced; sync disk/synced; sync disk; echo lost > disk/lost
perl -e '${shutdownScript}' disk; umount disk; mount -o ${mountOptions} image disk
grep -q synced disk/synced || { echo 'a simulated power cut loses synced data here' >&2; exit 1; }
[ ! -e disk/lost ] || { echo 'a simulated power cut keeps unsynced data here' >&2; exit 1; }`;

/** Why this machine cannot give nodes their own disks, or undefined if it can. */
export const reasonAgainstDisks = (): string | undefined =>
  whyNamespaceFails('mount', trial, 'mount', 'losetup', 'mke2fs', 'perl');

const ballast = '.ballast';
/** The space left on a full disk: less than the smallest segment (16 MiB), but more than ext4 needs for itself. */
const leftBytes = 4 * 1024 * 1024;

export class Disks {
  readonly #cluster: RealCluster;
  readonly #room: PrivateNamespace;
  /** For each node whose power was cut, its file contents just before the cut. Some of that may still reach the disk. */
  readonly #written = new Map<number, Written>();
  /** The nodes whose disks should currently be full. */
  readonly #full = new Set<number>();

  private constructor(cluster: RealCluster, room: PrivateNamespace) {
    this.#cluster = cluster;
    this.#room = room;
  }

  /** Creates the disks. Call it before the nodes start. `mib` is only an upper bound, because the images are sparse. */
  static async under(cluster: RealCluster, mib = 2048): Promise<Disks> {
    const disks = new Disks(cluster, await PrivateNamespace.open('mount'));
    for (const { id, dataDir } of cluster.nodes) {
      await mkdir(dataDir, { recursive: true });
      await writeFile(disks.#image(id), '');
      await truncate(disks.#image(id), mib * 1024 * 1024);
      await disks.#room.run('mke2fs', ...makeOptions, disks.#image(id));
      await disks.#mount(id);
      startBy(cluster.node(id), disks.#room.enter);
    }
    return disks;
  }

  /** The path by which this process can reach the node's data directory. */
  folder(id: number): string {
    return this.#room.path(this.#cluster.node(id).dataDir);
  }

  /** Cuts the power of these disks at almost the same instant, and kills their nodes. */
  async cutPower(...ids: readonly number[]): Promise<void> {
    await this.#room.run('perl', '-e', shutdownScript, ...ids.map((id) => this.#cluster.node(id).dataDir));
    await Promise.all(ids.map((id) => this.#cluster.kill(id)));
  }

  /** Like `cutPower`, but some unsynced data is on the disks when the power returns (tornWrites.ts). */
  async cutPowerOfCaches(...ids: readonly number[]): Promise<void> {
    // Stop all nodes together. If they stopped one by one, the others would keep running for a while, unlike in a power cut.
    await Promise.all(ids.map((id) => stopped(this.#cluster.node(id).process?.pid ?? 0)));
    for (const id of ids) this.#written.set(id, writtenIn(this.folder(id)));
    await this.cutPower(...ids);
  }

  /** Remounts the disks with whatever survived. The nodes stay down. */
  async restorePower(random: SeededRandom, ...ids: readonly number[]): Promise<Torn> {
    const torn = { unsynced: 0, kept: 0 };
    for (const id of ids) {
      // The mount stays busy for a moment after a process with an open file has exited.
      await until(`the disk of ${id} to be unmounted`, () =>
        this.#room.run('umount', this.#cluster.node(id).dataDir).then(
          () => true,
          () => undefined,
        ),
      );
      await this.#mount(id);
      // The removal of the ballast file was not synced, so the power cut may have brought it back.
      if (!this.#full.has(id)) await this.makeRoom(id);
      const { unsynced, kept } = tear(this.folder(id), this.#written.get(id) ?? new Map(), random);
      this.#written.delete(id);
      torn.unsynced += unsynced;
      torn.kept += kept;
    }
    return torn;
  }

  /** Fills the disk up to `freeBytes`, by default so that another segment does not fit. */
  async fill(id: number, freeBytes = leftBytes): Promise<void> {
    this.#full.add(id);
    const { bavail, bsize } = await statfs(this.folder(id));
    const bytes = Math.max(bsize, bavail * bsize - freeBytes);
    await this.#room.run('fallocate', '--length', `${bytes}`, join(this.#cluster.node(id).dataDir, ballast));
  }

  /** Frees this much of what `fill` has taken. */
  async free(id: number, bytes: number): Promise<void> {
    const path = join(this.folder(id), ballast);
    await truncate(path, (await stat(path)).size - bytes);
  }

  async makeRoom(id: number): Promise<void> {
    this.#full.delete(id);
    await rm(join(this.folder(id), ballast), { force: true });
  }

  /** Releases the disks. Call it after all nodes have stopped. */
  end(): Promise<void> {
    return this.#room.end();
  }

  #image(id: number): string {
    return join(this.#cluster.folder, `${id}.ext4`);
  }

  async #mount(id: number): Promise<void> {
    await this.#room.run('mount', '-o', mountOptions, this.#image(id), this.#cluster.node(id).dataDir);
  }
}

/** Runs `use` with a cluster that is not started yet, and whose nodes have their own disks. */
export const withDisks = (
  options: ClusterOptions & { readonly diskMib?: number },
  use: (cluster: RealCluster, disks: Disks) => Promise<void>,
): Promise<void> =>
  withCluster(options, async (cluster) => {
    const disks = await Disks.under(cluster, options.diskMib);
    try {
      await use(cluster, disks);
    } finally {
      await disks.end();
    }
  });
