/** The file that an embedded node's thread loads. It runs threadMain.ts from the node's bundle (scripts/build/bundle.ts). */
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);
require('../../library/serveNode.cjs').runEmbeddedThread();
