import type { Endpoint } from '../../systems/systems.ts';

/** Sums the samples of a node's metrics whose lines match. */
export async function metric({ host, port }: Endpoint, pattern: RegExp): Promise<number> {
  const text = await (await fetch(`http://${host}:${port}/metrics`, { headers: { accept: 'text/plain' } })).text();
  return text.split('\n').reduce((sum, line) => sum + (pattern.test(line) ? Number(line.split(' ').at(-1)) : 0), 0);
}
