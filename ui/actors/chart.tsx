/** Draws a statechart as SVG, with the nodes that are in each state. */
import type { NodeId } from '../../protocol/epoch.ts';
import type { Drawing, DrawnArrow, DrawnState } from './drawing.ts';

const lineHeight = 14;

interface ArrowProps {
  readonly arrow: DrawnArrow;
  readonly isLit: boolean;
  readonly isTaken: boolean;
}
function Arrow({ arrow, isLit, isTaken }: ArrowProps) {
  const kind = `arrow${arrow.isTimed ? ' timed' : ''}${isLit ? ' lit' : ''}${isTaken ? ' taken' : ''}`;
  return (
    <g class={kind}>
      <path d={arrow.path} />
      <polygon points={arrow.tip} />
    </g>
  );
}

function Label({ arrow: { label, lines } }: { readonly arrow: DrawnArrow }) {
  if (label === null) return null;
  const [x, y, width, height] = label;
  return (
    <g class="label">
      <rect x={x} y={y} width={width} height={height} />
      {lines.map((line, at) => (
        <text key={line} x={x + 2} y={y + 11 + at * lineHeight}>
          {line}
        </text>
      ))}
    </g>
  );
}

interface StateProps {
  readonly drawn: DrawnState;
  readonly isCurrent: boolean;
  readonly mark: string | undefined;
}
function State({ drawn, isCurrent, mark }: StateProps) {
  const { state, box, isOuter } = drawn;
  const [x, y, width, height] = box;
  const isRoot = state.parent === null;
  // The root state is always active, so highlighting it would say nothing.
  const isActive = !isRoot && isCurrent;
  const textX = isOuter ? x + 12 : x + width / 2;
  // The heading names the machine, and arrows from its border would cross the name here.
  const lines = [...(isRoot ? [] : [state.label]), ...state.invokes.map((name) => `▷ ${name}`)];
  return (
    <g
      class={`state${isOuter ? ' outer' : ''}${isRoot ? ' root' : ''}${isActive ? ' active' : ''}${mark ? ` ${mark}` : ''}`}
      data-state={state.id}
    >
      <rect x={x} y={y} width={width} height={height} rx={7} />
      {state.type === 'final' && (
        <rect x={x + 3} y={y + 3} width={width - 6} height={height - 6} rx={5} class="inner" />
      )}
      {state.initial && state.parent !== null && <circle class="initial" cx={x + 6} cy={y + 7} r={3} />}
      {lines.map((line, at) => (
        <text key={line} x={textX} y={y + 18 + at * lineHeight} class={line === state.label ? 'name' : 'invoke'}>
          {line}
        </text>
      ))}
    </g>
  );
}

/** The ids of the nodes that are in a state, shown at its lower edge. */
function Chips({ box, nodes }: { readonly box: DrawnState['box']; readonly nodes: readonly (NodeId | string)[] }) {
  const [x, y, width, height] = box;
  const text = nodes.join(' ');
  const half = text.length * 3.6 + 6;
  return (
    <g class="chips">
      <rect x={x + width / 2 - half} y={y + height - 7} width={half * 2} height={15} rx={7} />
      <text x={x + width / 2} y={y + height + 4}>
        {text}
      </text>
    </g>
  );
}

export interface ChartProps {
  readonly drawing: Drawing;
  readonly name: string;
  /** Maps each state to the nodes that are in it, or to a short note. */
  readonly active: ReadonlyMap<string, readonly (NodeId | string)[]>;
  /** Maps states to a further CSS class. */
  readonly marks?: ReadonlyMap<string, string>;
  /** The states to highlight, if not all the active ones. */
  readonly current?: readonly string[];
  /** The keys of the arrows that led to the current state. */
  readonly taken?: ReadonlySet<string>;
}

export function Chart({ drawing, name, active, current = [...active.keys()], taken, marks }: ChartProps) {
  const { width, height } = drawing;
  const root = drawing.states.find(({ state }) => state.parent === null)?.state.id;
  const inner = drawing.states.filter(({ isOuter }) => !isOuter);
  const renderState = (drawn: DrawnState) => (
    <State
      key={drawn.state.id}
      drawn={drawn}
      isCurrent={current.includes(drawn.state.id)}
      mark={marks?.get(drawn.state.id)}
    />
  );
  return (
    <svg
      class="chart"
      role="img"
      aria-label={name}
      viewBox={`-4 -4 ${width + 8} ${height + 16}`}
      style={{ '--width': `${width + 8}px`, '--height': `${height + 16}px` }}
    >
      {drawing.states.filter(({ isOuter }) => isOuter).map(renderState)}
      {drawing.arrows.map((arrow) => (
        <Arrow
          key={arrow.key}
          arrow={arrow}
          isLit={current.includes(arrow.from) && arrow.from !== root}
          isTaken={taken?.has(arrow.key) ?? false}
        />
      ))}
      {inner.map(renderState)}
      {drawing.arrows.map((arrow) => (
        <Label key={arrow.key} arrow={arrow} />
      ))}
      {inner.map(({ state, box }) => {
        const nodes = active.get(state.id);
        return nodes === undefined ? null : <Chips key={state.id} box={box} nodes={nodes} />;
      })}
    </svg>
  );
}
