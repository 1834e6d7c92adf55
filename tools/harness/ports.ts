/** Allocates local ports for tests. */
import { createSocket } from 'node:dgram';
import { isFree } from '../../command/localCluster/ports.ts';

/** This is below the ephemeral range of outgoing connections, so a node that restarts finds its port still free. */
const portRange = { min: 12_000, max: 31_000 };

/**
 * Reserves a port. Returns false if another test has it, or this process has reserved it before. A parallel test must not take
 * the port of a node that is temporarily down, so we hold the UDP port with the same number as a lock. Nothing else uses that
 * port, and the kernel releases it when this process exits.
 */
export const holdPort = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const holder = createSocket('udp4');
    holder.on('error', () => resolve(false));
    holder.bind({ port, address: '127.0.0.1' }, () => {
      holder.unref();
      resolve(isFree(port));
    });
  });

export async function freePort(): Promise<number> {
  for (;;) {
    const port = portRange.min + Math.floor(Math.random() * (portRange.max - portRange.min));
    if (await holdPort(port)) return port;
  }
}
