/** The shared texts and this page's own, in the user's language. */
import { computed } from '@preact/signals';
import { wordsOf, words as wordsOfAll } from '../preferences.ts';
import { incidentWords } from './words.ts';

export const words = computed(() => ({ ...wordsOfAll.value, ...wordsOf(incidentWords) }));
