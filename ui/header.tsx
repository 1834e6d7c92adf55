import { may, needsSignIn, tokenFor, wantsSignIn } from './access.ts';
import { applicationRoutes, clusterRoutes, type Route, route } from './address.ts';
import { roundOf } from './cluster.ts';
import type { Connection } from './feed.ts';
import type { Formats } from './format.ts';
import { leader, own, state } from './live.ts';
import { chooseLanguage, chooseTheme, format, language, theme, themes, words } from './preferences.ts';
import { faultWords, roleWord } from './standing.tsx';
import { useLoaded } from './usePolled.ts';
import { languages, type Words } from './words.ts';

const languageNames = { en: 'English', es: 'Español' } as const;

export function connectionWords(connection: Connection, nowMs: number, w: Words, f: Formats): string {
  switch (connection.kind) {
    case 'connecting':
      return nowMs - connection.sinceMs > 2000 ? w.connectingLong : w.connecting;
    case 'live':
      return w.live;
    case 'stale':
      return w.stale(f.span(nowMs - connection.sinceMs));
    case 'reconnecting':
      return connection.nextAtMs > nowMs ? w.reconnecting(f.span(connection.nextAtMs - nowMs)) : w.reconnectingNow;
    case 'mismatch':
      return w.mismatch;
  }
}
const connectionMarks: Readonly<Record<Connection['kind'], string>> = {
  connecting: '◌',
  live: '●',
  stale: '◌',
  reconnecting: '✕',
  mismatch: '⚠',
};

function ConnectionState() {
  const connection = state.connection.value;
  return (
    <span class={`connection ${connection.kind}`}>
      <span aria-hidden="true">{connectionMarks[connection.kind]}</span>{' '}
      {connectionWords(connection, state.now.value, words.value, format.value)}
    </span>
  );
}

function Leader() {
  const w = words.value;
  if (leader.value === undefined) return <dd>–</dd>;
  if (leader.value === null) return <dd class="bad">⚠ {w.noneKnown}</dd>;
  const isMe = leader.value === state.hello.value?.node;
  return (
    <dd>
      <span aria-hidden="true" class="star">
        ★
      </span>{' '}
      {leader.value} {isMe && <b class="badge">{w.me}</b>}
    </dd>
  );
}

function Faults() {
  const w = words.value;
  const faults = state.faults.value;
  if (faults.length === 0) return null;
  const nodeNow = state.now.value + state.clockOffsetMs.value;
  return (
    <ul class="faults" aria-label={w.faultsActive}>
      {faults.map((fault) => (
        <li key={fault.id}>⚠ {faultWords(fault, nodeNow, w, format.value)}</li>
      ))}
    </ul>
  );
}

function Switches() {
  const w = words.value;
  return (
    <div class="switches">
      <select
        aria-label={w.language}
        value={language.value}
        onChange={({ currentTarget }) => chooseLanguage(languages.find((one) => one === currentTarget.value) ?? 'en')}
      >
        {languages.map((one) => (
          <option key={one} value={one} lang={one}>
            {languageNames[one]}
          </option>
        ))}
      </select>
      <select
        aria-label={w.theme}
        value={theme.value}
        onChange={({ currentTarget }) => chooseTheme(themes.find((one) => one === currentTarget.value) ?? 'auto')}
      >
        {themes.map((one) => (
          <option key={one} value={one}>
            {w[one]}
          </option>
        ))}
      </select>
    </div>
  );
}

function Find() {
  const find = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const hash = `#messages/find/${encodeURIComponent((form.elements[0] as HTMLInputElement).value.trim())}`;
    location.hash = hash === location.hash ? `${hash}?` : hash; // The same address would not search again.
    form.reset();
  };
  return (
    <form class="find" onSubmit={find}>
      <input aria-label={words.value.find} placeholder={words.value.find} enterKeyHint="search" maxLength={255} />
    </form>
  );
}

const tabOf = (page: Route) => (
  <a
    key={page}
    href={`#${page}`}
    onClick={() => {
      wantsSignIn.value = false;
    }}
    aria-current={route.value === page ? 'page' : undefined}
  >
    {words.value[page]}
  </a>
);

const tabsOf = (title: string, pages: readonly Route[]) => (
  <div class="tab-group">
    <span>{title}</span>
    {pages.map(tabOf)}
  </div>
);

export function Navigation() {
  const w = words.value;
  return (
    <nav aria-label={w.pages}>
      {may('read') && tabOf('overview')}
      {tabsOf(w.application, applicationRoutes)}
      {may('read') && tabsOf(w.cluster, clusterRoutes)}
    </nav>
  );
}

function Identity() {
  const w = words.value;
  const f = format.value;
  const hello = state.hello.value;
  const status = own.value?.view?.status;
  return (
    <dl class="identity">
      <div>
        <dt>{w.node}</dt>
        <dd>{hello?.node ?? '–'}</dd>
      </div>
      <div>
        <dt>{w.leader}</dt>
        <Leader />
      </div>
      <div>
        <dt>{w.epoch}</dt>
        <dd>{status ? f.count(roundOf(status.epoch)) : '–'}</dd>
      </div>
      <div>
        <dt>{w.role}</dt>
        <dd>{own.value?.view ? roleWord(own.value.standing, w) : '–'}</dd>
      </div>
      <div class="lamport">
        <dt>{w.lamport}</dt>
        <dd>{status ? f.count(status.lamport) : '–'}</dd>
      </div>
    </dl>
  );
}

/** A user who may not read the whole log has no feed, and so no connection state or facts about the node. */
export function Header() {
  // Only the dashboard of a node with tokens loads the controls for signing in and out.
  const account = useLoaded(tokenFor.value !== null && tokenFor.value !== 'nothing', () => import('./account.tsx'));
  return (
    <header class={state.connection.value.kind === 'live' ? '' : 'old'}>
      <div class="bar">
        <h1>{words.value.title}</h1>
        {may('read') && <ConnectionState />}
        <Faults />
        {!needsSignIn.value && <Find />}
        {account && <account.Account />}
        <Switches />
      </div>
      {may('read') && <Identity />}
      {!needsSignIn.value && <Navigation />}
    </header>
  );
}
