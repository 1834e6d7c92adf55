import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeFacade } from '../../../actors/facade.ts';
import { unwrittenLettersError } from '../../../http/groups/deaths.ts';

const All = suite('a call on all dead letters');

const errorWith = (code: string, ...dying: number[]) =>
  unwrittenLettersError({ writeRefusal: () => ({ code }) } as NodeFacade, { dying: new Set(dying) });

All('fails only if full disks hold up further letters, and says how many', () => {
  assert.match(`${errorWith('DISK_FULL', 1, 2)?.detail}`, /^2 more dead letters/);
  assert.equal([errorWith('DISK_FULL'), errorWith('OVERLOADED', 1)], [undefined, undefined]);
});

All.run();
