/** Lays out a workflow's chart in a Web Worker, so that a difficult one cannot freeze the page. Only that worker loads ELK itself. */
import type { ELK } from 'elkjs/lib/elk-api.js';
import workerUrl from 'elkjs/lib/elk-worker.min.js';
import type { ChartView } from '../../actors/observation.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { arranged } from '../actors/arranging.ts';
import { type Drawing, drawn } from '../actors/drawing.ts';

/** The space for a chart beside its tasks, in a window that is 1280 pixels wide. */
const room = { width: 780, height: 900 };
const timeoutMs = 60_000;

/** The last drawing. The next instance that is opened probably has the same machine. */
let last: { readonly text: string; readonly drawing: Drawing } | undefined;

/** ELK's own wrapper is CommonJS, and the bundler would put the helpers for that into the first page. It lays out one graph at a time. */
function engineIn(worker: Worker): Pick<ELK, 'layout'> {
  worker.postMessage({ id: 0, cmd: 'register', algorithms: ['layered'] });
  return {
    layout: (graph) =>
      new Promise((resolve, reject) => {
        worker.onmessage = ({ data: { id, data, error } }) => {
          if (error) reject(new Error(String(asRecord(error).message ?? 'ELK has failed')));
          else if (id === 1) resolve(data);
        };
        worker.postMessage({ id: 1, cmd: 'layout', graph, layoutOptions: {}, options: {} });
      }),
  };
}

export async function draw(chart: ChartView, leaving: AbortSignal): Promise<Drawing> {
  const text = JSON.stringify(chart);
  if (last?.text === text) return last.drawing;
  const worker = new Worker(new URL(workerUrl, import.meta.url));
  const signal = AbortSignal.any([leaving, AbortSignal.timeout(timeoutMs)]);
  const failure = new Promise<never>((_, reject) => {
    worker.addEventListener('error', () => reject(new Error('the layout engine could not be loaded')));
    signal.addEventListener('abort', () => reject(signal.reason));
  });
  try {
    const elk = engineIn(worker);
    const laid = await Promise.race([
      arranged(elk, chart, { kind: 'whole', room, placements: ['NETWORK_SIMPLEX'] }),
      failure,
    ]);
    last = { text, drawing: drawn(chart, laid) };
    return last.drawing;
  } finally {
    worker.terminate();
  }
}
