/** The worker process of a shop: `node worker.js SETTINGS`. It reports each run to its parent, and works until it is killed. */
import { openShop } from './shop.ts';

process.on('disconnect', () => process.exit(1));
const shop = await openShop(JSON.parse(process.argv[2] as string), (run) => process.send?.(run));
await shop.work();
