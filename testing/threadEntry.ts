/**
 * The file that the kit's thread loads. The build replaces the compiled file with a bundle of the same code (scripts/build/bundle.ts),
 * which loads in a third of the time.
 */
import './threadMain.ts';
