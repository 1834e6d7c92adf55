/** The steps for project-wide resources: APIs, the image repository, the VMs' service account and the secrets. Pure. */
import { type GoogleRepository, googleRepository } from '../image/plan.ts';
import { accountOf, names } from './layout.ts';
import { asArray, asObject, type Command, type Expectation, type Step } from './step.ts';

const apis = [
  'compute',
  'artifactregistry',
  'secretmanager',
  'logging',
  'monitoring',
  'iam',
  'cloudresourcemanager',
  'iap',
  'storage',
].map((name) => `${name}.googleapis.com`);

/** Builds gcloud command lines for a project: `ask` for queries, and `run` for changes. */
export interface Gcloud {
  readonly ask: (...words: readonly string[]) => readonly string[];
  readonly run: (...words: readonly string[]) => Command;
}
export const gcloudOf = (project: string): Gcloud => ({
  ask: (...words) => ['gcloud', ...words, `--project=${project}`, '--format=json', '--quiet'],
  run: (...words) => ({ argv: ['gcloud', ...words, `--project=${project}`, '--quiet'] }),
});

/** Builds the command lines for one resource. They all have the form `gcloud KIND VERB NAME SCOPE FLAGS`. */
export function resourceOf(project: string, kind: string, name: string, ...scope: readonly string[]) {
  const gcloud = gcloudOf(project);
  const words = (verb: string): readonly string[] => [...`${kind} ${verb}`.split(' '), name, ...scope];
  const ask = (verb: string): readonly string[] => gcloud.ask(...words(verb));
  const run = (verb: string, ...flags: readonly string[]): Command => gcloud.run(...words(verb), ...flags);
  /** The usual step: `describe` finds the resource, `create` makes it with these flags, and `delete` removes it. */
  const step = (title: string, flags: readonly string[], ...expects: readonly Expectation[]): Step => ({
    title,
    look: { argv: ask('describe'), expects },
    make: [run('create', ...flags)],
    remove: [run('delete')],
  });
  return { ask, run, step };
}

/** The registry has already been validated with the options (options.ts). */
export function repositoryOf(registry: string): GoogleRepository {
  const repository = googleRepository(registry);
  if (repository === undefined) throw new Error(`${registry} is not a Google registry`);
  return repository;
}

function imagesOf(registry: string) {
  const { project, repository, location } = repositoryOf(registry);
  return { repository, ...resourceOf(project, 'artifacts repositories', repository, `--location=${location}`) };
}

/** The steps that must run before an image can be pushed. */
export function prerequisiteSteps(project: string, registry: string): readonly Step[] {
  const { ask, run } = gcloudOf(project);
  const images = imagesOf(registry);
  return [
    {
      title: 'APIs of the project',
      look: {
        argv: ask('services', 'list', '--enabled'),
        isThere: (found) => {
          const enabled = new Set(asArray(found).map(({ config }) => asObject(config).name));
          return apis.every((api) => enabled.has(api));
        },
      },
      make: [run('services', 'enable', ...apis)],
      keep: 'always',
    },
    {
      title: `image repository ${images.repository}`,
      look: { argv: images.ask('describe') },
      make: [images.run('create', '--repository-format=docker')],
      keep: 'always',
    },
  ];
}

/** Transient errors: a new service account takes a few seconds to propagate, and concurrent policy changes conflict. */
const notYet = /does not exist|concurrent policy changes|ABORTED|HTTPError 409|HttpError 409/i;

export function binding(
  what: string,
  role: string,
  member: string,
  look: readonly string[],
  change: (verb: string) => Command,
): Step {
  const flags = [`--member=${member}`, `--role=${role}`, '--condition=None', '--format=none'];
  const with_ = (verb: string): Command => {
    const { argv } = change(verb);
    return { argv: [...argv, ...flags], retryOn: notYet };
  };
  return {
    title: what,
    look: {
      argv: look,
      isThere: (found) =>
        asArray(asObject(found).bindings).some(
          (one) => one.role === role && one.condition === undefined && asArrayOfText(one.members).includes(member),
        ),
    },
    make: [with_('add-iam-policy-binding')],
    remove: [with_('remove-iam-policy-binding')],
  };
}
const asArrayOfText = (value: unknown): readonly string[] => (Array.isArray(value) ? (value as string[]) : []);

export function identitySteps(project: string, registry: string): readonly Step[] {
  const { ask, run } = gcloudOf(project);
  const email = accountOf(project);
  const member = `serviceAccount:${email}`;
  const images = imagesOf(registry);
  const ofProject = (what: string, role: string): Step =>
    binding(what, role, member, ask('projects', 'get-iam-policy', project), (verb) => run('projects', verb, project));
  return [
    {
      title: `service account ${names.account}`,
      look: { argv: ask('iam', 'service-accounts', 'describe', email) },
      make: [run('iam', 'service-accounts', 'create', names.account, '--display-name=distributed-log nodes')],
      remove: [run('iam', 'service-accounts', 'delete', email)],
    },
    ofProject('nodes may write logs', 'roles/logging.logWriter'),
    ofProject('nodes may write metrics', 'roles/monitoring.metricWriter'),
    binding('nodes may read images', 'roles/artifactregistry.reader', member, images.ask('get-iam-policy'), images.run),
  ];
}

function secretSteps(project: string, name: string, which: 'cluster' | 'token', shown: string): readonly Step[] {
  const { ask, run, step } = resourceOf(project, 'secrets', name);
  const create = run('create', '--replication-policy=automatic', `--labels=app=${names.app}`, '--data-file=-');
  const member = `serviceAccount:${accountOf(project)}`;
  return [
    { ...step(`secret ${name}`, []), make: [{ ...create, stdin: { secret: which, shown } }], keep: 'data' },
    binding(`nodes may read ${name}`, 'roles/secretmanager.secretAccessor', member, ask('get-iam-policy'), run),
  ];
}

export const clusterSecretSteps = (project: string): readonly Step[] =>
  secretSteps(project, names.clusterSecret, 'cluster', 'openssl rand -hex 32');

export const tokenSteps = (project: string, tokenFile: string | null): readonly Step[] =>
  secretSteps(project, names.apiToken, 'token', tokenFile === null ? 'openssl rand -hex 32' : `cat '${tokenFile}'`);
