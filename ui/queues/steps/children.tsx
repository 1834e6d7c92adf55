/** The children of one step, with links to their pages. Those that need attention come first. */
import { type Call, type Child, outcomeOfChild } from '../../../database/schema/stepEntries.ts';
import { format } from '../../preferences.ts';
import { JobLink, ShortValue, Text, words } from '../parts.tsx';
import { usePaged } from './paging.tsx';

const pageSize = 10;
const childStates = ['failed', 'unfinished', 'done'] as const;
type ChildState = (typeof childStates)[number];
const tones = { failed: 'bad', unfinished: 'faint', done: 'good' };

function stateOf(child: Child): ChildState {
  const outcome = outcomeOfChild(child);
  return !outcome ? 'unfinished' : outcome.error ? 'failed' : 'done';
}

const childrenIn = ({ children }: Call, state: ChildState): Child[] =>
  children.filter((child) => stateOf(child) === state);

export function ChildCounts({ call }: { readonly call: Call }) {
  const w = words.value;
  return (
    <>
      {childStates.map((state) => {
        const count = state === 'unfinished' ? call.missing : childrenIn(call, state).length;
        return (
          count > 0 && (
            <span key={state} class={state === 'failed' ? 'bad' : ''}>
              {w[`children_${state}`]}: {format.value.count(count)}.{' '}
            </span>
          )
        );
      })}
    </>
  );
}

export function Children({ call }: { readonly call: Call }) {
  const w = words.value;
  const sorted = childStates.flatMap((state) => childrenIn(call, state));
  const { shown, pager } = usePaged(sorted, pageSize, 'start', '');
  return (
    <section class="step-children" aria-label={w.childrenIn(call.queue)}>
      <h4>
        <Text of={w.childrenIn(call.queue)} />
      </h4>
      <ul>
        {shown.map((child) => {
          const state = stateOf(child);
          const { error, result } = outcomeOfChild(child) ?? {};
          return (
            <li key={child.id}>
              <JobLink queue={call.queue} id={child.id} /> <span class={tones[state]}>{w[`child_${state}`]}</span>{' '}
              {error && <Text of={error.message} />}
              {result !== undefined && <ShortValue of={result} />}
            </li>
          );
        })}
      </ul>
      {pager}
    </section>
  );
}
