import type { WorkerSource } from '../workers/plan.ts';
import type { Layout } from './layout.ts';

/** What every part of a queue needs: the names of its streams, and the client that reaches them. */
export interface QueueContext {
  readonly layout: Layout;
  /** Throws once the client is closed. */
  source(): WorkerSource;
}
