/** What differs when an application has mounted the dashboard (server/dashboard/). Import it from lazy chunks only. */
import { computed } from '@preact/signals';
import { mount } from './access.ts';
import { basePath } from './basePath.ts';

export const isReadOnly = computed(() => mount.value?.read_only === true);

/** The option that leads the command to this log. The application's login would keep it out of a mounted dashboard. */
export function commandOption(): string {
  const urls = mount.value ? mount.value.urls : [location.origin + basePath];
  return urls ? `--urls ${urls.join(',')}` : '--dir FOLDER';
}
