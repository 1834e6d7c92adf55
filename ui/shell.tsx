/** The shell around every page: the header, warning banners, the page itself, and the ARIA live region. */
import type { NodeId } from '../actors/protocol/epoch.ts';
import { may } from './access.ts';
import { type Member, roundOf } from './cluster.ts';
import { understoodVersion } from './feed.ts';
import { Header } from './header.tsx';
import { isLive, leaderlessMs, members, otherWord, split, spoken, state } from './live.ts';
import { format, words } from './preferences.ts';
import { CurrentPage, shown } from './routes.tsx';

function Split() {
  const opinions = split.value;
  const w = words.value;
  if (opinions.length === 0) return null;
  return (
    <div class="banner bad">
      <strong>⚠ {w.split}</strong>
      <ul>
        {opinions.map(({ node, leader, epoch }) => (
          <li key={node}>
            {w.opinion(node, leader === null ? w.none : String(leader), format.value.count(roundOf(epoch)))}
          </li>
        ))}
      </ul>
    </div>
  );
}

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

/** An election takes a fraction of a second: only a longer gap is worth a banner. */
const shortMs = 1000;

function leaderless(self: NodeId): readonly string[] {
  const w = words.value;
  const ms = leaderlessMs.value;
  if (ms === null || ms < shortMs) return [];
  const other = otherWord.value;
  const said = [
    w.noLeader(self, format.value.span(ms)),
    ...(other?.leader ? [w.saysAnother(other.node, other.leader)] : []),
  ];
  return [`${said.join(', ')}. ${w.noLeaderLong}`];
}
function unheard(self: NodeId, { node, madeAtMs, heardBy }: Member): string {
  const w = words.value;
  return [
    w.unheard(self, node),
    ...(madeAtMs === null ? [] : [w.lastHeard(format.value.clock(madeAtMs))]),
    ...(heardBy.length === 0 ? [] : [w.heardByOthers(heardBy.join(', '))]),
  ].join(', ');
}

function Problems() {
  const w = words.value;
  const self = state.hello.value?.node;
  if (self === undefined) return null;
  const lines = [
    ...leaderless(self),
    ...members.value.flatMap((member) => {
      const { node, standing, view } = member;
      const said: string[] = [];
      if (standing === 'unheard') {
        said.push(unheard(self, member));
      } else {
        const problem = view?.status.trouble;
        if (problem === 'IDENTITY_LOST') said.push(w.newDiskOf(node));
        else if (problem && problem !== 'NOT_A_VOTER') said.push(w.problemOf(node, problem));
        if (view?.status.diskFull) said.push(w.diskFullOf(node));
      }
      return said;
    }),
  ];
  if (lines.length === 0) return null;
  return (
    <ul class="banner warn">
      {lines.map((line) => (
        <li key={line}>⚠ {line}</li>
      ))}
    </ul>
  );
}

/** Warns that the page shows old data while the feed is down. */
function Old() {
  const self = state.hello.value?.node;
  if (self === undefined || isLive.value) return null;
  return <p class="banner warn">◌ {words.value.asOf(self, format.value.clock(state.heardAtMs.value))}</p>;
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
        <Old />
        <Split />
        <Problems />
        <CurrentPage />
      </main>
      <p class="unseen" role="status" aria-live="polite">
        {spoken.value}
      </p>
    </>
  );
}
