/**
 * Places the labels of local events. Pure: the caller supplies the text measurement.
 *
 * A label never overlaps another label or an event, and never leaves the diagram. If there is no space it is omitted, since the
 * table has the same text. We prefer the position that the fewest arrows cross, and then the longest text.
 */
import { type Arrow, headHeight, type Scene } from './scene.ts';

export interface Wanted {
  /** The position of the labeled point. */
  readonly x: number;
  readonly y: number;
  /** Alternative texts, longest first. */
  readonly texts: readonly string[];
  readonly colour: 'ink' | 'fault';
  /** Half the width of the band under the point. Where there is space, the label goes outside it, for better contrast. */
  readonly beside?: number;
}
export interface Box {
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly bottom: number;
}
export interface Label extends Box {
  readonly text: string;
  readonly colour: Wanted['colour'];
  /** Whether any arrow passes under the label. */
  readonly isCrossed: boolean;
}

const halfHeight = 7;
/** The radius of an event, plus some padding. */
const reach = 9;

export function labelsOf(scene: Scene, wanted: readonly Wanted[], widthOf: (text: string) => number): readonly Label[] {
  const labels: Label[] = [];
  const dots = scene.dots.map(({ x, y }) => ({ left: x - 6, right: x + 6, top: y - 5, bottom: y + 5 }));
  const first = (scene.lanes[0]?.x ?? 0) - scene.laneWidth / 2;
  const isFree = (box: Box): boolean =>
    box.left >= first &&
    box.right <= scene.width - 2 &&
    !scene.lanes.some(({ x }) => box.left < x + 2 && x - 2 < box.right) &&
    ![...labels, ...dots].some((other) => overlap(box, other));
  for (const { x, y, texts, colour, beside = reach } of wanted) {
    const middle = Math.max(headHeight + halfHeight, y);
    const [top, bottom] = [middle - halfHeight, middle + halfHeight];
    const places = texts.flatMap((text) => {
      const width = widthOf(text);
      return [...new Set([beside, reach])].flatMap((from) => [
        { left: x + from, right: x + from + width, top, bottom, text },
        { left: x - from - width, right: x - from, top, bottom, text },
      ]);
    });
    const free = places.filter(isFree).map((place) => ({ ...place, crossings: crossings(place, scene.arrows) }));
    const [best] = free.sort((a, b) => a.crossings - b.crossings);
    if (best === undefined) continue;
    const { crossings: crossed, ...place } = best;
    labels.push({ ...place, colour, isCrossed: crossed > 0 });
  }
  return labels;
}

export const overlap = (a: Box, b: Box): boolean =>
  a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

/** How many arrows pass through the box. */
const crossings = (box: Box, arrows: readonly Arrow[]): number =>
  arrows.filter(({ x1, y1, x2, y2 }) => {
    const [from, to] = [Math.max(box.left, Math.min(x1, x2)), Math.min(box.right, Math.max(x1, x2))];
    if (from >= to) return false;
    const yAt = (x: number): number => y1 + ((y2 - y1) * (x - x1)) / (x2 - x1);
    return Math.min(yAt(from), yAt(to)) < box.bottom && Math.max(yAt(from), yAt(to)) > box.top;
  }).length;
