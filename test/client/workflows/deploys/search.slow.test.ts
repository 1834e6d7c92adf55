/** A short search for deploys that change what an instance does. The soak has a long one. */
import { suite } from 'uvu';
import { search } from './search.ts';

const Deploys = suite('workflows: generated deploys');

Deploys('pending work keeps its identity, or the instance waits and says why', async () => {
  await search(400);
});

Deploys.run();
