/** The file that an embedded node's thread loads. In the package, it runs the same function from the node's bundle. */
import { runEmbeddedThread } from './threadMain.ts';

runEmbeddedThread();
