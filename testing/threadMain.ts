/** The program of the kit's worker thread. It runs the nodes of all test logs, and the timers of their clients. See thread.ts. */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { KitNode, type StepRequest } from './kitNode.ts';

const port = parentPort as MessagePort;
const nodes = new Map<number, KitNode>();
const timers = new Map<number, NodeJS.Timeout>();

const calls = {
  /** Resolves with the node's URL. Its date is `fakedDate[0]`. While that is NaN, it is the real date plus `dateOffsetMs`. */
  async start(nodeId: number, fakedDate: Float64Array, dateOffsetMs: number) {
    const node = await KitNode.start(() => {
      const [faked = Number.NaN] = fakedDate;
      return Number.isNaN(faked) ? Date.now() + dateOffsetMs : faked;
    });
    nodes.set(nodeId, node);
    return node.url;
  },
  /** Resolves with undefined if the node has been stopped. */
  async step(nodeId: number, request: StepRequest) {
    try {
      return await nodes.get(nodeId)?.step(request);
    } catch (error) {
      if (nodes.has(nodeId)) throw error;
      return undefined;
    }
  },
  async stop(nodeId: number) {
    const node = nodes.get(nodeId);
    nodes.delete(nodeId);
    await node?.close();
  },
};
export type Calls = typeof calls;

export type ToThread =
  | { readonly kind: 'call'; readonly id: number; readonly name: keyof Calls; readonly args: readonly unknown[] }
  | { readonly kind: 'setTimer'; readonly id: number; readonly ms: number }
  | { readonly kind: 'clearTimer'; readonly id: number };
/** A timer is `done` when it fires. */
export type FromThread =
  | { readonly kind: 'done'; readonly id: number; readonly value?: unknown }
  | { readonly kind: 'failed'; readonly id: number; readonly error: unknown }
  | { readonly kind: 'uncaught'; readonly error: unknown };

const post = (message: FromThread): void => port.postMessage(message);

port.on('message', (message: ToThread) => {
  const { id } = message;
  if (message.kind === 'call') {
    Reflect.apply(calls[message.name], undefined, message.args).then(
      (value: unknown) => post({ kind: 'done', id, value }),
      (error: unknown) => post({ kind: 'failed', id, error }),
    );
  } else if (message.kind === 'setTimer') {
    const fire = (): void => {
      timers.delete(id);
      post({ kind: 'done', id });
    };
    timers.set(id, setTimeout(fire, message.ms));
  } else {
    clearTimeout(timers.get(id));
    timers.delete(id);
  }
});

// A bug in one node must fail its test, but not end the nodes and timers of the others.
process.on('uncaughtException', (error) => post({ kind: 'uncaught', error }));

const loaded: Int32Array = workerData;
Atomics.store(loaded, 0, 1);
Atomics.notify(loaded, 0);
