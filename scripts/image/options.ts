/**
 * Parses the arguments of `npm run image`. Pure.
 *
 *   optionsOf(['push', '--tag', 'v2'], env)  ->  { ok: options } | { faults: [...] }
 */
import { type Parsed, parse } from '../../command/shared/arguments.ts';

export const engines = ['podman', 'docker'] as const;
export type Engine = (typeof engines)[number];

export interface ImageOptions {
  readonly command: 'build' | 'push';
  /** If null, the first of `engines` that is installed is used. */
  readonly engine: Engine | null;
  /** The base image. If null, the Containerfile's default is used. */
  readonly base: string | null;
  readonly platform: string;
  readonly tag: string;
  /** The name to push to, without a tag. Null only for a build when no registry is known. */
  readonly registry: string | null;
  /** An .npmrc for the build, kept out of the image. */
  readonly npmrc: string | null;
  readonly dryRun: boolean;
}

export const help = `Builds the container image of a node, and pushes it.

  npm run image -- build               builds distributed-log:latest with podman or docker
  npm run image -- push                pushes it to gcr.io/$GCP_PROJECT_ID/distributed-log, and prints its name with the digest

  --engine podman|docker   default: the first one that is installed
  --tag TAG                default: latest
  --base IMAGE             another base image: any with npm, a shell and Node.js 26 or later
  --platform OS/CPU        default: linux/amd64 on any machine, to match the cloud VMs
  --npmrc FILE             npm settings for the build, such as a private registry; not stored in any layer
  --registry NAME          where to push: HOST/…/NAME without a tag
  --dry-run                prints the commands and does nothing`;

const registryAccepted = 'HOST/PATH in lower case without a tag, such as gcr.io/my-project/distributed-log';
const registryPattern = /^[a-z0-9][a-z0-9.-]*(?::\d+)?(?:\/[a-z0-9]+(?:[._-]+[a-z0-9]+)*)+$/;
const platformPattern = /^linux\/[a-z0-9]+(?:\/v\d)?$/;
const projectPattern = /^[a-z][a-z0-9-]{4,28}[a-z0-9]$/;
const values = ['engine', 'tag', 'base', 'platform', 'npmrc', 'registry'];

/** Why the project id is invalid, or undefined if it is valid. */
function projectFault(project: string): string | undefined {
  if (project === '') {
    return 'GCP_PROJECT_ID: (not set); accepted: the id of your Google Cloud project (or --registry, for another registry)';
  }
  if (projectPattern.test(project)) return undefined;
  return `GCP_PROJECT_ID: ${project}; accepted: an id such as my-project-123, not a name or a number`;
}

export const optionsOf = (args: readonly string[], env: NodeJS.ProcessEnv): Parsed<ImageOptions> =>
  parse(args, { flags: ['dry-run'], values, files: [0, Infinity] }, (given) => {
    const command = given.files.join(' ');
    if (command !== 'build' && command !== 'push')
      given.faults.push(`COMMAND: ${command || '(nothing given)'}; accepted: build, push`);
    const project = env.GCP_PROJECT_ID?.trim() ?? '';
    const projectWrong = projectFault(project);
    if (given.files[0] === 'push' && !given.has('registry') && projectWrong) given.faults.push(projectWrong);
    return {
      command: command === 'push' ? 'push' : 'build',
      engine: given.oneOf('engine', engines) ?? null,
      base: given.matching('base', 'the name of an image', /^[a-z0-9][\w.:/@-]*$/) ?? null,
      platform: given.matching('platform', 'a platform such as linux/arm64', platformPattern) ?? 'linux/amd64',
      tag: given.matching('tag', 'letters, digits, dots, dashes, underscores', /^\w[\w.-]{0,127}$/) ?? 'latest',
      registry:
        given.matching('registry', registryAccepted, registryPattern) ??
        (projectWrong ? null : `gcr.io/${project}/distributed-log`),
      npmrc: given.matching('npmrc', 'a file', /^[^,\n]+$/) ?? null,
      dryRun: given.has('dry-run'),
    };
  });
