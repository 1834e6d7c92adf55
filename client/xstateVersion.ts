/**
 * Refuses XState 6 when `distributed-log/xstate` loads, because some package managers only warn about a peer dependency's version.
 *
 * XState does not export its version, so we look for `assign`, which version 6 has removed. This check can run only if the library
 * imports nothing by name that version 6 lacks: a missing export fails before any module runs.
 */
import * as xstate from 'xstate';

if (!('assign' in xstate))
  throw new Error(
    'distributed-log/xstate does not support XState 6 or later, which this project has; install xstate@5 (5.19 or later) instead',
  );
