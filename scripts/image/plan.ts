/**
 * The commands that build and push the image. Pure, so that `--dry-run` and the tests see exactly what would run.
 *
 *   build   engine running? > build > size
 *   push    engine running? > built? > repository (created if missing) > log in > tag > push > digest
 *
 * - The user's own logins are not touched. The token is passed on stdin and stored in a temporary directory that is then removed.
 * - Deployments refer to an image by digest, so a push ends by printing it.
 */
import type { Command, Step } from '../cloud/step.ts';
import type { Engine, ImageOptions } from './options.ts';
import { scratch } from './step.ts';

export const localName = 'distributed-log';

/** What we found out about this machine. */
export interface Facts {
  readonly engine: Engine;
  /** The address of docker's engine. A push uses a temporary configuration, so docker cannot read it from the user's. */
  readonly dockerHost?: string;
}

type Parts = Pick<ImageOptions, 'base' | 'platform' | 'tag' | 'npmrc'>;

const engineStep = (engine: Engine): Step => ({
  title: `checking ${engine}`,
  make: [{ argv: [engine, 'version'] }],
  next: `Is its engine running (${engine === 'podman' ? 'podman machine start' : 'start Docker'})? Or choose the other: --engine podman|docker`,
});

export function buildSteps({ base, platform, tag, npmrc }: Parts, { engine }: Facts): readonly Step[] {
  const name = `${localName}:${tag}`;
  const build: Command = {
    argv: [
      engine,
      'build',
      // Only this format supports a health check.
      ...(engine === 'podman' ? ['--format=docker'] : []),
      `--platform=${platform}`,
      '--file=Containerfile',
      `--tag=${name}`,
      ...(base === null ? [] : [`--build-arg=BASE_IMAGE=${base}`]),
      ...(npmrc === null ? [] : [`--secret=id=npmrc,src=${npmrc}`]),
      '.',
    ],
    // The legacy builder does not support secrets.
    ...(engine === 'docker' && { env: { DOCKER_BUILDKIT: '1' } }),
    streams: true,
  };
  return [
    engineStep(engine),
    {
      title: `building ${name}`,
      make: [build],
      next: 'Check that the image and npm registries are reachable; --base and --npmrc select others. Then run it again: finished layers are kept',
    },
    {
      title: 'measuring its size',
      make: [{ argv: [engine, 'image', 'inspect', '--format={{.Size}}', name] }],
      next: 'Run it again',
    },
  ];
}

/** A repository in Artifact Registry, which serves both gcr.io and pkg.dev names. All fields follow from the image name. */
export interface GoogleRepository {
  readonly host: string;
  readonly project: string;
  readonly repository: string;
  readonly location: string;
}

export function googleRepository(registry: string): GoogleRepository | undefined {
  const [host = '', project = '', named = ''] = registry.split('/');
  const old = /^(?:(us|eu|asia)\.)?gcr\.io$/.exec(host);
  if (old !== null) {
    const location = old[1] === 'eu' ? 'europe' : (old[1] ?? 'us');
    return { host, project, repository: host, location };
  }
  const location = /^([a-z0-9-]+)-docker\.pkg\.dev$/.exec(host)?.[1];
  return location === undefined ? undefined : { host, project, repository: named, location };
}

function repositoryStep({ project, repository, location }: GoogleRepository): Step {
  const of = [`--location=${location}`, `--project=${project}`, '--quiet'];
  const artifacts = (...words: readonly string[]): Command => ({
    argv: ['gcloud', 'artifacts', 'repositories', ...words],
  });
  return {
    title: `looking for the repository ${repository} in ${project}`,
    look: artifacts('describe', repository, ...of, '--format=value(name)'),
    make: [
      { argv: ['gcloud', 'services', 'enable', 'artifactregistry.googleapis.com', `--project=${project}`, '--quiet'] },
      artifacts('create', repository, '--repository-format=docker', ...of),
    ],
    next: `Are you logged in (gcloud auth login), is ${project} your project, and can you write to its Artifact Registry? Then run it again`,
  };
}

/** Builds engine commands that use only this run's temporary login file, and never the user's. */
function withTemporaryLogin({ engine, dockerHost }: Facts): {
  argv(verb: string, ...words: string[]): string[];
  env?: Command['env'];
} {
  if (engine === 'podman')
    return { argv: (verb, ...words) => ['podman', verb, `--authfile=${scratch}/auth.json`, ...words] };
  return {
    argv: (verb, ...words) => ['docker', `--config=${scratch}`, verb, ...words],
    ...(dockerHost !== undefined && { env: { DOCKER_HOST: dockerHost } }),
  };
}

export function pushSteps(registry: string, tag: string, facts: Facts): readonly Step[] {
  const { engine } = facts;
  const google = googleRepository(registry);
  const [local, remote] = [`${localName}:${tag}`, `${registry}:${tag}`];
  const { argv, env } = withTemporaryLogin(facts);
  const own = (verb: string, ...words: string[]): Command => ({
    argv: google ? argv(verb, ...words) : [engine, verb, ...words],
    ...(google && env && { env }),
  });
  const login: Command = {
    ...own('login', '--username=oauth2accesstoken', '--password-stdin', google?.host ?? ''),
    from: ['gcloud', 'auth', 'print-access-token'],
  };
  // If the configuration had no `auths` entry, docker would store this login in the machine's keychain with the user's own.
  const seed: Command = {
    argv: ['tee', `${scratch}/config.json`],
    from: ['echo', JSON.stringify({ auths: { [google?.host ?? '']: {} } })],
  };
  const digestFile = `${scratch}/digest`;
  return [
    engineStep(engine),
    {
      title: `looking for ${local}`,
      make: [{ argv: [engine, 'image', 'inspect', '--format={{.Id}}', local] }],
      next: `Build it first: npm run image -- build${tag === 'latest' ? '' : ` --tag ${tag}`}`,
    },
    ...(google === undefined
      ? []
      : [
          repositoryStep(google),
          {
            title: `logging in to ${google.host}`,
            make: engine === 'docker' ? [seed, login] : [login],
            next: 'Log in first: gcloud auth login',
          },
        ]),
    {
      title: `pushing ${remote}`,
      make: [
        { argv: [engine, 'tag', local, remote] },
        { ...own('push', ...(engine === 'podman' ? [`--digestfile=${digestFile}`] : []), remote), streams: true },
      ],
      next: 'Check your write access and network connection, then run it again: uploaded layers are kept',
    },
    {
      title: 'reading its digest',
      // docker lists one digest for each registry that the image was pushed to.
      make: [
        {
          argv:
            engine === 'podman'
              ? ['cat', digestFile]
              : ['docker', 'image', 'inspect', '--format={{join .RepoDigests "\\n"}}', remote],
        },
      ],
      next: 'The image was pushed; run it again to see its digest',
    },
  ];
}

/** Finds the digest in the output of a push's last step. Returns the image name with it, or undefined. */
export function pushedName(registry: string, said: string): string | undefined {
  const digest = said
    .split('\n')
    .map((line) => line.trim())
    .map((line) => (line.startsWith(`${registry}@`) ? line.slice(registry.length + 1) : line))
    .find((line) => /^sha256:[0-9a-f]{64}$/.test(line));
  return digest === undefined ? undefined : `${registry}@${digest}`;
}

/** The tools that must be installed, besides the engine. */
export const toolsOf = (options: Pick<ImageOptions, 'command' | 'registry'>): readonly string[] =>
  options.command === 'push' && googleRepository(options.registry ?? '') !== undefined ? ['gcloud'] : [];
