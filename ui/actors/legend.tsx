/** The legend for the small statecharts. */
import { wordsOf } from '../preferences.ts';
import { actorWords } from './words.ts';

export const Arrow = ({ kind }: { readonly kind: string }) => (
  <svg class="chart" width="30" height="12" aria-hidden="true">
    <g class={`arrow ${kind}`}>
      <path d="M1 6L24 6" />
      <polygon points="29,6 22,2.5 22,9.5" />
    </g>
  </svg>
);

export const ActiveState = () => (
  <svg class="chart" width="24" height="14" aria-hidden="true">
    <g class="state active">
      <rect x="2" y="2" width="20" height="10" rx="4" />
    </g>
  </svg>
);

export function Legend() {
  const w = wordsOf(actorWords);
  return (
    <ul class="legend">
      <li>
        <ActiveState />
        {w.isHere}
      </li>
      <li>
        <Arrow kind="taken" />
        {w.cameBy}
      </li>
      <li>
        <Arrow kind="lit" />
        {w.mayGo}
      </li>
      <li>
        <Arrow kind="timed" />
        {w.byTimer}
      </li>
    </ul>
  );
}
