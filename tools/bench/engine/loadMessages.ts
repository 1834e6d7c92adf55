/** The messages between the benchmark (load.ts) and its load generator (loadProcess.ts). */

import type { Endpoint } from '../systems/systems.ts';
import type { EngineJob, LoadStats } from './engine.ts';
import type { Percentiles } from './histogram.ts';

export type LoadCommand =
  | { readonly type: 'load'; readonly system: string; readonly way: string; readonly job: EngineJob }
  | { readonly type: 'mark' }
  | { readonly type: 'stop' }
  | { readonly type: 'look' }
  | { readonly type: 'finish' }
  | { readonly type: 'deliver'; readonly system: string; readonly way: string; readonly job: DeliveryJob }
  | { readonly type: 'read'; readonly system: string; readonly at: Endpoint };
export type LoadReply =
  | { readonly type: 'ok' }
  | { readonly type: 'seen'; readonly seen: LoadStats }
  | { readonly type: 'delivered'; readonly latencyMs: Percentiles }
  | { readonly type: 'read'; readonly messages: number; readonly ms: number }
  | { readonly type: 'failed'; readonly words: string };

export interface DeliveryJob {
  readonly writeAt: Endpoint;
  readonly readAt: Endpoint;
  readonly bytes: number;
  readonly ms: number;
  /** The pause between one message's arrival and sending the next. */
  readonly pauseMs: number;
  /** If set, messages are sent at this rate per second, without waiting for their arrival. */
  readonly rate?: number;
}
