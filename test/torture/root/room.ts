/**
 * Mount and network namespaces that are held by a child process and are invisible to the rest of the machine.
 *
 *   const room = await Room.open('mount');  await room.run('mount', …);  room.end();
 *
 * - Nothing is left behind, however this process ends. The holder exits when the kernel closes its standard input, and a
 *   namespace without processes disappears along with its mounts, loop devices and links. So nothing has a name outside, and no
 *   cleanup is needed.
 * - The machine's own mounts, links, routes and rules are never touched.
 */
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { lacking, type Needed } from '../../support/needs.ts';
import { NodeProcess, type RealNode } from '../../support/realCluster.ts';

export type NamespaceKind = 'net' | 'mount';

const outputBytesMax = 1024 * 1024;

/** Resolves with the command's stdout, or rejects with its stderr. */
export const run = (...command: readonly string[]): Promise<string> =>
  new Promise((resolve, reject) => {
    const [program = '', ...args] = command;
    execFile(program, args, { maxBuffer: outputBytesMax }, (error, stdout, stderr) => {
      if (error) reject(new Error(`${command.join(' ')}: ${stderr.trim() || error.message}`));
      else resolve(stdout);
    });
  });

/** Runs a command synchronously, for changes that must take effect before anything else happens. */
export function runNow(command: readonly string[], input = ''): void {
  const [program = '', ...args] = command;
  const { status, stderr } = spawnSync(program, args, { input, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command.join(' ')}: ${stderr.trim()}`);
}

/** Tries the shell command `line` in a new namespace. Returns why that fails on this machine, or undefined if it works. */
export function whyNamespaceFails(kind: NamespaceKind, line: string, ...commands: Needed[]): string | undefined {
  if (process.platform !== 'linux') return `${process.platform} has no namespaces`;
  if (process.getuid?.() !== 0) return 'only root can create namespaces';
  for (const command of ['unshare', 'nsenter', ...commands] as const) {
    const reason = lacking(command);
    if (reason !== undefined) return reason;
  }
  const { status, stderr } = spawnSync('unshare', [`--${kind}`, 'sh', '-ec', line], { encoding: 'utf8' });
  return status === 0 ? undefined : stderr.trim().replace(/\s+/g, ' ') || `${line} failed`;
}

export class PrivateNamespace {
  readonly #holder: ChildProcess;
  readonly kind: NamespaceKind;

  private constructor(kind: NamespaceKind, holder: ChildProcess) {
    this.kind = kind;
    this.#holder = holder;
  }

  static async open(kind: NamespaceKind): Promise<PrivateNamespace> {
    // Unmounts made outside must propagate into the namespace. The holder gets its own session, so that Ctrl-C reaches only this
    // process, which stops the holder when it is done.
    const own = kind === 'mount' ? ['--mount', '--propagation', 'slave'] : ['--net'];
    const holder = spawn('unshare', [...own, 'sh', '-c', 'echo here; exec cat'], {
      stdio: ['pipe', 'pipe', 'inherit'],
      detached: true,
    });
    holder.on('error', () => {});
    const [said] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'close').then(() => [''])]);
    if (!String(said).includes('here')) throw new Error(`unshare could not create a ${kind} namespace`);
    return new PrivateNamespace(kind, holder);
  }

  get pid(): number {
    return this.#holder.pid ?? 0;
  }

  /** The prefix that makes a command run inside the namespace. */
  get enter(): readonly string[] {
    const file = this.kind === 'mount' ? 'mnt' : 'net';
    return ['nsenter', `--${this.kind}=/proc/${this.pid}/ns/${file}`, '--'];
  }

  run(...command: readonly string[]): Promise<string> {
    return run(...this.enter, ...command);
  }

  /** Translates a path inside the namespace to one that works from outside. */
  path(inside: string): string {
    return `/proc/${this.pid}/root${inside}`;
  }

  /** Kills the holder. The namespace disappears when its last process has exited. */
  async end(): Promise<void> {
    if (this.#holder.exitCode !== null || this.#holder.signalCode !== null) return;
    const ended = once(this.#holder, 'close');
    this.#holder.kill('SIGKILL');
    await ended;
  }
}

const commandsOf = new WeakMap<RealNode, string[]>();

/** Makes future starts of the node run under this wrapper command, in addition to any earlier wrappers. */
export function startBy(node: RealNode, command: readonly string[]): void {
  const under = commandsOf.get(node) ?? [];
  commandsOf.set(node, under);
  under.push(...command);
  node.start = () => {
    if (node.running) throw new Error(`node ${node.id} is already running`);
    node.process = new NodeProcess(node.env, under, node.script);
  };
}
