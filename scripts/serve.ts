/** Runs one node. Images, compose files and systemd units depend on the path of its bundle, `dist/scripts/serve.js`. */
import '../server/main.ts';
