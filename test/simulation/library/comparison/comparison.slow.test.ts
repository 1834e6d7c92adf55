/** A program cannot tell which shortcuts the library has taken. checks.ts says what that means, and `SEED=7` runs only that program. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy, isSoak } from '../../../support/seeds.ts';
import { firstSeedIn } from '../../commitSeeds.ts';
import { compare } from './compare.ts';
import { programOf } from './program.ts';
import { noUses, shortcuts } from './shortcuts.ts';

const Comparison = suite('programs with and without shortcuts');

const seedOfCi = 4;
/** The soak tries new ones for each commit. */
const firstSeed = firstSeedIn(process.cwd());
const searchedSeeds = Array.from({ length: 200 }, (_, i) => firstSeed + i);
const replayed = process.env.SEED;
const seeds = replayed ? [Number(replayed)] : isSoak ? searchedSeeds : [seedOfCi];
const used = new Set<string>();

for (const seed of seeds)
  Comparison(`the program of seed ${seed} observes the same`, async () => {
    const { failures, uses } = await compare(programOf(seed));
    for (const shortcut of shortcuts) if (uses.on[shortcut] > 0) used.add(shortcut);
    assert.equal(uses.off, noUses(), 'a shortcut was used although it is off');
    const stories = failures.map(({ story }) => story).join('\n\n');
    assert.ok(failures.length === 0, `${stories}\n\nReplay it with SEED=${seed} npm test -- comparison/comparison`);
  });

if (!replayed)
  heavy(Comparison)('these programs have used every shortcut', () => assert.equal(used, new Set(shortcuts)));

Comparison.run();
