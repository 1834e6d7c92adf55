/**
 * `npm run keep -- REF` bundles a release's node for the tests, as one file that plain Node runs: `test/releases/VERSION.mjs`.
 * Its library goes into `library-VERSION.mjs`, its `openLog` into `embedded-VERSION.json.gz`, and its examples and manual
 * into `programs-VERSION.json.gz`.
 *
 * REF is a tag, branch or commit of this repository. It is installed from its lock file and built in a temporary folder.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { bundleLibrary, bundleNode, keepEmbedded } from './bundle.ts';
import { keepPrograms } from './programs/collect.ts';

const root = join(import.meta.dirname, '../../');

/** Runs a command and shows its output. Throws if it fails. */
function run(cwd: string, command: string, ...args: readonly string[]): void {
  const { status, error } = spawnSync(command, args, { cwd, stdio: 'inherit' });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} failed: ${error?.message ?? 'see above'}`);
}

async function main([ref, ...more]: readonly string[]): Promise<number> {
  if (ref === undefined || ref.startsWith('-') || more.length > 0) {
    process.stderr.write(
      'npm run keep -- REF: keeps the node, the library and the programs of that tag or commit in test/releases, for the tests\n',
    );
    return 2;
  }
  const checkout = mkdtempSync(join(tmpdir(), 'distributed-log-'));
  try {
    run(root, 'git', 'worktree', 'add', '--quiet', '--detach', checkout, ref);
    run(checkout, process.execPath, 'scripts/bootstrap.mjs', 'build');
    for (const keep of [bundleNode, bundleLibrary, keepEmbedded, keepPrograms])
      process.stdout.write(`${relative(process.cwd(), await keep(checkout, join(root, 'test', 'releases')))}\n`);
    return 0;
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : error}\n`);
    return 1;
  } finally {
    rmSync(checkout, { recursive: true, force: true });
    spawnSync('git', ['worktree', 'prune'], { cwd: root });
  }
}

process.exitCode = await main(process.argv.slice(2));
