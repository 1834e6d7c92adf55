/**
 * `npm run test:kubernetes` tests the Helm chart on a real one-node Kubernetes.
 *
 * This half has the machine's network: it installs the tools, builds the image and cleans up. The other half, inside.ts, runs
 * Kubernetes and the scenarios in private namespaces. It exits when its standard input closes, so it cannot outlive this one.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { optionsOrExit, parse } from '../../command/shared/arguments.ts';
import { createAuthority } from './authority.ts';
import { imageArchive } from './images.ts';
import type { Plan } from './inside.ts';
import { hiddenFolders, removeCgroups, unshare } from './isolation.ts';
import { kubeconfigIn } from './kubernetes.ts';
import { scenarios } from './scenarios.ts';
import { messageOf, repository, say } from './shell.ts';
import { cache, catatonit, installTools, networkPlugins, toolFolders, whatIsMissing } from './tools.ts';

const names = Object.keys(scenarios);
const help = `usage: npm run test:kubernetes -- [--hold] [${names.join('|')} …]

Runs the named scenarios, or all of them, on a one-node Kubernetes in private namespaces. It needs root.
The tools and the image are cached in ${cache}.

  --hold   keeps Kubernetes running after the last scenario or the first failure, until Ctrl-C`;

type Options = Pick<Plan, 'chosen' | 'hold'>;

function optionsOf(args: readonly string[]): Options {
  const parsed = parse(args, { flags: ['hold'], values: [], files: [0, names.length] }, (given) => {
    for (const name of given.files) if (!names.includes(name)) given.faults.push(`there is no scenario "${name}"`);
    return { chosen: given.files.length > 0 ? given.files : names, hold: given.has('hold') };
  });
  return optionsOrExit('npm run test:kubernetes', parsed, help);
}

function checkMachine(): void {
  const needed = [repository, process.execPath, tmpdir()].map((path) => realpathSync(path));
  const hidden = [...needed, cache].filter((path) =>
    hiddenFolders.some((folder) => `${path}/`.startsWith(`${folder}/`)),
  );
  const missing = [
    ...whatIsMissing(),
    ...hidden.map((path) => `another place for ${path}, because the test hides ${hiddenFolders.join(', ')}`),
  ];
  if (missing.length > 0) throw new Error(`The test cannot run here. Missing:\n  ${missing.join('\n  ')}`);
}

/** Runs the other half, and returns its exit code once every process in its namespaces has ended. */
async function runInside(options: Options, images: string, signal: AbortSignal): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-kubernetes-'));
  try {
    // Nothing else is inherited, so neither the user's own clusters nor a proxy can come into play.
    const env = {
      PATH: [...toolFolders, process.env.PATH].join(':'),
      HOME: folder,
      KUBECONFIG: kubeconfigIn(folder),
      NODE_EXTRA_CA_CERTS: (await createAuthority(folder)).cert,
    };
    const plan: Plan = { ...options, folder, images, networkPlugins };
    const inside = [process.execPath, join(import.meta.dirname, 'inside.ts'), JSON.stringify(plan)];
    const [program = '', ...args] = [...unshare, catatonit, '--', ...inside];
    signal.throwIfAborted();
    const child = spawn(program, args, { env, stdio: ['pipe', 'inherit', 'inherit'], detached: true });
    signal.addEventListener('abort', () => child.stdin.destroy());
    if (options.hold) {
      const enter = `nsenter --net=/proc/${child.pid}/ns/net env KUBECONFIG=${env.KUBECONFIG}`;
      say(`To look inside: ${enter} ${toolFolders[0]}/kubectl get pods --all-namespaces`);
    }
    const [code] = await once(child, 'close');
    return code ?? 1;
  } finally {
    removeCgroups(folder);
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

const options = optionsOf(process.argv.slice(2));
const interruption = new AbortController();
const { signal } = interruption;
// The shared test support exits at once on these signals, which would skip the cleanup.
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.removeAllListeners(name).on(name, () => interruption.abort());
try {
  checkMachine();
  await installTools(signal);
  process.exitCode = await runInside(options, await imageArchive(signal), signal);
} catch (error) {
  if (!signal.aborted) process.stderr.write(`${messageOf(error)}\n`);
  process.exitCode = 1;
}
if (signal.aborted) {
  say('\nThe test was interrupted, and has cleaned up.');
  process.exitCode = 130;
}
