/**
 * The file that the kit's thread loads. The build replaces the compiled file with a bundle of the same code (scripts/build/bundle.ts),
 * because the time that it takes to load counts towards the timeout of an application's first test.
 */
import './threadMain.ts';
