/** The seeded bugs that random runs with streams or consumer groups must find. */
import { seededBugSuite } from './bugs/suite.ts';

seededBugSuite('streams').run();
