/** Workers are not told which lease must run alone (R70). A message that crashes its worker then uses up the tries of its neighbours. */

export * from '../../../actors/protocol/groups/leases.ts';

export const mustRunAlone = (): boolean => false;
