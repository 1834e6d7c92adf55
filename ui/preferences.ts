/** The language and theme. The language comes from `?lang=`, then from the saved choice, then from the browser's settings. */
import { computed, effect, signal } from '@preact/signals';
import { type Formats, formats } from './format.ts';
import { type Dictionary, type Language, type Like, languageFrom, languages, words as pageWords } from './words.ts';

export const themes = ['auto', 'light', 'dark'] as const;
export type Theme = (typeof themes)[number];

/** Storage may be blocked, in which case a choice lasts only until the page is reloaded. */
function stored(key: string): string | null {
  try {
    return localStorage.getItem(key);
  } catch {
    return null;
  }
}
function store(key: string, value: string): void {
  try {
    localStorage.setItem(key, value);
  } catch {
    // Storage may be blocked.
  }
}

function firstLanguage(): Language {
  const asked = [new URLSearchParams(location.search).get('lang'), stored('language')];
  const known = asked.find((one): one is Language => languages.some((language) => language === one));
  return known ?? languageFrom(navigator.languages);
}

export const language = signal<Language>(firstLanguage());
export const theme = signal<Theme>(themes.find((one) => one === stored('theme')) ?? 'auto');
export const words = computed(() => pageWords[language.value]);
export const format = computed<Formats>(() => formats(language.value));
/** Picks the current language from a page's own dictionary. */
export const wordsOf = <T>(dictionary: Dictionary<T>): Like<T> => dictionary[language.value];

/** Increments whenever the colors change, including by the system theme, so that canvases can redraw. */
export const coloursVersion = signal(0);

export function chooseLanguage(chosen: Language): void {
  language.value = chosen;
  store('language', chosen);
}
export function chooseTheme(chosen: Theme): void {
  theme.value = chosen;
  store('theme', chosen);
}

effect(() => {
  document.documentElement.lang = language.value;
});
effect(() => {
  document.documentElement.dataset.theme = theme.value;
  coloursVersion.value = coloursVersion.peek() + 1;
});
for (const query of ['(prefers-color-scheme: dark)', '(forced-colors: active)']) {
  matchMedia(query).addEventListener('change', () => {
    coloursVersion.value++;
  });
}
