/** The runtime on Node. Its WebSockets come from the `ws` package and can carry headers. */
import { socketOpener } from './nodeSocket.ts';
import { bufferedRandom, type Runtime, standardRuntime } from './runtime.ts';

export const nodeRuntime: Runtime = { ...standardRuntime, random: bufferedRandom, openSocket: socketOpener() };
