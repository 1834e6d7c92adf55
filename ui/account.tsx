/** The controls for signing in and out: in the header, and next to whatever the user may not do. */
import { effect, useSignal } from '@preact/signals';
import type { Grant } from '../api/rights.ts';
import {
  checkSession,
  fetchSession,
  may,
  mount,
  type SessionRoute,
  session,
  sessionStatus,
  showSignIn,
  tokenFor,
} from './access.ts';
import { state } from './live.ts';
import { words, wordsOf } from './preferences.ts';
import { dictionary } from './words.ts';

const accountWords = dictionary(
  {
    signOut: 'Sign out',
    stillSignedIn: 'Signing out failed. Try again.',
    needsRight: (right: string) => `This needs a token with the “${right}” permission.`,
    lacksRight: (name: string, right: string) => `The token ${name} lacks the “${right}” permission.`,
    readOnly: 'Read-only',
    noLog: 'The application cannot reach its log, or its token was refused. Reload the page to see which.',
    noUpgrades:
      "No live updates: the WebSocket does not get through. The application needs server.on('upgrade', handler), and noServer for its own WebSocketServer. Any proxy must pass upgrades on, and all processes need the same token.",
  },
  {
    signOut: 'Cerrar sesión',
    stillSignedIn: 'No se pudo cerrar la sesión. Inténtalo de nuevo.',
    needsRight: (right: string) => `Hace falta un token con el permiso «${right}».`,
    lacksRight: (name: string, right: string) => `El token ${name} no tiene el permiso «${right}».`,
    readOnly: 'Solo lectura',
    noLog: 'La aplicación no llega a su registro, o su token fue rechazado. Recarga la página para ver la causa.',
    noUpgrades:
      "No hay datos en vivo: el WebSocket no llega. La aplicación necesita server.on('upgrade', handler), y noServer en su propio WebSocketServer. Los proxies deben dejarlo pasar y todos los procesos necesitan el mismo token.",
  },
);

// When the application's login has ended, a reload leads to its form, and drops all that the page has read.
effect(() => {
  if ([0, 401, 403, 404].includes(sessionStatus.value) && mount.peek()) location.reload();
});

/** A mounted dashboard has no account of its own. It shows its mode instead, and what is wrong with the mount. */
function MountStatus() {
  const w = wordsOf(accountWords);
  const connection = state.connection.value;
  const hasNeverConnected = state.hello.value === null && connection.kind === 'reconnecting' && connection.attempt > 1;
  const problem = sessionStatus.value === 502 ? w.noLog : hasNeverConnected && w.noUpgrades;
  return (
    <div class="account">
      {mount.value?.read_only && <b>{w.readOnly}</b>}
      {problem && (
        <span role="alert" class="bad">
          ⚠ {problem}
        </span>
      )}
    </div>
  );
}

/** Posts to a session route, and learns the result. Returns the status, or 0 if the node did not respond. */
export async function changeSession(route: SessionRoute, token?: string): Promise<number> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  const response = await fetchSession(route, 10_000, headers).catch(() => null);
  // Browsers report a request as failed if its body is never read.
  await response?.text().then(checkSession, checkSession);
  return response?.status ?? 0;
}

export function Account() {
  const w = wordsOf(accountWords);
  const hasFailed = useSignal(false);
  const signOut = async (): Promise<void> => {
    await changeSession('POST /session/end');
    hasFailed.value = session.value !== null;
  };
  if (mount.value) return <MountStatus />;
  if (session.value === null && tokenFor.value !== 'writes') return null;
  return (
    <div class="account">
      {session.value && <b title={session.value.may.join(', ')}>{session.value.name}</b>}
      <button type="button" onClick={session.value ? signOut : showSignIn}>
        {session.value ? w.signOut : words.value.signIn}
      </button>
      {hasFailed.value && (
        <span role="alert" class="bad">
          ⚠ {w.stillSignedIn}
        </span>
      )}
    </div>
  );
}

/** Says why the controls that need `grant` are disabled, and offers to sign in. Shows nothing if the user has that right. */
export function MissingRight({ grant }: { readonly grant: Grant }) {
  const w = wordsOf(accountWords);
  if (may(grant)) return null;
  return (
    <p class="warn">
      {session.value ? w.lacksRight(session.value.name, grant) : w.needsRight(grant)}{' '}
      <button type="button" onClick={showSignIn}>
        {session.value ? words.value.otherToken : words.value.signIn}
      </button>
    </p>
  );
}
