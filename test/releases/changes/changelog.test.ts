/** Each unreleased line of the changelog has a program of the last release that would notice it, or a reason why none can. */
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { changes } from './all.ts';
import { problemsOf } from './changelog.ts';

const Changelog = suite('the changelog');

Changelog('has a program or a reason for each unreleased line', () => {
  const changelog = readFileSync(new URL('../../../../CHANGELOG.md', import.meta.url), 'utf8');
  const problems = problemsOf(
    changelog,
    changes.flatMap(({ lines }) => lines),
  );
  assert.ok(problems.length === 0, problems.join('\n\n'));
});

Changelog('is refused for a line without either, and for a phrase that fits several lines', () => {
  const changelog = '## Unreleased\n\n- Adds are\n  faster.\n- Reads are exact.\n\n## 0.1.0\n\n- The first release.\n';
  assert.equal(problemsOf(changelog, ['are faster', 'exact', 'first release']), []);
  assert.match(problemsOf(changelog, ['faster']).join(), /needs a program.*\n- Reads are exact/);
  assert.match(problemsOf(changelog, [' are ']).join(), /^Several lines/);
});

Changelog.run();
