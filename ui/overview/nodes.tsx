/** A summary of the nodes: each one's role and fitness, and how far it lags behind the leader. */
import type { NodeId } from '../../protocol/epoch.ts';
import { hasFitnessNotes, members } from '../live.ts';
import { NodeName } from '../nodeName.tsx';
import { format, words } from '../preferences.ts';
import { StandingMark } from '../standing.tsx';
import { useLoaded } from '../usePolled.ts';
import { lagHistory, lagOf } from './lags.ts';
import { sparkline } from './sparkline.ts';

export function Behind({ node }: { readonly node: NodeId }) {
  const w = words.value;
  const f = format.value;
  const lag = lagOf(node);
  const lines = sparkline(lagHistory.value.get(node) ?? [], 40, 16);
  if (lag === null) return <span class="faint">{w.lagUnknown}</span>;
  return (
    <>
      {lines.length > 0 && (
        <svg class="spark" width="40" height="16" role="img" aria-label={w.lagOverTime}>
          {lines.map((points) => (
            <polyline key={points} points={points} />
          ))}
        </svg>
      )}{' '}
      <span class="faint">
        {lag.entries === 0 ? w.upToDate : w.lagOf(f.count(lag.entries))}
        {lag.ms !== null && lag.ms >= 1000 && ` ${w.lagTime(f.span(lag.ms))}`}
      </span>
    </>
  );
}

export function Nodes() {
  const parts = useLoaded(hasFitnessNotes.value, () => import('../fitness/parts.tsx'));
  return (
    <ul class="nodes" aria-label={words.value.cluster}>
      {members.value.map(({ node, standing, fitness }) => (
        <li key={node}>
          <b>
            <NodeName node={node} />
          </b>
          <StandingMark standing={standing} />
          {parts && <parts.FitnessMark fitness={fitness} />}
          <span class="behind">
            <Behind node={node} />
          </span>
        </li>
      ))}
    </ul>
  );
}
