/**
 * Simulates failing or slow disks by using strace to inject errors and delays into a running node's system calls.
 *
 * Only the threads of that one process are affected, and they behave normally again once the tracer has detached.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { lacking } from '../../support/needs.ts';
import { until } from '../../support/realCluster.ts';

const writes = 'pwritev,pwritev2,pwrite64';
/** Writes count as syncs, because the log is opened with O_DSYNC. */
const syncs = `${writes},fdatasync,fsync`;
/** The Yama setting that controls which processes may be traced. */
const scopeFile = '/proc/sys/kernel/yama/ptrace_scope';

/** Why strace cannot inject errors on this machine. Returns undefined only after an injected fsync error has been observed. */
export function reasonAgainstTracing(): string | undefined {
  const reason = lacking('strace');
  if (reason !== undefined) return reason;
  const scope = existsSync(scopeFile) ? Number(readFileSync(scopeFile, 'utf8')) : 0;
  if (scope > 2 || (scope > 0 && process.getuid?.() !== 0))
    return `only child processes may be traced here (${scopeFile})`;
  const failing = ['-f', '-qq', '-o', '/dev/null', '-e', `inject=fsync,fdatasync:error=EIO`, 'sync', tmpdir()];
  const { stderr } = spawnSync('strace', failing, { encoding: 'utf8' });
  return /Input\/output error/.test(stderr) ? undefined : `strace cannot make system calls fail here: ${stderr.trim()}`;
}

export class Tracer {
  readonly #child: ChildProcess;
  #said = '';

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  static async attach(pid: number, calls: string, injection: string): Promise<Tracer> {
    const args = [
      '-f',
      '-o',
      '/dev/null',
      '-p',
      `${pid}`,
      '-e',
      `trace=${calls}`,
      '-e',
      `inject=${calls}:${injection}`,
    ];
    const tracer = new Tracer(spawn('strace', args, { stdio: ['ignore', 'ignore', 'pipe'] }));
    tracer.#child.on('error', (error) => {
      tracer.#said += error.message;
    });
    tracer.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      tracer.#said += text;
    });
    await until(`strace to attach to ${pid}`, () => {
      if (/attached/.test(tracer.#said)) return true;
      if (tracer.#ended) throw new Error(`strace could not attach to ${pid}: ${tracer.#said}`);
      return undefined;
    });
    return tracer;
  }

  get #ended(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** Resolves when the tracer has detached from the process. */
  async detach(): Promise<void> {
    if (!this.#ended) this.#child.kill('SIGINT');
    await until('strace to exit', () => (this.#ended ? true : undefined));
  }
}

/** Makes the process's synchronous writes and fsyncs fail, starting with the `nth` one in each thread. */
export const failSyncs = (pid: number, nth = 1): Promise<Tracer> => Tracer.attach(pid, syncs, `error=EIO:when=${nth}+`);

/** Delays the start of each of the process's synchronous writes and fsyncs. */
export const slowSyncs = (pid: number, ms: number): Promise<Tracer> =>
  Tracer.attach(pid, syncs, `delay_enter=${ms * 1000}`);

/** Like `slowSyncs`, for a node that syncs in a separate call (lateSyncs.ts). During the delay, the data is in the page cache. */
export const slowLateSyncs = (pid: number, ms: number): Promise<Tracer> =>
  Tracer.attach(pid, 'fdatasync', `delay_enter=${ms * 1000}`);

/** Makes all writes fail with ENOSPC, as on a full copy-on-write file system, which allocates space only when it writes. */
export const refuseRoom = (pid: number): Promise<Tracer> => Tracer.attach(pid, writes, 'error=ENOSPC');
