/**
 * Child processes, for `npm start`, the experiments and the tests.
 *
 * A node reports the leader over an IPC channel, and shuts down gracefully when that channel closes (../main.ts). This works
 * whether its parent stops the node or is killed itself, and also on Windows, where a process cannot catch a termination signal.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { ToNode } from '../../server/chaos/messages.ts';
import type { Environment } from '../../server/config.ts';
import { programFile } from '../../server/packageFile.ts';

/** Both fields are null if the process could not be started. */
export interface ProcessEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class Subprocess {
  readonly child: ChildProcess;
  /** Resolves when the process has exited and all its output has been read. */
  readonly ended: Promise<ProcessEnd>;
  /** The last `keptLength` characters of whichever of stdout and stderr are pipes. */
  output = '';
  running = true;

  constructor(child: ChildProcess, keptLength = 16_384) {
    this.child = child;
    const keep = (text: string): void => {
      this.output = (this.output + text).slice(-keptLength);
    };
    const pipes = [child.stdout, child.stderr].flatMap((pipe) => pipe?.setEncoding('utf8').on('data', keep) ?? []);
    // Node.js does not emit the child's 'close' if the parent closed the IPC channel. So wait for 'exit' and for each pipe.
    const drained = Promise.all(pipes.map((pipe) => new Promise((resolve) => pipe.once('close', resolve))));
    this.ended = new Promise((resolve) => {
      const finish = (end: ProcessEnd): void => {
        this.running = false;
        resolve(end);
      };
      child.on('exit', (code, signal) => void drained.then(() => finish({ code, signal })));
      child.on('error', ({ message }) => {
        keep(message);
        if (child.pid === undefined) finish({ code: null, signal: null });
      });
    });
  }

  /** Sends the signal, and resolves when the process has ended. */
  kill(signal: NodeJS.Signals): Promise<ProcessEnd> {
    if (this.running) this.child.kill(signal);
    return this.ended;
  }
}

export interface NodeStart {
  /** The program and its arguments. Default: this build's node, run by this version of Node.js. */
  readonly command?: readonly string[];
  /** Gives the node its own process group, so that Ctrl-C reaches only the parent. */
  readonly detached?: boolean;
}

/** A node's `output` is only its stderr. Its JSON lines go to its log file. */
export class NodeProcess extends Subprocess {
  constructor(
    env: Environment,
    { command = [process.execPath, programFile('scripts/serve.ts')], detached = false }: NodeStart = {},
  ) {
    const [program = '', ...args] = command;
    super(spawn(program, args, { env: { ...env }, detached, stdio: ['ignore', 'ignore', 'pipe', 'ipc'] }));
  }

  /** Asks the node to transfer leadership, finish its requests and exit. */
  stop(): void {
    if (this.child.connected) this.child.disconnect();
  }

  /** The message is dropped if the node has exited, or is exiting right now. */
  send(message: ToNode): void {
    if (this.running && this.child.connected) this.child.send(message, () => {});
  }
}
