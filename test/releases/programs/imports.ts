/** Rewrites the imports of a release's files, so that they lead to the current package and test helpers. Pure. */
import { posix } from 'node:path';

/** The package name under which a project finds the current build, for the helpers that start clusters. */
export const helperPackage = 'today';
/** Marks a module that users cannot import. Whatever depends on one is removed (publicParts.ts). */
export const internalPrefix = 'internal/';

const entryPoints: Readonly<Record<string, string>> = {
  'client/node.ts': 'distributed-log/client',
  'client/types.ts': 'distributed-log/client',
  'client/index.ts': 'distributed-log/client/full',
  'client/xstate.ts': 'distributed-log/xstate',
  'client/steps/index.ts': 'distributed-log/steps',
  'testing/index.ts': 'distributed-log/testing',
};

const isHelper = (path: string): boolean =>
  /^(?:test|scripts|server|command)\//.test(path) || path === 'testing/cluster.ts';

/** Up to 0.10.0, these helpers lay in scripts/. */
const todaysPathOf = (path: string): string =>
  path.replace(/^scripts(?=\/cluster\/)/, 'server').replace(/^scripts(?=\/rescue\/)/, 'command');

/** Imports of the files in `kept` stay as they are. */
export function withMappedImports(path: string, source: string, kept: ReadonlySet<string>): string {
  const mapped = source.replace(/(?<=^(?:import .*|\}) from ')\.[^']*(?=';$)/gm, (specifier) => {
    const target = posix.join(posix.dirname(path), specifier);
    if (kept.has(target)) return specifier;
    if (isHelper(target)) return `${helperPackage}/${todaysPathOf(target).replace(/\.ts$/, '.js')}`;
    return entryPoints[target] ?? `${internalPrefix}${target}`;
  });
  return mapped.replace(" from 'uvu';", ` from '${helperPackage}/test/releases/programs/uvu.js';`);
}
