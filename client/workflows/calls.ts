/** The deadlines and errors that all calls to an instance share. */
import { LogError, withOutcome } from '../common/errors.ts';
import type { CallOptions } from '../types.ts';

/** The options for the next request of a call, whose deadline covers all its requests. */
export type Bounds = () => CallOptions;

export const notStarted = (stream: string): LogError =>
  new LogError('STREAM_NOT_FOUND', `${stream} has not been started, or has been deleted`, {
    outcome: 'not_done',
    stream,
  });

/** If a request fails before the event is written, the caller may safely send it again. With a key, an earlier call may have written it. */
export const beforeWriting = <T>(request: Promise<T>, key?: string): Promise<T> =>
  request.catch((error) => {
    throw error instanceof LogError ? withOutcome(error, key === undefined ? 'not_done' : 'unknown') : error;
  });
