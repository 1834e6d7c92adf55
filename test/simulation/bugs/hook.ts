/** Load this with `node --import` to replace a module with a seeded bug. See resolve.ts. */
import * as nodeModule from 'node:module';
import { resolve } from './resolve.ts';

/** `registerHooks` runs in the same thread and exists since Node 22.15. Older versions have only `register`; newer ones warn. */
const { registerHooks } = nodeModule as { registerHooks?: (hooks: { resolve: typeof resolve }) => void };
if (registerHooks) registerHooks({ resolve });
else nodeModule.register('./resolve.js', import.meta.url);
