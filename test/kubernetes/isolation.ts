/**
 * Keeps the test's Kubernetes apart from this machine.
 *
 *   network  has a bridge for the pods, and no route out
 *   mounts   hide the folders that Kubernetes writes to, and the kernel settings that the kubelet wants to change
 *   PIDs     when the first process exits, the kernel kills all others
 *
 * Only the containers' cgroups are visible outside, so `removeCgroups` cleans them up.
 */
import { cpSync, existsSync, readdirSync, readFileSync, realpathSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from './shell.ts';

export const unshare = 'unshare --net --mount --pid --uts --ipc --fork --mount-proc --kill-child'.split(' ');

export const nodeName = 'test-node';
export const nodeAddress = '10.88.0.1';
export const bridge = 'cni0';
export const podNetwork = '10.88.0.0/24';
export const serviceNetwork = '10.96.0.0/24';
export const hiddenFolders = ['/run', '/var/log', '/var/lib'];

/** The kubelet insists on these machine-wide values. It sees private copies, and `protectKernelDefaults` forbids it to write. */
const kernelSettings = {
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/keys/root_maxbytes': 25_000_000,
};

/** Sets up the namespaces that `unshare` has created for this process. */
export async function isolate(folder: string): Promise<void> {
  // Outside new namespaces, the commands below would damage the machine.
  if (process.ppid !== 1 || JSON.parse(await run(['ip', '-json', 'address', 'show', 'up'])).some(hasName)) {
    throw new Error('This process has no private namespaces. Start it with npm run test:kubernetes.');
  }
  const cover = async (path: string, text: string): Promise<void> => {
    const copy = join(folder, path.replaceAll('/', '_'));
    writeFileSync(copy, text);
    await run(['mount', '--bind', copy, path]);
  };
  const resolver = realpathSync('/etc/resolv.conf');
  await run(['mount', '--make-rprivate', '/']);
  for (const path of hiddenFolders) await run(['mount', '--types=tmpfs', 'tmpfs', path]);
  for (const [name, value] of Object.entries(kernelSettings)) await cover(`/proc/sys/${name}`, `${value}\n`);
  await cover('/etc/hosts', `127.0.0.1 localhost\n${nodeAddress} ${nodeName}\n`);
  // With systemd, the resolver's settings are in /run, which is empty now.
  if (!existsSync(resolver)) cpSync('/etc/hosts', resolver);
  await cover(resolver, `nameserver ${nodeAddress}\nsearch cluster.local\noptions ndots:5\n`);
  // The kubelet needs shared mounts. They were made private first, so they are shared only within this namespace.
  await run(['mount', '--make-rshared', '/']);
  writeFileSync('/proc/sys/kernel/hostname', nodeName);
  const network = [
    'link set lo up',
    `link add ${bridge} type bridge`,
    // A bridge without an address of its own borrows that of a port, and would change it whenever that pod goes.
    `link set ${bridge} address 02:00:00:00:00:01 up`,
    `address add ${nodeAddress}/24 dev ${bridge}`,
    `route add ${serviceNetwork} dev ${bridge}`,
  ];
  await run(['ip', '-batch', '-'], { input: `${network.join('\n')}\n` });
}

const hasName = (link: object): boolean => 'ifname' in link;

/** Removes the cgroups of the containers that were still running at the end. runc names each after its container's id. */
export function removeCgroups(folder: string): void {
  const log = join(folder, 'containerd.log');
  if (!existsSync(log)) return;
  const ids = new Set(readFileSync(log, 'utf8').match(/\b[0-9a-f]{64}\b/g));
  const visit = (parent: string): void => {
    try {
      for (const entry of readdirSync(parent, { withFileTypes: true })) {
        if (ids.has(entry.name)) rmdirSync(join(parent, entry.name));
        else if (entry.isDirectory()) visit(join(parent, entry.name));
      }
    } catch (error) {
      // Other programs remove their cgroups at any time.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  };
  visit('/sys/fs/cgroup');
}
