/** A worker without steps gets jobs like any other. */
import type * as real from '../../../../database/reading/jobSteps.ts';

export * from '../../../../database/reading/jobSteps.ts';

export const isClosedToWorkersWithoutSteps: typeof real.isClosedToWorkersWithoutSteps = () => false;
export const isShutOut: typeof real.isShutOut = () => false;
