/**
 * Narrow tokens try every declared call with every option, over HTTP and the socket. The oracle is a model of the manual (manual.ts).
 *
 * - Whatever a request changes, even as a side effect, the manual must grant that to its token.
 * - No response may hold a secret of the scene that the token may not read.
 * - The rights that the manual names for a request must suffice. Without any one of them, it must change nothing.
 *
 * A write that succeeds is costly, because the node must then start again. So a quick run lets only some succeed, and sends each sample in
 * only one of its ways. CI lets all succeed. The soak adds the other ways, and lets all usual tokens try everything, also at a node whose
 * reads need no token.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { calls } from '../../../../api/calls.ts';
import type { Grant, TokenFor } from '../../../../api/rights.ts';
import { heavy, isFull, isSoak } from '../../../support/seeds.ts';
import { groupSamples } from './groupSamples.ts';
import { isForReading, Token } from './manual.ts';
import { SceneNode } from './node.ts';
import { nodeSamples } from './nodeSamples.ts';
import { optionsOf } from './options.ts';
import { queueSamples } from './queueSamples.ts';
import type { Sample } from './sample.ts';
import type { Scene } from './scene.ts';
import { streamSamples } from './streamSamples.ts';
import { Tokens, usualTokens } from './tokens.ts';
import { type Attempt, callOf, Trial, waysOf, withSharedOptions } from './trial.ts';

function samplesOf(scene: Scene): readonly Sample[] {
  const written = [nodeSamples, streamSamples, groupSamples, queueSamples].flatMap((samples) => samples(scene));
  const firsts = calls.flatMap((call) => written.find((sample) => callOf(sample) === call) ?? []);
  return [...written, ...firsts.flatMap((sample) => withSharedOptions(sample, scene))];
}

type Caller = Omit<Attempt, 'sample' | 'way'>;

/** The token with the sample's rights, and those that come closest without having them all. */
function closeCallersOf(sample: Sample, tokens: Tokens, tokenFor: TokenFor): readonly Caller[] {
  const needed = neededFor(sample, tokenFor);
  const isOpen = needed.length === 0 && callOf(sample).effect === 'read' && tokenFor === 'writes';
  const anonymous = {
    may: undefined,
    title: 'no token',
    isEntitled: isOpen || (needed.length > 0 ? false : undefined),
  };
  if (isOpen) return [anonymous];
  return [
    { may: needed, title: `the documented token ${needed}`, isEntitled: true },
    anonymous,
    ...needed.map((right) => ({
      may: tokens.lacking(right, sample),
      title: `a token with all but ${right}`,
      isEntitled: false,
    })),
  ];
}

function neededFor(sample: Sample, tokenFor: TokenFor): readonly Grant[] {
  const { effect, id } = callOf(sample);
  // To delete by prefix, a token must be able to read it even if reads need no token.
  if (tokenFor === 'all' || id === 'deleteStreams') return sample.rights;
  return effect === 'read' ? [] : sample.rights.filter((right) => !isForReading(right));
}

/** Below the soak, a write is left out for the tokens that have its rights, because the documented token stands for those. */
function otherCallersOf(sample: Sample, tokens: readonly (readonly Grant[])[], tokenFor: TokenFor): readonly Caller[] {
  return tokens.flatMap((may): Caller | [] => {
    const title = `the token ${may}`;
    const isEntitled = new Token(may, 'all').has(...neededFor(sample, tokenFor));
    if (isEntitled && may.includes('no-fork')) return { may, title, isEntitled: undefined };
    return !isEntitled || callOf(sample).effect === 'read' || isSoak ? { may, title, isEntitled } : [];
  });
}

function* attemptsOf(sample: Sample, i: number, tokens: Tokens, tokenFor: TokenFor): Generator<Attempt> {
  const ways = waysOf(sample);
  const maySucceed = isFull || callOf(sample).effect === 'read' || i % 8 === 0;
  for (const way of ways) {
    if (!isSoak && way !== ways[i % ways.length]) continue;
    const others = [tokens.forNamesIn(sample), ...(isSoak ? usualTokens : [])];
    for (const caller of [...closeCallersOf(sample, tokens, tokenFor), ...otherCallersOf(sample, others, tokenFor)])
      if (maySucceed || !caller.isEntitled) yield { sample, way, ...caller };
  }
}

async function tryAll(tokenFor: TokenFor): Promise<void> {
  await SceneNode.use(tokenFor, async (node) => {
    const trial = new Trial(node, tokenFor);
    const tokens = new Tokens(node.streams);
    for (const [i, sample] of samplesOf(node.scene).entries())
      for (const attempt of attemptsOf(sample, i, tokens, tokenFor)) await trial.run(attempt);
    assert.is(trial.faults.length, 0, `The node and the manual disagree:\n${trial.faults.join('\n')}`);
  });
}

const NarrowTokens = suite('narrow tokens');

NarrowTokens('have a sample for every call and option that is declared', () =>
  SceneNode.use('all', async ({ scene }) => {
    const samples = samplesOf(scene).filter(({ isConflict }) => !isConflict);
    const advice = calls.flatMap((call) => {
      const used = new Set(samples.flatMap((sample) => (callOf(sample) === call ? [...optionsOf(call, sample)] : [])));
      const missing = [...new Set(optionsOf(call))].filter((option) => !used.has(option));
      return missing.length === 0 ? [] : `No sample of ${call.method} ${call.path} uses ${missing.join(', ')}.`;
    });
    const remedy =
      'Add a request that succeeds to one of the files of samples in test/http/auth/narrowTokens/, with the rights that the manual names for it.';
    assert.is(advice.length, 0, [...advice, remedy].join('\n'));
  }),
);

NarrowTokens('change and see only what the manual grants them', () => tryAll('all'));

heavy(NarrowTokens)('change only what the manual grants them if reads need no token', () => tryAll('writes'));

NarrowTokens.run();
