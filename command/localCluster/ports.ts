/** Checks the ports of a local cluster: which are taken and by what, and whether a node responds on one. */
import { createServer } from 'node:net';
import { reserved } from '../../server/portAdvice.ts';
import { type Health, NodeClient } from './nodeClient.ts';
import { type ClusterOptions, commandLine, type Plan } from './plan.ts';

/** Why a server cannot listen on the port, or null if it can. */
const troubleWith = (port: number): Promise<string | null> =>
  new Promise((resolve) => {
    const server = createServer();
    server.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EACCES' ? reserved : 'is taken'));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => server.close(() => resolve(null)));
  });

export const isFree = async (port: number): Promise<boolean> => (await troubleWith(port)) === null;

/** What the node on this port reports, or undefined if no node responds there. */
export const healthOf = (port: number, withinMs?: number): Promise<Health | undefined> =>
  new NodeClient(port, `http://127.0.0.1:${port}`).status(withinMs);

/** Lines that say which ports are taken and what to do about it. Empty if all are free. */
export async function takenPorts(
  plan: Plan,
  options: ClusterOptions,
  links: readonly number[],
): Promise<readonly string[]> {
  const lines: string[] = [];
  let ours = false;
  for (const { id, port, peerPort } of plan.started) {
    const trouble = await troubleWith(port);
    if (trouble !== null) {
      const running = (await healthOf(port, 2_000))?.id === id;
      ours ||= running;
      lines.push(
        `port ${port} (clients of node ${id}) ${trouble}${running ? `: node ${id} is already running there` : ''}`,
      );
    }
    const peerTrouble = await troubleWith(peerPort);
    if (peerTrouble !== null) lines.push(`port ${peerPort} (peers of node ${id}) ${peerTrouble}`);
  }
  for (const port of links) {
    const trouble = await troubleWith(port);
    if (trouble !== null) lines.push(`port ${port} (for a simulated link) ${trouble}`);
  }
  if (lines.length > 0) {
    const other = ['--port', `${options.firstPort + 100}`];
    if (options.firstPeerPort !== null) other.push('--peer-port', `${options.firstPeerPort + 100}`);
    lines.push(
      options.only !== null
        ? 'Stop the process that uses it, then try again.'
        : `${ours ? 'Stop that cluster (Ctrl-C in its terminal)' : 'Stop the process that uses it'}, or use other ports: ${commandLine(plan.launcher, other)}`,
    );
  }
  return lines;
}
