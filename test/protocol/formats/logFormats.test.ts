import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as nodes from '../../../actors/protocol/formats/logFormats.ts';
import * as library from '../../../client/common/limits.ts';

const Formats = suite('log formats');

/** The library calls a few features by the names that its users know. */
const nodesNames: Record<string, string> = {
  formatOfQueues: 'formatOfJobs',
  formatOfBatches: 'formatOfJobBatches',
  formatOfTenants: 'formatOfLimits',
};

Formats('are the same in the library as in the nodes', () => {
  const known: Record<string, number> = { ...nodes };
  const copies = Object.entries(library).filter(([name]) => name.startsWith('formatOf'));
  assert.ok(copies.length > 0);
  for (const [name, format] of copies) assert.is(format, known[nodesNames[name] ?? name], name);
});

Formats('end with the newest one', () => {
  const features = Object.entries(nodes).filter(([name]) => name.startsWith('formatOf'));
  assert.is(Math.max(...features.map(([, format]) => format)), nodes.newestFormat);
});

Formats.run();
