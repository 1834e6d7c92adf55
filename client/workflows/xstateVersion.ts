/**
 * The functions that the library uses from the application's XState. Loading this module fails if that is not 5.19 or a later 5.x.
 * The package accepts any version as its peer, so that a project with another one can still install it and use the other entry points.
 *
 * Other modules must import only types from `xstate`. A missing named export would fail before this check can run.
 */
import * as xstate from 'xstate';

/** XState does not export its version, so we recognize it by its exports. */
function unsupportedVersion(names: readonly string[]): string | undefined {
  if (!names.includes('createActor')) return '4 or earlier';
  if (!names.includes('assign')) return '6 or later';
  if (!names.includes('initialTransition')) return '5.18 or earlier';
  return undefined;
}

const refusalOf = (version: string): Error =>
  new Error(
    `distributed-log/xstate does not support XState ${version}, which this project has; install xstate@5 (5.19 or later) instead`,
  );

const unsupported = unsupportedVersion(Object.keys(xstate));
if (unsupported !== undefined) throw refusalOf(unsupported);

/** A package manager can give the library another XState than the application has, as pnpm does for a prerelease. */
export function checkVersionOf(machine: object): void {
  if ('implementations' in machine) return;
  if ('sources' in machine) throw refusalOf('6 or later');
  if ('withConfig' in machine) throw refusalOf('4 or earlier');
  throw new TypeError('expected a machine, as `createMachine` of XState returns it');
}

export const { createActor, initialTransition, spawnChild, toPromise, transition } = xstate;
