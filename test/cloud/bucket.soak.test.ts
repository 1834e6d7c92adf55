/** Against a fake API, the real gcloud creates and finds the archive's bucket and its role, then removes only the role. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasGcloud, thereAndBack } from './realGcloud.ts';

const Bucket = suite('the bucket by gcloud');

(hasGcloud() ? Bucket : Bucket.skip)('is created once, is private, and is kept', async () => {
  const { left, google } = await thereAndBack(['--open', '--archive'], ({ title }) => title.includes('archive'));
  const path = 'buckets/demo-project-distributed-log';
  assert.equal(left, [path]);
  assert.equal(google.changes, [`POST ${path}`, `PUT ${path} iam`, `PUT ${path} iam`]);
  const { location, iamConfiguration, softDeletePolicy } = google.things.get(path)!;
  assert.is(location, 'us-central1');
  assert.equal(iamConfiguration, { publicAccessPrevention: 'enforced', uniformBucketLevelAccess: { enabled: true } });
  assert.equal(softDeletePolicy, { retentionDurationSeconds: '0' });
});
Bucket.run();
