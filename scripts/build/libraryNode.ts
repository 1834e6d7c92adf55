/**
 * The entry point of `dist/library/serveNode.cjs`. Loading it starts none of these three programs.
 *
 * They are plain exports, because esbuild wraps each module that a lazy `import()` reaches in a function, and that would make the start
 * of `openLog` about 6% slower.
 */
export { runEmbeddedThread } from '../../server/embedded/threadMain.ts';
export { serveNode } from '../../server/serveNode.ts';
export { runKitThread } from '../../testing/threadMain.ts';
