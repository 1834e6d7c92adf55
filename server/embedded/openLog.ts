/** `openLog`: a log in the application's own process. See docs/embedding.md. */
import { hostname } from 'node:os';
import { connectIn, LogError, nodeRuntime, type StartWorkers } from '../../client/host.ts';
import type { Codec, Log } from '../../client/node.ts';
import { Loopback } from './loopback.ts';
import { checkOptions, limitsOf, type OpenLogOptions } from './options.ts';
import { folderAt, SharedNode } from './sharedNode.ts';

/**
 * Opens the log in a folder, and resolves with a client for it. The node runs in a worker thread of this process, and syncs every write
 * before it acknowledges it. All openings of a folder in one process share the node, which stops when the last of them is closed.
 *
 * It rejects with the code FOLDER_IN_USE if another process has the folder open.
 */
export function openLog<T>(options: OpenLogOptions & { readonly codec: Codec<T> }): Promise<Log<T>>;
export function openLog(options: OpenLogOptions): Promise<Log<string>>;
export async function openLog(options: OpenLogOptions): Promise<Log<string>> {
  checkOptions(options);
  // Jest's fake timers hold back these callbacks too, so no call would ever end.
  if ('clock' in queueMicrotask)
    throw new TypeError('openLog does not work under fake timers. Use testLog from distributed-log/testing instead');
  const { dir, port, keep, ...clientOptions } = options;
  const node = await SharedNode.join({ dir: folderAt(dir), port });
  try {
    const { url, token } = node.access;
    if (port !== undefined && (token !== undefined || url !== `http://127.0.0.1:${port}`)) throw otherPort(dir, port);
    const auth = (): string => node.access.token ?? '';
    const loopback = new Loopback();
    const reach = { locate: () => node.locate(), send: loopback.fetch };
    const connect = connectIn(nodeRuntime, workerName, (start) => notingWorkers(node, start), reach);
    const log = connect(url, { ...clientOptions, auth });
    if (keep) await node.keep(limitsOf(keep));
    const close = log.close.bind(log);
    let leaving: Promise<void> | undefined;
    log.close = (options) =>
      close(options).finally(() => {
        loopback.close();
        leaving ??= node.leave();
        return leaving;
      });
    return log;
  } catch (error) {
    await node.leave();
    throw error;
  }
}

const otherPort = (dir: string, port: number): LogError =>
  new LogError('FOLDER_IN_USE', `this process has already opened the log in ${dir}, but not with port ${port}`, {
    hint: 'Give the same port in every call of openLog(). After a hot reload, restart the program.',
  });

const workerName = (): string => `${hostname()}:${process.pid}`;

const notingWorkers =
  (node: SharedNode, start: StartWorkers): StartWorkers =>
  (source, plan) => {
    for (const { options } of plan.groups) node.noteWorker(options.worker ?? workerName());
    return start(source, plan);
  };
