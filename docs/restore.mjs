/**
 * Runs `distributed-log restore` on standard input:
 *
 *   node docs/restore.mjs <http://node> … < messages.ndjson
 *
 * It restores no named streams: they are in a second file, which only `distributed-log restore FILE` reads.
 * It keeps trying for a minute while no node answers, and exits with 1 on any failure.
 */
const urls = process.argv.slice(2);
if (urls.length === 0) {
  process.stderr.write('node docs/restore.mjs <http://node> … < messages.ndjson\n');
  process.exit(1);
}
process.argv.splice(2, urls.length, 'restore', '--partial', '--urls', urls.join(), '--timeout', '60', '-');
process.on('exit', (code) => {
  if (code !== 0 && code !== 130) process.exitCode = 1;
});
await import('../scripts/command.mjs');
