/** The seeded bugs that random runs of the plain log must find. */
import { seededBugSuite } from './bugs/suite.ts';

seededBugSuite('log').run();
