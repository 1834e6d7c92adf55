/**
 * A node as a real process on this machine.
 *
 * Every process started here is killed by its pid on exit, and its folder is removed, however the test ends.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { call, type HttpAnswer, type HttpCall } from './httpCall.ts';
import { nodeScript } from './releases.ts';
import { until } from './waiting.ts';

export interface NodeEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Processes to kill on exit. */
export const everyChild = new Set<ChildProcess>();
/** Folders to remove on exit. */
export const everyFolder = new Set<string>();

function endAll(): void {
  for (const child of everyChild) child.kill('SIGKILL');
  for (const folder of everyFolder) rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  everyChild.clear();
  everyFolder.clear();
}
process.on('exit', endAll);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => process.exit(1));

/** Starts the node script as a process and keeps the end of its stderr. */
export class NodeProcess {
  readonly child: ChildProcess;
  readonly ended: Promise<NodeEnd>;
  stderr = '';
  running = true;

  constructor(env: NodeJS.ProcessEnv, under: readonly string[] = [], script = nodeScript()) {
    const [command = '', ...args] = [...under, process.execPath, script];
    // The IPC channel makes the node exit by itself when this process dies.
    this.child = spawn(command, args, { env, stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
    everyChild.add(this.child);
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.stderr = (this.stderr + text).slice(-16_384);
    });
    this.ended = new Promise((resolve) => {
      const finish = (code: number | null, signal: NodeJS.Signals | null): void => {
        this.running = false;
        everyChild.delete(this.child);
        resolve({ code, signal });
      };
      this.child.on('close', finish);
      this.child.on('error', (error) => {
        this.stderr += error.message;
        finish(null, null);
      });
    });
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }
}

export interface LogLine extends Readonly<Record<string, unknown>> {
  readonly event: string;
  readonly msg: string;
}

export class RealNode {
  readonly id: number;
  readonly port: number;
  readonly peerPort: number;
  readonly dataDir: string;
  readonly logFile: string;
  readonly env: NodeJS.ProcessEnv;
  readonly #under: readonly string[];
  /** The release for later starts: one of the kept earlier releases, or undefined for the current build. */
  release: string | undefined;
  process: NodeProcess | undefined;

  constructor(given: {
    id: number;
    port: number;
    peerPort: number;
    dataDir: string;
    logDir: string;
    env: NodeJS.ProcessEnv;
    under: readonly string[];
  }) {
    this.id = given.id;
    this.port = given.port;
    this.peerPort = given.peerPort;
    this.dataDir = given.dataDir;
    this.logFile = join(given.logDir, `node_${given.id}.log`);
    this.env = given.env;
    this.#under = given.under;
  }

  /** The script for the next start. */
  get script(): string {
    return nodeScript(this.release);
  }

  get running(): boolean {
    return this.process?.running === true;
  }

  start(): void {
    if (this.running) throw new Error(`${this.id} runs already`);
    this.process = new NodeProcess(this.env, this.#under, this.script);
  }

  signal(signal: NodeJS.Signals): void {
    this.process?.child.kill(signal);
  }

  /** Sends the signal and resolves when the process has exited. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<NodeEnd> {
    this.signal(signal);
    return (await this.process?.ended) ?? { code: null, signal: null };
  }

  call(path: string, options?: HttpCall): Promise<HttpAnswer> {
    return call(this.port, path, options);
  }

  /** The response from /health, or undefined if the node does not respond. */
  async health(): Promise<HttpAnswer | undefined> {
    try {
      return await this.call('/health', { withinMs: 1_000 });
    } catch {
      return undefined;
    }
  }

  async post(
    message: string,
    { timeoutMs = 10_000, key }: { timeoutMs?: number; key?: string } = {},
  ): Promise<HttpAnswer> {
    return this.call(`/?timeout=${timeoutMs}`, {
      body: JSON.stringify({ message }),
      headers: key === undefined ? {} : { 'Idempotency-Key': key },
      withinMs: timeoutMs + 5_000,
    });
  }

  /** Reads all messages as NDJSON with a linearizable read. Retries while there is no leader. */
  async messages(): Promise<Buffer> {
    const answer = await until(`all messages of ${this.id}`, async () => {
      const found = await this.call('/messages?consistency=linearizable', {
        headers: { Accept: 'application/x-ndjson' },
        withinMs: 60_000,
      });
      return found.status === 200 ? found : undefined;
    });
    return answer.body;
  }

  async metrics(): Promise<Record<string, unknown>> {
    return (await this.call('/metrics')).json;
  }

  /** Resident memory in MiB. It comes from the operating system, so it works even if the node is unresponsive. */
  rssMib(): number {
    const status = readFileSync(`/proc/${this.process?.pid}/status`, 'utf8');
    return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024);
  }

  /** The lines of the node's log file so far. */
  logLines(): LogLine[] {
    if (!existsSync(this.logFile)) return [];
    return readFileSync(this.logFile, 'utf8')
      .split('\n')
      .filter((line) => line.startsWith('{') && line.endsWith('}'))
      .map((line) => JSON.parse(line) as LogLine);
  }

  logged(event: string): Promise<LogLine> {
    return until(`the line ${event} in the log of ${this.id}`, () =>
      this.logLines().find((line) => line.event === event),
    );
  }
}
