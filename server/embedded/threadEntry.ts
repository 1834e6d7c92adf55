/** The file that an embedded node's thread loads. The build replaces the compiled file with a bundle (scripts/build/bundle.ts). */
import './threadMain.ts';
