/** The shared texts and the network page's own, in the user's language. */
import { computed } from '@preact/signals';
import { wordsOf, words as wordsOfAll } from '../preferences.ts';
import { networkWords } from './words.ts';

export const words = computed(() => ({ ...wordsOfAll.value, ...wordsOf(networkWords) }));
