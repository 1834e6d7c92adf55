/**
 * All programs and reasons for the lines of the changelog. Each line under *Unreleased* needs an entry, which quotes a phrase of the
 * line, and has one of these:
 *
 * - A *program* that is correct for the last release, and would fail if the change went too far. If you now refuse something, it does
 *   the nearest thing that must still be allowed.
 * - A *reason* why no correct program can notice, for example because the change only adds a route.
 *
 * Run `npm test -- releases/changes` once for each new program. That also runs it with the last release, which proves that it is
 * correct there.
 */
import { calls } from './calls.ts';
import type { Change } from './change.ts';
import { cleanup } from './cleanup.ts';
import { faults } from './faults.ts';
import { flows } from './flows.ts';
import { jobs } from './jobs.ts';
import { reasons } from './reasons.ts';
import { rights } from './rights.ts';

export const changes: readonly Change[] = [...jobs, ...cleanup, ...flows, ...calls, ...rights, ...faults, ...reasons];
