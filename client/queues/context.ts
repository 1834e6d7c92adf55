import type { WorkerSource } from '../workers/plan.ts';
import type { Schema } from './checks.ts';
import type { Layout } from './layout.ts';
import type { OwnJobs } from './ownJobs.ts';
import type { noteWait } from './waits.ts';

/** What every part of a queue needs: the names of its streams, and the client that reaches them. */
export interface QueueContext {
  readonly layout: Layout;
  /** Throws once the client is closed. */
  source(): WorkerSource & { readonly full?: { readonly noteWait: typeof noteWait } };
  /** For the `catch` of a call. It words the error in terms of jobs. The entry point for browsers leaves it out. */
  rethrow?: ((error: unknown) => never) | undefined;
  /** It is set once the handle has had a worker. */
  ownJobs?: OwnJobs;
}

/** What a node says about a queue when it is declared. ../wireChecks.ts checks it against the declaration of the call. */
export interface QueueSettings {
  readonly ready: boolean;
  readonly keep_finished: { readonly seconds?: number; readonly count?: number };
}

export interface WorkerContext extends QueueContext {
  readonly schema: Schema | undefined;
  /** It is undefined unless the application has set it. */
  readonly keepFinished: { readonly seconds: number; readonly count: number } | undefined;
}
