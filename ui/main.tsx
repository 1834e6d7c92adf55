/** The dashboard's entry point: renders the shell and opens the feed. */
import { render } from 'preact';
import { checkSession } from './access.ts';
import { startFeed } from './live.ts';
import { Shell } from './shell.tsx';

const place = document.getElementById('app');
if (place !== null) render(<Shell />, place);
void checkSession();
startFeed();
