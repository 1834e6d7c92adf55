import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy, sampled, seeds } from '../../support/seeds.ts';
import { runLibrary } from '../library/run.ts';
import { runAndRead } from '../run.ts';
import * as stories from './stories.ts';

const Compaction = sampled(suite('compaction in the simulator'), 2);

const behaviours: Readonly<Record<keyof typeof stories, string>> = {
  missedDeletion: 'does not bring back a stream whose deletion a follower has missed',
  leaderDiesInCatchUp: 'lets a follower catch up across a change of leader and a power cut',
  newNode: 'fills an empty disk from compacted files',
  interruptedRewrites: 'survives a power cut at each step of a rewrite, and leaves no file behind',
  loneNodeDies: 'loses nothing on a single node that dies at any moment of a rewrite',
  nothingToGain: 'leaves files alone that cannot shrink, also after a restart',
  stuckMessages: 'keeps up with the writers on a small disk, although old messages stay',
  noSpaceToRewrite: 'goes on serving without space for a rewrite, and compacts once there is some',
  readsEverywhere: 'gives every kind of read the same messages at every node, while files are exchanged',
  slowBackup: 'gives a slow backup the streams that are deleted while it runs',
  rottenCompactedFile: 'repairs a damaged compacted file from the peers',
};

for (const [name, story] of Object.entries(stories))
  Compaction(behaviours[name as keyof typeof stories], async () => {
    for (const seed of seeds(10)) assert.equal(await story(seed), [], `seed ${seed}`);
  });

Compaction('compacts many times in a random run with trims and power cuts', async () => {
  const options = { nodes: 3, faults: ['power', 'trim'], streams: true, archive: false, compacts: true } as const;
  const { broken, counts } = await runAndRead({
    seed: 4,
    safetyMs: 8000,
    faultEveryMs: 2000,
    groups: false,
    ...options,
  });
  assert.equal(broken, []);
  for (const name of ['rewrites', 'messagesKept', 'messagesDropped', 'keysKept', 'twinReads'] as const)
    assert.ok(counts[name] >= 5, `${counts[name]} ${name}`);
});

const onlyQueue = {
  hasQueue: true,
  hasBursts: false,
  hasOldLibrary: false,
  hasReplicas: false,
  hasWorkflows: false,
  hasGeneratedWorkflows: false,
  hasLimits: false,
};

heavy(Compaction)("compacts a queue's jobs under the library", async () => {
  const { broken, counts } = await runLibrary({
    seed: 2,
    faults: ['compaction', 'nodeKill'],
    adjust: (plan) => ({ ...plan, ...onlyQueue, faultyMs: 5000 }),
  });
  assert.equal(broken, []);
  for (const name of ['rewrites', 'messagesKept', 'messagesDropped', 'twinReads'] as const)
    assert.ok(counts[name] > 0, name);
});

Compaction.run();
