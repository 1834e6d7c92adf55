/** Ends the node for a reason that its message explains in full, such as a disk that has failed. */
export class NodeFailure extends Error {}

/** Any other error is a bug, so its stack is included. */
export function describeFailure(error: unknown): string {
  if (error instanceof NodeFailure) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
