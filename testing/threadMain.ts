/** The program of the kit's worker thread. It runs the nodes of all test logs, and the timers of their clients. See thread.ts. */
import { workerData } from 'node:worker_threads';
import { answerCalls, notify } from '../server/thread/answerCalls.ts';
import { KitNode, type StepRequest } from './kitNode.ts';

const nodes = new Map<number, KitNode>();
const timers = new Map<number, NodeJS.Timeout>();

const calls = {
  /** Resolves with the node's URL. Its date is `fakedDate[0]`. While that is NaN, it is the real date plus `dateOffsetMs`. */
  async start(nodeId: number, fakedDate: Float64Array, dateOffsetMs: number, testOffsetMs: Float64Array) {
    const dateNow = (): number => {
      const [faked = Number.NaN] = fakedDate;
      return Number.isNaN(faked) ? Date.now() + dateOffsetMs : faked;
    };
    const node = await KitNode.start(dateNow, () => Date.now() + (testOffsetMs[0] ?? 0));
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
  pastTimerWarning: async (nodeId: number) => nodes.get(nodeId)?.pastTimers.warning,
  async stop(nodeId: number) {
    const node = nodes.get(nodeId);
    nodes.delete(nodeId);
    await node?.close();
  },
  /** Resolves when the timer fires. */
  setTimer: (id: number, ms: number) =>
    new Promise<void>((resolve) => {
      const fire = (): void => {
        timers.delete(id);
        resolve();
      };
      timers.set(id, setTimeout(fire, ms));
    }),
  async clearTimer(id: number) {
    clearTimeout(timers.get(id));
    timers.delete(id);
  },
};
export type KitCalls = typeof calls;

export function runKitThread(): void {
  answerCalls(calls);

  // A bug in one node must fail its test, but not end the nodes and timers of the others.
  process.on('uncaughtException', notify);

  const loaded: Int32Array = workerData;
  Atomics.store(loaded, 0, 1);
  Atomics.notify(loaded, 0);
}
