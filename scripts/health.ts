/**
 * `node dist/scripts/health.js` exits with 0 if the node that the environment describes is live. Otherwise it prints the reason
 * and exits with 1. Images, compose files and systemd units depend on this path.
 */
import { checkLiveness, liveUrl } from '../server/health.ts';

const trouble = await checkLiveness(liveUrl(process.env));
if (trouble !== undefined) process.stderr.write(`${trouble}\n`);
process.exit(trouble === undefined ? 0 : 1);
