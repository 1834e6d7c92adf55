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

const unsupported = unsupportedVersion(Object.keys(xstate));
if (unsupported !== undefined)
  throw new Error(
    `distributed-log/xstate does not support XState ${unsupported}, which this project has; install xstate@5 (5.19 or later) instead`,
  );

export const { createActor, initialTransition, spawnChild, toPromise, transition } = xstate;
