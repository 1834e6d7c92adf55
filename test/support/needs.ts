/**
 * The system packages that tests need in addition to Node.
 *
 *   const trace = needs('strace') ? Suite : Suite.skip;
 *
 * If a package is missing, the test is skipped with a notice on a developer's machine, and fails if CI is set.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isCi } from '../../scripts/test/tiers.ts';

/** Command -> Debian package. `.ci/run` installs these packages: it reads them from this list. */
export const packages = {
  strace: 'strace',
  curl: 'curl',
  unshare: 'util-linux',
  nsenter: 'util-linux',
  mount: 'mount',
  losetup: 'mount',
  mke2fs: 'e2fsprogs',
  perl: 'perl-base',
  python3: 'python3',
  ip: 'iproute2',
  chromium: 'chromium',
  // Optional outside CI: page tests take half the CPU time with it (browser.ts).
  'chromium-headless-shell': 'chromium-headless-shell',
  prometheus: 'prometheus',
  promtool: 'prometheus',
  shellcheck: 'shellcheck',
  script: 'bsdutils',
  dash: 'dash',
  nginx: 'nginx',
  // The module depends on syslog-ng-core, which has the command.
  'syslog-ng': 'syslog-ng-mod-http',
} as const;

/** Only the soak needs these. `.ci/run --soak` installs them. */
export const soakPackages = {
  podman: 'podman',
  runc: 'runc',
  'podman-compose': 'podman-compose',
  iptables: 'iptables',
  wine: 'wine',
  tc: 'iproute2',
  nft: 'nftables',
  bindfs: 'bindfs',
} as const;

/** Command -> conda-forge package, for programs that Debian lacks. `.ci/run` reads this list too. */
export const condaPackages = {
  helm: 'kubernetes-helm',
  weed: 'seaweedfs',
} as const;

export type Needed = keyof typeof packages | keyof typeof soakPackages | keyof typeof condaPackages;

const installCommands: Readonly<Record<string, string>> = Object.fromEntries([
  ...Object.entries({ ...packages, ...soakPackages }).map(([command, name]) => [command, `apt-get install ${name}`]),
  ...Object.entries(condaPackages).map(([command, name]) => [command, `micromamba install -c conda-forge ${name}`]),
]);

/** Returns why `command` cannot be run and how to install it, or undefined if it is available. */
export function lacking(command: Needed, env: NodeJS.ProcessEnv = process.env): string | undefined {
  if (process.platform === 'win32') return `there is no ${command} on Windows`;
  if ((env.PATH ?? '').split(':').some((folder) => existsSync(join(folder, command)))) return undefined;
  return `${command} is not installed (${installCommands[command]})`;
}

/** Returns true if `command` is available. Otherwise prints a notice and returns false, and the test should be skipped. */
export const needs = (command: Needed, env?: NodeJS.ProcessEnv, say?: (line: string) => void): boolean =>
  allowed(lacking(command, env), env, say);

/** Like `needs`, for anything that a machine may not allow. `reason` says why it is not allowed. */
export function allowed(
  reason: string | undefined,
  env: NodeJS.ProcessEnv = process.env,
  say: (line: string) => void = (line) => process.stdout.write(`\n${line}\n`),
): boolean {
  if (reason === undefined) return true;
  // Only a missing package fails CI, because it can be installed. A restriction set by the kernel or the owner cannot be fixed
  // here.
  const isMissing = /(?:apt-get|micromamba) install/.test(reason);
  if (isMissing && isCi(env)) throw new Error(reason);
  say(`skipped: ${reason}`);
  return false;
}
