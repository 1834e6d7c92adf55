/**
 * `node dist/scripts/serve.js` runs one node. Images, compose files and systemd units depend on this path. The build replaces the
 * compiled file with a bundle of the same code, which starts sooner (build/bundle.ts).
 */
import '../server/main.ts';
