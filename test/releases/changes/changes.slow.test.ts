/**
 * Runs the programs for the lines of the changelog with the current library and nodes. The soak also runs them with those of the last
 * release, which proves that they are correct programs of it, and adds the ones that need nodes of their own.
 *
 * CI runs the programs at the same time on one current node, and a run without `--ci` does what the soak does. No release's command is
 * kept, so they use the current one, unless `RELEASE_CHECKOUT` names a built checkout of the release.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lastRelease } from '../../support/releases.ts';
import { heavy, isSoak } from '../../support/seeds.ts';
import { changes } from './all.ts';
import { failuresOf } from './world.ts';

const Changes = suite('programs that would notice a change');

const programs = changes.filter((change) => 'run' in change);
const sharing = programs.filter(({ nodes }) => !nodes);

const assertNone = (failures: readonly string[]): void => assert.ok(failures.length === 0, failures.join('\n\n'));

for (const release of isSoak ? [lastRelease, undefined] : [undefined]) {
  const where = release ?? 'today';
  Changes(`${where}: all that share a node`, async () => assertNone(await failuresOf(release, sharing)));
  for (const program of programs.filter(({ nodes }) => nodes))
    heavy(Changes)(`${where}: ${program.name}`, async () =>
      assertNone(await failuresOf(release, [program], program.nodes)),
    );
}

Changes.run();
