/** All programs and reasons for the lines of the changelog. */
import { calls } from './calls.ts';
import type { Change } from './change.ts';
import { cleanup } from './cleanup.ts';
import { faults } from './faults.ts';
import { flows } from './flows.ts';
import { jobs } from './jobs.ts';
import { reasons } from './reasons.ts';
import { rights } from './rights.ts';

export const changes: readonly Change[] = [...jobs, ...cleanup, ...flows, ...calls, ...rights, ...faults, ...reasons];
