/** A machine that starts its process again whenever that has ended, as a supervisor does. */
import type { AppProcess, Machine } from './machine.ts';
import type { Library } from './oldLibrary.ts';

export interface Deployment {
  /** The version of the code that a new process runs. */
  readonly version: number;
  /** Returns the library of a release if the next worker is to have that. */
  drawLibrary(machine: Machine): Library | undefined;
}

/** This outlasts every handler. */
const lingerMs = 10_000;

export abstract class SupervisedMachine {
  readonly machine: Machine;
  process: AppProcess;
  version: number;
  readonly #deployment: Deployment;

  constructor(machine: Machine, deployment: Deployment) {
    this.machine = machine;
    this.#deployment = deployment;
    this.version = deployment.version;
    this.process = this.#start();
  }

  kill(process = this.process): void {
    if (!process.isAlive) return;
    process.kill();
    if (!process.isClosing) this.#startLater();
  }

  /** The new process may start while the old one is still closing. Some exit after that, and others let their handlers end. */
  replace(closeTimeoutMs: number): void {
    const { process } = this;
    if (!process.isAlive || process.isClosing) return;
    process.isClosing = true;
    process.host.soon(() => void process.close(closeTimeoutMs, process.random.pick([0, lingerMs])));
    this.#startLater();
  }

  /** What each new process runs. It is called in a later step than the constructor. */
  protected abstract main(process: AppProcess): void;

  #start(): AppProcess {
    return this.machine.start((process) => this.main(process), {
      library: this.#deployment.drawLibrary(this.machine),
    });
  }

  #startLater(): void {
    this.machine.world.nodes.cluster.clock.setTimeout(
      () => {
        this.version = this.#deployment.version;
        this.process = this.#start();
      },
      this.process.random.between(50, 1000),
    );
  }
}
