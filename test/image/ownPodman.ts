/**
 * An isolated podman with its own storage, networks and namespaces. It neither sees nor changes this machine's podman.
 *
 *   images      are built in a test folder, using this machine's network
 *   containers  run in their own network namespace, where ports 8001 to 8003 are free
 *   both        have their own mount and PID namespaces
 *
 * Nothing outlives `end` or this process. One process holds the namespaces and exits when its standard input closes, which
 * removes the namespaces and kills every process inside them.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lacking } from '../support/needs.ts';
import { whyNamespaceFails } from '../torture/root/room.ts';

export interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** podman's network helpers, which are not on the PATH. */
const network = ['netavark', 'aardvark-dns'];
const networkFolder = '/usr/lib/podman';

/** The reason why containers cannot run here, if there is one. */
export function reasonAgainstContainers(): string | undefined {
  for (const command of ['podman', 'runc', 'podman-compose', 'iptables', 'curl'] as const) {
    const reason = lacking(command);
    if (reason !== undefined) return reason;
  }
  const absent = network.filter((command) => !existsSync(join(networkFolder, command)));
  if (absent.length > 0) return `${absent.join(', ')} not installed (apt-get install ${absent.join(' ')})`;
  return whyNamespaceFails('net', 'ip link add name bridge0 type bridge', 'ip');
}

function execute(command: readonly string[], env: NodeJS.ProcessEnv): Promise<Ended> {
  const [program = '', ...args] = command;
  return new Promise((resolve) => {
    const child = execFile(program, args, { env, maxBuffer: 16 * 1024 * 1024 }, (error, stdout, stderr) => {
      const code = error === null ? 0 : typeof error.code === 'number' ? error.code : 1;
      resolve({ code, stdout, stderr });
    });
    child.stdin?.end();
  });
}

/** A tmpfs hides the host podman's files in /run, so resolv.conf may need restoring. `sh` stays alive to reap orphans. */
const holderLine = `
names=$(cat /etc/resolv.conf)
mount --make-rprivate /
mount -t tmpfs tmpfs /run
mkdir -p "$(dirname "$(readlink -m /etc/resolv.conf)")"
[ -e /etc/resolv.conf ] || printf '%s\\n' "$names" > /etc/resolv.conf
ip link set lo up
echo here
cat
:`;

/** Prefers overlay, where a layer stores only its changes. vfs works everywhere, but copies everything for each layer. */
function driverIn(folder: string): 'overlay' | 'vfs' {
  const of = (name: string): string => join(folder, 'try', name);
  const line = `mkdir -p ${['a', 'b', 'c', 'd'].map(of).join(' ')}; mount -t overlay overlay -o lowerdir=${of('a')},upperdir=${of('b')},workdir=${of('c')} ${of('d')}`;
  return whyNamespaceFails('mount', line) === undefined ? 'overlay' : 'vfs';
}

/** The token of the nodes in the containers, which `call` sends. */
export const apiToken = 'a-token-of-this-test-run';

export class IsolatedPodman {
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  readonly #holder: ChildProcess;
  #inner = '';

  private constructor() {
    this.folder = mkdtempSync(join(tmpdir(), 'dlog-image-'));
    const path = (name: string): string => join(this.folder, name);
    writeFileSync(
      path('storage.conf'),
      `[storage]\ndriver = "${driverIn(this.folder)}"\ngraphroot = "${path('storage')}"\nrunroot = "${path('run')}"\n`,
    );
    writeFileSync(
      path('containers.conf'),
      [
        '[engine]',
        'runtime = "runc"',
        'cgroup_manager = "cgroupfs"',
        'events_logger = "file"',
        `tmp_dir = "${path('engine')}"`,
        '[containers]',
        // Not every machine lets root raise these limits.
        'default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]',
        '[network]',
        'network_backend = "netavark"',
        `network_config_dir = "${path('networks')}"`,
        '',
      ].join('\n'),
    );
    this.env = {
      ...process.env,
      CONTAINERS_STORAGE_CONF: path('storage.conf'),
      CONTAINERS_CONF: path('containers.conf'),
      // Build without containers: chroot needs the least support from the machine.
      BUILDAH_ISOLATION: 'chroot',
      // One layer per stage.
      BUILDAH_LAYERS: 'false',
      CLUSTER_SECRET: 'a-secret-of-this-test-run',
      API_TOKEN: apiToken,
    };
    const own = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
    this.#holder = spawn('unshare', [...own, 'sh', '-ec', holderLine], {
      stdio: ['pipe', 'pipe', 'inherit'],
      detached: true,
    });
  }

  static async open(): Promise<IsolatedPodman> {
    const made = new IsolatedPodman();
    const holder = made.#holder;
    holder.on('error', () => {});
    if (holder.stdout === null) throw new Error('no pipe');
    const [said] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'close').then(() => [''])]);
    if (!String(said).includes('here')) throw new Error('no namespaces: unshare failed');
    made.#inner = readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, 'utf8').trim().split(' ')[0] ?? '';
    return made;
  }

  /** Runs a command with this machine's network. */
  outside(command: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Ended> {
    return execute(['nsenter', `--target=${this.#inner}`, '--mount', '--pid', '--', ...command], {
      ...this.env,
      ...env,
    });
  }

  /** Runs a command in the containers' network namespace. */
  inside(command: readonly string[], cwd = '/'): Promise<Ended> {
    const enter = ['nsenter', `--target=${this.#inner}`, '--net', '--mount', '--pid', `--wd=${cwd}`, '--'];
    return execute([...enter, ...command], this.env);
  }

  /** Translates a path in the mount namespace to one that we can read. Images are mounted only inside it. */
  path(theirs: string): string {
    return `/proc/${this.#inner}/root${theirs}`;
  }

  /** Runs podman inside and returns its output. Rejects if it fails. */
  async podman(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.inside(['podman', ...args]);
    if (code !== 0) throw new Error(`podman ${args.join(' ')}: ${stderr.trim() || stdout.trim()}`);
    return stdout.trim();
  }

  /** Sends an HTTP request to a port inside. The status is 0 if there is no response. */
  async call(port: number, path: string, ...curl: readonly string[]): Promise<{ status: number; text: string }> {
    const url = `http://127.0.0.1:${port}${path}`;
    const format = ['--silent', '--max-time', '60', '--write-out', '\n%{http_code}'];
    const { stdout } = await this.inside(['curl', ...format, '--oauth2-bearer', apiToken, ...curl, url]);
    const end = stdout.lastIndexOf('\n');
    return { status: Number(stdout.slice(end + 1)), text: stdout.slice(0, end) };
  }

  async end(): Promise<void> {
    await this.inside(['podman', 'rm', '--all', '--force', '--time', '0']);
    if (this.#holder.exitCode === null && this.#holder.signalCode === null) {
      const ended = once(this.#holder, 'close');
      this.#holder.kill('SIGKILL');
      await ended;
    }
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }
}
