import { runMixedReleases } from './mixedReleases.ts';

runMixedReleases('real');
