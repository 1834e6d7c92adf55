/** Parses the URL fragment into a page and a place within that page. */
import { computed, signal } from '@preact/signals';
import { may, wantsSignIn } from './access.ts';

export const applicationRoutes = ['messages', 'queues', 'workflows', 'schedules', 'consumers'] as const;
export const clusterRoutes = ['incidents', 'network', 'cluster', 'trace', 'actors'] as const;
export const routes = ['overview', ...applicationRoutes, ...clusterRoutes] as const;
export type Route = (typeof routes)[number];

/** #trace/8002:1043 has the route `trace` and the place `8002:1043`, which the page interprets. */
const hash = signal(location.hash);
addEventListener('hashchange', () => {
  hash.value = location.hash;
  wantsSignIn.value = false;
});
/** The pages that the user may open. A token that is limited to prefixes cannot use the feed, which the other pages need. */
const openRoutes = computed<readonly Route[]>(() => (may('read') ? routes : applicationRoutes));
export const route = computed<Route>(() => {
  const name = hash.value.slice(1).split('/', 1)[0];
  return openRoutes.value.find((one) => one === name) ?? openRoutes.value[0] ?? 'overview';
});
export const place = computed(() =>
  hash.value.startsWith(`#${route.value}/`) ? hash.value.slice(route.value.length + 2) : '',
);
