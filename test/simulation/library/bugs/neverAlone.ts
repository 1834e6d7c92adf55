/** Workers are not told which lease must run alone (R70). A message that crashes its worker is then never convicted, and does so for ever. */

export * from '../../../../database/table/groups/failures.ts';

export const mustRunAlone = (): boolean => false;
