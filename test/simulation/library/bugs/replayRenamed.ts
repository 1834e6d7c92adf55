/** If a newer job has taken the id of a replayed one, the handler gets the name of the spare record. */
import * as real from '../../../../database/reading/jobMessages.ts';

export * from '../../../../database/reading/jobMessages.ts';

export const originOf: typeof real.originOf = (message) => ({
  ...real.originOf(message),
  id: message.row.name.replace(/.*\//, ''),
});
