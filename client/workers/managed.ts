/** A worker names the settings that its code determines, so that the nodes reset those which the code no longer has. */

import { errorCode } from '../../protocol/unknown.ts';

export const groupSettings = ['lease_ms', 'backoff_ms', 'max_backoff_ms', 'tries', 'limit', 'tenant_limit'] as const;

/** A node of the previous release does not know the field `managed`, so it gets the body without that, unless there is a `refusal`. */
export const putManaged = <Body extends { readonly managed?: unknown }, Result>(
  body: Body,
  put: (body: Body) => Promise<Result>,
  refusal?: () => Error,
): Promise<Result> =>
  put(body).catch((error: Error) => {
    if (errorCode(error) !== 'PARAMETER_INVALID') throw error;
    if (refusal && error.message.includes('unknown field')) throw refusal();
    return put({ ...body, managed: undefined });
  });
