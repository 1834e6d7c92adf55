/** Checks the counts in docs/testing.md, and its description of the simulator's last long run. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { campaignFile, campaignIn, campaignPage, toldIn } from '../../scripts/report/campaign.ts';
import { factsOf } from '../../scripts/report/facts.ts';
import { invariants as checks } from '../history/checkers.ts';
import { groupInvariants } from '../history/groupCheckers.ts';
import { streamInvariants } from '../history/streamCheckers.ts';
import { seededBugs } from '../simulation/bugs/table.ts';
import { isStory } from '../simulation/bugs/worlds.ts';
import { faultNames } from '../simulation/faults.ts';
import { invariants } from '../support/invariants.ts';

/** The compiled test is one folder deeper than its source. */
const root = join(import.meta.dirname, '../../');
const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');
const facts = factsOf(textOf);

const Testing = suite('docs/testing.md');

Testing('has the right counts', () => {
  const byStory = seededBugs.filter(({ world }) => isStory(world)).length;
  assert.equal(
    {
      faultKinds: facts.faultKinds,
      invariants: facts.invariants,
      checks: facts.checks,
      mistakes: facts.mistakes,
      mistakesBySeed: facts.mistakesBySeed,
      mistakesByStory: facts.mistakesByStory,
    },
    {
      faultKinds: faultNames.length,
      invariants: Object.keys(invariants).length,
      checks: checks.length + Object.keys({ ...streamInvariants, ...groupInvariants }).length,
      mistakes: seededBugs.length,
      mistakesBySeed: seededBugs.length - byStory,
      mistakesByStory: byStory,
    },
  );
});

Testing('describes the last long simulation as its result file does (npm run report updates the page)', () => {
  const page = textOf(campaignPage);
  assert.is(page, toldIn(page, campaignIn(textOf(campaignFile))));
});

Testing.run();
