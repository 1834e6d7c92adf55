/** Draws the nodes on a circle. Each link is a line that shows its round-trip time and the follower's lag, or that it is down. */
import { isHeard } from '../cluster.ts';
import { labelOf } from '../fitness/parts.tsx';
import { members } from '../live.ts';
import { format } from '../preferences.ts';
import { markOf, roleWord, toneOf } from '../standing.tsx';
import { edgesOf, pairsOf } from './links.ts';
import { words } from './texts.ts';

const width = 480;
const height = 330;
const radius = 34;
/** The lowest node needs this much more space for a label of its fitness. */
const labelsHeight = 36;

interface Place {
  readonly x: number;
  readonly y: number;
}
function placesOf(count: number): readonly Place[] {
  if (count === 1) return [{ x: width / 2, y: height / 2 }];
  return Array.from({ length: count }, (_, i) => {
    const angle = (2 * Math.PI * i) / count - Math.PI / 2 - (count === 2 ? Math.PI / 2 : 0);
    return { x: width / 2 + 168 * Math.cos(angle), y: height / 2 + 20 + (count === 3 ? 132 : 112) * Math.sin(angle) };
  });
}

export function Graph() {
  const w = words.value;
  const f = format.value;
  const all = members.value;
  const edges = edgesOf(all);
  const places = placesOf(all.length);
  const placeOf = (node: number): Place => places[all.findIndex((member) => member.node === node)] ?? { x: 0, y: 0 };
  const cuts = pairsOf(all)
    .filter(({ cell }) => cell.kind === 'cut')
    .map(({ from, to }) => w.doesNotHear(from, to));
  const hasLabels = all.some(({ fitness }) => fitness.state !== 'fit');
  const label = w.pictureOf(
    all.map(({ node, standing, fitness }) => `${node} ${roleWord(standing, w)} ${labelOf(fitness)}`.trim()).join(', '),
    edges.every(({ kind }) => kind === 'up') ? w.allLinksUp : cuts.join(' '),
  );
  return (
    <svg
      class="graph"
      viewBox={`0 0 ${width} ${height + (hasLabels ? labelsHeight : 0)}`}
      role="img"
      aria-label={label}
    >
      {edges.map(({ a, b, kind, rttMs, lag }) => {
        const [from, to] = [placeOf(a), placeOf(b)];
        const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
        const text = kind === 'up' && rttMs !== null ? f.duration(rttMs) : kind === 'cut' ? `✕ ${w.linkCut}` : '?';
        const behind = lag === null || lag === 0 ? '' : w.lagOf(f.short(lag));
        return (
          <g key={`${a}-${b}`} class={`edge ${kind}`}>
            <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
            <text x={middle.x} y={middle.y + 4}>
              {text}
            </text>
            <text class="behind" x={middle.x} y={middle.y + 20}>
              {behind}
            </text>
          </g>
        );
      })}
      {all.map((member) => {
        const { x, y } = placeOf(member.node);
        return (
          <g
            key={member.node}
            class={`vertex ${isHeard(member) && member.fitness.state === 'sick' ? 'warn' : toneOf(member.standing)} ${isHeard(member) ? '' : 'away'}`}
          >
            <circle cx={x} cy={y} r={radius} />
            <text x={x} y={y - 2} class="id">
              {member.node}
            </text>
            <text x={x} y={y + 16}>
              {markOf(member.standing)}
            </text>
            <text x={x} y={y + radius + 16} class="role">
              {roleWord(member.standing, w)}
            </text>
            {member.fitness.state !== 'fit' && (
              <text x={x} y={y + radius + 32} class={`role ${member.fitness.state}`}>
                {labelOf(member.fitness)}
              </text>
            )}
          </g>
        );
      })}
    </svg>
  );
}
