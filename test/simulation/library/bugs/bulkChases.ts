/** The later steps of a call on many jobs also change the jobs that have got their state since it began. */
import * as real from '../../../../database/decide/jobs/actions.ts';

export * from '../../../../database/decide/jobs/actions.ts';

export const isChosen: typeof real.isChosen = (request, ...rest) => real.isChosen({ ...request, upTo: 0 }, ...rest);

export const planAction: typeof real.planAction = (table, request, ...rest) =>
  real.planAction(table, { ...request, upTo: 0 }, ...rest);
