/** The pages. Each is loaded when it is first shown. */
import { computed, effect, signal } from '@preact/signals';
import type { ComponentType } from 'preact';
import { needsSignIn, wantsSignIn } from './access.ts';
import { type Route, route } from './address.ts';
import { styled } from './pagesStyle.ts';
import { words } from './preferences.ts';
import { isPartMissing, usePolled } from './usePolled.ts';

type Shown = Route | 'signIn';
export const shown = computed<Shown>(() => (needsSignIn.value || wantsSignIn.value ? 'signIn' : route.value));

type Load = () => Promise<ComponentType>;
const loaders: Readonly<Record<Shown, Load>> = {
  signIn: async () => (await import('./signIn.tsx')).SignIn,
  overview: async () => (await import('./overview/page.tsx')).OverviewPage,
  messages: async () => (await import('./messages/page.tsx')).MessagesPage,
  incidents: async () => (await import('./incidents/page.tsx')).IncidentsPage,
  trace: async () => (await import('./trace/page.tsx')).TracePage,
  actors: async () => (await import('./actors/page.tsx')).ActorsPage,
  queues: async () => (await import('./queues/page.tsx')).QueuesPage,
  workflows: async () => (await import('./workflows/page.tsx')).WorkflowsPage,
  schedules: async () => (await import('./schedules/page.tsx')).SchedulesPage,
  consumers: async () => (await import('./consumers/page.tsx')).ConsumersPage,
  network: async () => (await import('./network/page.tsx')).NetworkPage,
  cluster: async () => (await import('./membership/page.tsx')).ClusterPage,
};

type Loaded = { readonly page: ComponentType } | { readonly failed: true };
const loaded = signal<Partial<Record<Shown, Loaded>>>({});

async function load(wanted: Shown): Promise<void> {
  let result: Loaded;
  try {
    const [page] = await Promise.all([loaders[wanted](), wanted === 'overview' ? null : styled()]);
    result = { page };
  } catch {
    result = { failed: true };
  }
  loaded.value = { ...loaded.value, [wanted]: result };
}

// Start loading the page before the shell is rendered.
effect(() => {
  const wanted = shown.value;
  if (loaded.peek()[wanted] === undefined) void load(wanted);
});

const retryMs = 2000;
type Failure = 'pageFailed' | 'partFailed';
/** Whether a reload has just failed to help. Reloading again and again would make the dashboard unusable. */
const hasReloadFailed = (failure: Failure): boolean =>
  (performance.getEntriesByType('navigation')[0] as PerformanceNavigationTiming | undefined)?.type === 'reload' &&
  (failure === 'partFailed' || Object.values(loaded.peek()).every((one) => 'failed' in one));

/** Reloads the dashboard once its node answers. Importing the code again would not do, because browsers cache the failure. */
function Failed({ failure }: { readonly failure: Failure }) {
  const w = words.value;
  const isRetrying = !hasReloadFailed(failure);
  usePolled<true>(
    async (signal, hasWaited) => {
      if (isRetrying && hasWaited && (await fetch(location.pathname, { cache: 'no-store', signal })).ok)
        location.reload();
      return true;
    },
    { pauseMs: () => retryMs },
  );
  return (
    <p class="loading">
      {w[failure]} {isRetrying && `${w.pageRetries} `}
      <button type="button" onClick={() => location.reload()}>
        {w.tryAgain}
      </button>
    </p>
  );
}

export function CurrentPage() {
  const wanted = shown.value;
  const found = loaded.value[wanted];
  const w = words.value;
  if (found === undefined) return <p class="loading">{w.loading}</p>;
  if ('failed' in found) return <Failed failure="pageFailed" />;
  const Page = found.page;
  return (
    <>
      {isPartMissing.value && <Failed failure="partFailed" />}
      <Page />
    </>
  );
}
