/** The file that the kit's thread loads. In the package, it runs the same function from the node's bundle. */
import { runKitThread } from './threadMain.ts';

runKitThread();
