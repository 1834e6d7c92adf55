/**
 * Installs Kubernetes, Helm and a container runtime into a cache folder. Nothing is installed system-wide.
 *
 * Each set of packages has a folder named after the digest of its list, so a changed list is installed afresh. A stamp file is
 * written last, so an interrupted installation is never used.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { lacking } from '../support/needs.ts';
import { whyNamespaceFails } from '../torture/root/room.ts';
import { run, withProgress } from './shell.ts';

export const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'distributed-log', 'kubernetes');

export const digestOf = (parts: Iterable<string | Buffer>): string => {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part).update('\0');
  return hash.digest('hex').slice(0, 16);
};

const condaPackages = [...['server', 'node', 'client'].map((part) => `kubernetes-${part}=1.34`), 'kubernetes-helm=4'];
const debianPackages = ['containerd', 'runc', 'containernetworking-plugins', 'etcd-server', 'catatonit'];
const conda = join(cache, `conda-${digestOf(condaPackages)}`);
const debian = join(cache, `debian-${digestOf(debianPackages)}`);

export const toolFolders = [join(conda, 'bin'), join(debian, 'usr/bin'), join(debian, 'usr/sbin')];
export const networkPlugins = join(debian, 'usr/lib/cni');
/** A small static init. It is the first process of the test's PID namespace, and of every pod. */
export const catatonit = join(debian, 'usr/bin/catatonit');

const stampOf = (folder: string): string => join(folder, '.installed');
const isInstalled = (folder: string): boolean => existsSync(stampOf(folder));
const isOnPath = (command: string): boolean => spawnSync('sh', ['-c', `command -v ${command}`]).status === 0;

/** Lists everything that the test needs and cannot install by itself. */
export function whatIsMissing(): readonly string[] {
  if (process.platform !== 'linux') return [`Linux: ${process.platform} has no namespaces`];
  const missing = (['unshare', 'nsenter', 'mount', 'ip', 'nft', 'podman', 'weed'] as const).map((command) =>
    lacking(command),
  );
  if (!isOnPath('openssl')) missing.push('openssl is not installed (apt-get install openssl)');
  if (!isInstalled(conda) && !isOnPath('micromamba')) {
    missing.push('micromamba is not installed; it fetches Kubernetes and Helm from conda-forge');
  }
  if (!isInstalled(debian) && !(isOnPath('apt-get') && isOnPath('dpkg'))) {
    missing.push("apt-get and dpkg are not installed; they fetch Debian's containerd and etcd");
  }
  if (process.getuid?.() !== 0) missing.push('root: only root can create the namespaces, so run this with sudo');
  const reasons = missing.filter((reason) => reason !== undefined);
  if (reasons.length > 0) return reasons;
  const refusal = whyNamespaceFails('net', 'ip link add name bridge0 type bridge; nft add table ip probe');
  return refusal === undefined ? [] : [`a network namespace with a bridge and nftables: ${refusal}`];
}

async function installOnce(folder: string, title: string, install: () => Promise<void>): Promise<void> {
  if (isInstalled(folder)) return;
  rmSync(folder, { recursive: true, force: true });
  await withProgress(`${title} (once)`, install);
  writeFileSync(stampOf(folder), '');
}

export async function installTools(signal: AbortSignal): Promise<void> {
  mkdirSync(cache, { recursive: true });
  await installOnce(conda, 'installing Kubernetes and Helm from conda-forge', async () => {
    const downloads = join(cache, 'downloads');
    const create = ['create', '--yes', '--quiet', `--prefix=${conda}`, '--override-channels', '--channel=conda-forge'];
    const env = { MAMBA_ROOT_PREFIX: downloads, CONDA_PKGS_DIRS: downloads };
    await run(['micromamba', ...create, ...condaPackages], { env, signal });
    rmSync(downloads, { recursive: true, force: true });
  });
  await installOnce(debian, 'unpacking containerd and etcd from Debian', async () => {
    mkdirSync(debian);
    await run(['apt-get', 'download', ...debianPackages], { cwd: debian, signal }).catch((error: Error) => {
      throw new Error(`${error.message}\nIf the package lists are out of date, run apt-get update and try again.`);
    });
    for (const name of readdirSync(debian)) {
      await run(['dpkg', '--extract', name, '.'], { cwd: debian, signal });
      rmSync(join(debian, name));
    }
  });
}
