/** The shell around every page: the header, the cluster's health, the page itself, and the ARIA live region. */
import { may } from './access.ts';
import { understoodVersion } from './feed.ts';
import { Header } from './header.tsx';
import { type Health, hasTroubles, settleMs } from './health.ts';
import { hasFindings, hasFitnessNotes, health, spoken, state, troubledSinceMs } from './live.ts';
import { format, words } from './preferences.ts';
import { CurrentPage, shown } from './routes.tsx';
import { useLoaded } from './usePolled.ts';

function Mismatch() {
  const connection = state.connection.value;
  const w = words.value;
  if (connection.kind !== 'mismatch') return null;
  return (
    <div class="banner bad">
      <strong>⚠ {w.mismatchLong(connection.version, understoodVersion)}</strong>
      <button type="button" onClick={() => location.reload()}>
        {w.reload}
      </button>
    </div>
  );
}

const looks: Readonly<Record<Health['kind'], readonly [tone: string, mark: string]>> = {
  healthy: ['good', '✓'],
  attention: ['warn', '⚠'],
  degraded: ['warn', '⚠'],
  electing: ['warn', '◔'],
  noMajority: ['bad', '✕'],
  split: ['bad', '⚠'],
  silent: ['warn', '◌'],
  waiting: ['faint', '◌'],
};

/** The overview always opens with this line. Other pages show it only for trouble that outlasts an ordinary election. */
function HealthLine() {
  const w = words.value;
  const application = useLoaded(hasTroubles(state.application.value), () => import('./overview/application.tsx'));
  const fitness = useLoaded(hasFitnessNotes.value, () => import('./fitness/parts.tsx'));
  const formats = state.cluster.value?.format;
  const upgrade = useLoaded(formats?.agreed !== formats?.known, () => import('./membership/upgradeNote.ts'));
  if (state.hello.value === null || !may('read') || state.connection.value.kind === 'mismatch') return null;
  const { kind: reported, reasons } = health.value;
  const note = upgrade?.upgradeNote();
  const usual = reported === 'healthy' && hasFindings.value ? 'attention' : reported;
  const kind = note ? 'degraded' : usual;
  const since = troubledSinceMs.value;
  const isLasting = kind === 'silent' || (since !== null && state.now.value - since >= settleMs);
  if (shown.value !== 'overview' && !isLasting) return null;
  const [tone, mark] = looks[kind];
  return (
    <p class={`banner health ${tone}`}>
      <strong>
        <span aria-hidden="true">{mark}</span> {w[kind]}
      </strong>{' '}
      {note || reasons.map((reason) => reason(w, format.value)).join(' ')}
      {fitness && kind !== 'silent' && <fitness.FitnessNotes />}
      {application && /attention|degraded/.test(kind) && <application.Troubles />}
    </p>
  );
}

export function Shell() {
  const w = words.value;
  return (
    <>
      {/* This is a button, not a link, because the URL fragment is used for routing. */}
      <button type="button" class="skip" onClick={() => document.getElementById('main')?.focus()}>
        {w.skip}
      </button>
      <Header />
      <main id="main" tabIndex={-1} class={state.connection.value.kind === 'live' || !may('read') ? '' : 'old'}>
        <h2 class="unseen">{w[shown.value]}</h2>
        <Mismatch />
        <HealthLine />
        <CurrentPage />
      </main>
      <p class="unseen" role="status" aria-live="polite">
        {spoken.value}
      </p>
    </>
  );
}
