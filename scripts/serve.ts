/** `node dist/scripts/serve.js` runs one node. Images, compose files and systemd units depend on this path. */
import './node/main.ts';
