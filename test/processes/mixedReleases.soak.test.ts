import { runMixedReleases } from './mixedReleases.ts';

runMixedReleases('soak');
