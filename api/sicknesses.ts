/** What the API calls each cause of unfitness (R100). Browsers run this file too. */
export const sicknesses = ['clock', 'slow_disk', 'hung_disk', 'unsteady'] as const;
export type Sickness = (typeof sicknesses)[number];
