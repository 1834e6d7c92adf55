/** Resolves the nodes' image to a digest, building and pushing it if none was given. Unlike a tag, a digest never changes. */
import { adviceFor } from './advice.ts';
import { names } from './layout.ts';
import type { Options } from './options.ts';
import { gcloudOf, repositoryOf } from './planProject.ts';
import { asArray, lastPart, shellLine } from './step.ts';
import { jsonOf, Stop, type World } from './world.ts';

/** `v2` -> `gcr.io/p/distributed-log:v2`. A name with a slash is already complete. */
function imageNamed(registry: string, image: string): string {
  if (image.includes('/')) return image;
  return `${registry}/${names.app}${image.startsWith('sha256:') ? '@' : ':'}${image}`;
}

/** Builds the image from this source tree, with the project's own command (scripts/image). */
const build: readonly string[] = ['npm', 'run', '--silent', 'image', '--', 'build'];
const pushTo = (registry: string): readonly string[] => [
  ...['npm', 'run', '--silent', 'image', '--', 'push'],
  ...['--registry', `${registry}/${names.app}`],
];
export const imageLines = (registry: string): readonly string[] =>
  [build, pushTo(registry)].map((argv) => shellLine({ argv }));

/** The image name that a dry run prints, without looking up its digest. */
export const imageForDryRun = ({ registry, image }: Options): string => imageNamed(registry, image ?? 'latest');

export async function needsBuilder(world: World, { image }: Options): Promise<void> {
  if (image !== null) return;
  for (const tool of ['podman', 'docker']) {
    if ((await world.run([tool, '--version'])).code === 0) return;
  }
  throw new Stop(
    'building the image requires podman or docker: install one (https://podman.io), or pass --image with an image that is already pushed',
  );
}

export async function imageByDigest(world: World, { registry, image }: Options): Promise<string> {
  if (image !== null) return lookUp(world, imageNamed(registry, image));
  const [buildLine = '', pushLine = ''] = imageLines(registry);
  world.say(`  $ ${buildLine}`);
  if ((await world.attach(build)) !== 0) throw new Stop(`failed: ${buildLine}\nSee its output above.`);
  world.say(`  $ ${pushLine}`);
  const { code, stdout } = await world.follow(pushTo(registry));
  // The last line of output is the image name with its digest.
  const pushed = stdout.trim().split('\n').at(-1) ?? '';
  if (code === 0 && /@sha256:[0-9a-f]{64}$/.test(pushed)) return pushed;
  throw new Stop(`failed: ${pushLine}\nSee its output above.`);
}

/**
 * Finds the digest by listing the repository's tags. Describing the image makes gcloud ask for more than we need, and it fails
 * for gcr.io names in a project that never used Container Registry.
 */
async function lookUp(world: World, image: string): Promise<string> {
  if (image.includes('@')) return image;
  const [name, tag = ''] = image.split(':') as [string, string?];
  const registry = name.slice(0, name.lastIndexOf('/'));
  const { project, repository, location } = repositoryOf(registry);
  const package_ = `${location}-docker.pkg.dev/${project}/${repository}/${name.slice(registry.length + 1)}`;
  const argv = gcloudOf(project).ask('artifacts', 'docker', 'tags', 'list', package_);
  const { code, stdout, stderr } = await world.run(argv);
  const digest = lastPart(asArray(jsonOf(stdout)).find((one) => lastPart(one.tag) === tag)?.version);
  if (code === 0 && typeof digest === 'string') return `${name}@${digest}`;
  throw new Stop(
    [
      `there is no image ${image}`,
      `  ${shellLine({ argv })}`,
      stderr.trim().replace(/^/gm, '  '),
      adviceFor(stderr) ?? '',
      'Build and push it:',
      ...imageLines(registry).map((line) => `  ${line}`),
    ]
      .filter((line) => line !== '')
      .join('\n'),
  );
}
