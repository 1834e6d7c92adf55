/** Parses the URL fragment into a page and a place within that page. */
import { computed, signal } from '@preact/signals';

export const routes = ['overview', 'incidents', 'network', 'cluster', 'trace', 'actors'] as const;
export type Route = (typeof routes)[number];

/** Redirects for links from earlier releases. */
const moved: Readonly<Record<string, string>> = { '#network/timeline': '#incidents' };
const hashNow = (): string => moved[location.hash] ?? location.hash;
/** #trace/8002:1043 has the route `trace` and the place `8002:1043`, which the page interprets. */
const hash = signal(hashNow());
addEventListener('hashchange', () => {
  hash.value = hashNow();
});
export const route = computed<Route>(() => {
  const name = hash.value.slice(1).split('/', 1)[0];
  return routes.find((one) => one === name) ?? 'overview';
});
export const place = computed(() => hash.value.slice(1).split('/').slice(1).join('/'));
