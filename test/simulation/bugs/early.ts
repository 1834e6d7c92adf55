/** A helper for bugs that do not wait for the disk. */
import type { Core } from '../../../actors/replication/core.ts';

/** Runs `act` as if everything passed to the log store were already durable. */
export function early(core: Core, act: () => void): void {
  const { durableTicket } = core;
  core.durableTicket = core.lastTicket;
  act();
  core.durableTicket = durableTicket;
}
