/** Every node counts as fit (R100). One with a slow disk then goes on leading, and slows down every write. */
import { type Fitness, fit } from '../../../protocol/election/fitness.ts';

export * from '../../../protocol/election/fitness.ts';

export const fitnessOf = (): Fitness => fit;
