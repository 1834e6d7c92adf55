/** Shows which nodes are sick or recovering. That is rare, so the first page loads this only when it needs it. */
import type { Fitness } from '../../protocol/election/fitness.ts';
import { members, own } from '../live.ts';
import { format, wordsOf } from '../preferences.ts';
import { fitnessLabel, fitnessNotes, fitnessWords } from './words.ts';

export const labelOf = (fitness: Fitness): string => fitnessLabel(fitness, wordsOf(fitnessWords), format.value);

export const FitnessMark = ({ fitness }: { readonly fitness: Fitness }) =>
  fitness.state !== 'fit' && (
    <span class={`standing ${fitness.state === 'sick' ? 'warn' : 'faint'}`}> {labelOf(fitness)}</span>
  );

export const FitnessNotes = () => (
  <>{fitnessNotes(members.value, own.value?.view?.status.clocksApartMs, wordsOf(fitnessWords), format.value)}</>
);
