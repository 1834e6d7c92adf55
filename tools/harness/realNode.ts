/**
 * A node as a real process on this machine.
 *
 * Every process started here is killed by its pid on exit, and its folder is removed, however the test ends.
 */
import type { ChildProcess } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { NodeClient, wholeLog } from '../../command/localCluster/nodeClient.ts';
import { NodeProcess as LaunchedNode, type ProcessEnd as NodeEnd } from '../../command/localCluster/nodeProcess.ts';
import type { PlannedNode } from '../../command/localCluster/plan.ts';
import { nodeScript } from './releases.ts';
import { until } from './waiting.ts';

export type { NodeEnd };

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

/** `under` is a wrapper command, such as a tracer. This process's compile cache saves a node a quarter of its start. */
export class NodeProcess extends LaunchedNode {
  constructor(env: NodeJS.ProcessEnv, under: readonly string[] = [], script = nodeScript()) {
    super(
      { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE, ...env },
      { command: [...under, process.execPath, script] },
    );
    everyChild.add(this.child);
    void this.ended.then(() => everyChild.delete(this.child));
  }

  get stderr(): string {
    return this.output;
  }
  get pid(): number {
    return this.child.pid ?? 0;
  }
}

export interface LogLine extends Readonly<Record<string, unknown>> {
  readonly event: string;
  readonly msg: string;
}

export class RealNode extends NodeClient {
  readonly port: number;
  readonly peerPort: number;
  readonly dataDir: string;
  readonly logFile: string;
  readonly env: NodeJS.ProcessEnv;
  readonly #under: readonly string[];
  /** The release for later starts: one of the kept earlier releases, or undefined for the current build. */
  release: string | undefined;
  process: NodeProcess | undefined;

  constructor(planned: Omit<PlannedNode, 'finds'>, logDir: string, env: NodeJS.ProcessEnv, under: readonly string[]) {
    super(planned.id, `http://127.0.0.1:${planned.port}`, { token: env.API_TOKEN });
    this.port = planned.port;
    this.peerPort = planned.peerPort;
    this.dataDir = planned.dataDir;
    this.logFile = join(logDir, `node_${planned.id}.log`);
    this.env = env;
    this.#under = under;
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
    return (await this.process?.kill(signal)) ?? { code: null, signal: null };
  }

  /** Reads all messages as NDJSON with a linearizable read. Retries while there is no leader. */
  messages(): Promise<Buffer> {
    return until(`all messages of ${this.id}`, async () => {
      const { status, body } = await this.call('/messages?consistency=linearizable', wholeLog);
      return status === 200 ? body : undefined;
    });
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
