/** The seeded bugs that scripted scenarios must find. */
import { seededBugSuite } from './bugs/suite.ts';

seededBugSuite('stories').run();
