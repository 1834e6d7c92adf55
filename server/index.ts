/** The package's main entry point, for programs that run a node in their own process. */
export { type Config, readConfig } from './config.ts';
export { openLog } from './embedded/openLog.ts';
export type { OpenLogOptions } from './embedded/options.ts';
export type { Logger } from './logger.ts';
export { serve } from './serve.ts';
export { StartFault } from './startFault.ts';
export type { Serving } from './startNode.ts';
