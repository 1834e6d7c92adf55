/** The dashboard's entry point: learns who is signed in, renders the shell and opens the feed. */
import { effect, untracked } from '@preact/signals';
import { render } from 'preact';
import { checkSession, may, needsSignIn, readablePrefixes, session, tokenFor, wantsSignIn } from './access.ts';
import { startFeed } from './live.ts';
import { Shell } from './shell.tsx';

/** How often the page checks whether its token was withdrawn, or another tab has signed in or out. */
const sessionCheckMs = 5000;

wantsSignIn.value = new URLSearchParams(location.search).has('next');
void checkSession().then(() => {
  render(<Shell />, document.getElementById('app') as HTMLElement);
  let shown = '[]';
  effect(() => {
    const readable = JSON.stringify(readablePrefixes.value);
    if (readable === shown) return;
    // Only a reload is sure to close every connection, and to drop all that the previous token could read.
    if (shown !== '[]') location.reload();
    else if (may('read')) untracked(startFeed);
    shown = readable;
  });
});
setInterval(() => {
  if (session.value !== null || needsSignIn.value || tokenFor.value === null) void checkSession();
}, sessionCheckMs);
