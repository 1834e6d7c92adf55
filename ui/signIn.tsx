/** The sign-in form. It replaces every page while the node requires a token. */
import { useSignal } from '@preact/signals';
import { mayNotRead, signInWith } from './access.ts';
import { feed } from './live.ts';
import { words } from './preferences.ts';

export function SignIn() {
  const w = words.value;
  const token = useSignal('');
  const failure = useSignal<'wrong' | 'silent' | null>(null);
  const enter = async (): Promise<void> => {
    const outcome = await signInWith(token.value);
    token.value = '';
    failure.value = outcome === 'in' ? null : outcome;
    if (outcome === 'in') feed.retryNow();
  };
  return (
    <section class="panel" aria-labelledby="sign-in">
      <div class="panel-head">
        <h3 id="sign-in">{w.signIn}</h3>
      </div>
      <form
        class="send"
        onSubmit={(event) => {
          event.preventDefault();
          void enter();
        }}
      >
        <label for="api-token">{w.token}</label>
        <input
          id="api-token"
          type="password"
          autocomplete="current-password"
          aria-describedby="sign-in-hint"
          value={token.value}
          onInput={({ currentTarget }) => {
            token.value = currentTarget.value;
          }}
        />
        <p id="sign-in-hint" class="faint">
          {w.signInHint}
        </p>
        <div class="actions">
          <button type="submit" class="primary" disabled={token.value === ''}>
            {w.signIn}
          </button>
        </div>
        <div role="status">
          {mayNotRead.value !== null && <p class="bad">⚠ {w.mayNotRead(mayNotRead.value)}</p>}
          {failure.value !== null && <p class="bad">⚠ {failure.value === 'wrong' ? w.tokenWrong : w.nodeSilent}</p>}
        </div>
      </form>
    </section>
  );
}
