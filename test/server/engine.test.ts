/** Which V8 flags a node chooses. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { flagsFor } from '../../server/node/engine.ts';

const Flags = suite('V8 flags');
const node20 = { v8: '11.3.244.8-node.38' };
const [heap, budget] = ['--heap-growing-percent=200', '--interrupt-budget=10000'];

Flags('yield to the command line, however it spells them', () => {
  assert.equal(flagsFor(node20, []), [heap, budget]);
  for (const given of [['--interrupt-budget=5'], ['--interrupt_budget=5'], ['-interrupt-budget=5']])
    assert.equal(flagsFor(node20, given), [heap]);
  assert.equal(flagsFor(node20, ['--heap-growing-percent=50']), [budget]);
  assert.equal(flagsFor(node20, ['--interrupt-budget-for-feedback-allocation=5']), [heap, budget]);
});

Flags('are not set where they may be unknown', () => {
  for (const versions of [{ v8: '99.1.2' }, { v8: '11.30.1' }, {}, { ...node20, bun: '1' }, { ...node20, deno: '2' }])
    assert.equal(flagsFor(versions, []), []);
});

Flags.run();
