/**
 * The steps for the archive: a private bucket, and the VMs' access to it. Pure.
 *
 * The nodes need nothing else. Their containers share the VM's network, so they get tokens from its metadata server, and reach
 * Cloud Storage through Private Google Access.
 */
import { accountOf, archiveUrlOf, bucketOf } from './layout.ts';
import { binding, gcloudOf, resourceOf } from './planProject.ts';
import { asArray, type Json, type Step } from './step.ts';

/** Bucket names are global. Listing the project's own buckets ensures that a stranger's bucket is never taken for ours. */
export const bucketsQuery = (project: string): readonly string[] => gcloudOf(project).ask('storage', 'buckets', 'list');
export const bucketAmong = (found: unknown, project: string): Json | undefined =>
  asArray(found).find(({ name }) => name === bucketOf(project));

/** A bucket cannot move, so `region` matters only when it is created. */
export function bucketStep(project: string, region: string): Step {
  const { run } = gcloudOf(project);
  const url = archiveUrlOf(project);
  const privacy = ['--uniform-bucket-level-access', '--public-access-prevention'];
  return {
    title: `archive bucket ${url}`,
    look: {
      argv: bucketsQuery(project),
      isThere: (found) => bucketAmong(found, project) !== undefined,
      expects: [
        {
          what: 'access',
          wanted: { uniform_bucket_level_access: true, public_access_prevention: 'enforced' },
          of: (found) => bucketAmong(found, project),
          fix: run('storage', 'buckets', 'update', url, ...privacy),
        },
      ],
    },
    // The leader deletes each delta once a chunk holds it. With soft delete, Google would bill for all of them for another week.
    make: [run('storage', 'buckets', 'create', url, `--location=${region}`, ...privacy, '--soft-delete-duration=0')],
    remove: [{ ...run('storage', 'rm', url, '--recursive'), streams: true }],
    keep: 'archive',
  };
}

/** The role covers the objects in this bucket, but not its settings or its policy. */
export function bucketAccessStep(project: string): Step {
  const { ask, run } = resourceOf(project, 'storage buckets', archiveUrlOf(project));
  const member = `serviceAccount:${accountOf(project)}`;
  return binding('nodes may use the archive', 'roles/storage.objectUser', member, ask('get-iam-policy'), run);
}
