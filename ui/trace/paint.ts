/**
 * Draws a scene. It gets resolved colors and never reads the page, so a test can pass in a pen that only records calls.
 *
 * Color is never the only signal. A violation is dashed and labeled, a lost frame ends in a cross, a local event is a labeled
 * square, a leader's band shows its epoch, and a node's line is dashed and labeled while it is down.
 */
import { labelsOf, type Wanted } from './labels.ts';
import type { Traced } from './record.ts';
import type { Arrow, Band, Break, Dot, Scene } from './scene.ts';
import { headHeight } from './scene.ts';

export interface Palette {
  readonly ground: string;
  readonly ink: string;
  readonly faint: string;
  readonly replication: string;
  readonly election: string;
  readonly client: string;
  readonly fault: string;
  readonly violation: string;
  readonly band: string;
  readonly selected: string;
}

/** The subset of CanvasRenderingContext2D that we use. */
export interface Pen {
  fillStyle: string | CanvasGradientLike;
  strokeStyle: string | CanvasGradientLike;
  lineWidth: number;
  globalAlpha: number;
  font: string;
  textAlign: 'left' | 'right' | 'center' | 'start' | 'end';
  textBaseline: 'top' | 'middle' | 'bottom' | 'alphabetic' | 'hanging' | 'ideographic';
  beginPath(): void;
  moveTo(x: number, y: number): void;
  lineTo(x: number, y: number): void;
  arc(x: number, y: number, radius: number, from: number, to: number): void;
  rect(x: number, y: number, width: number, height: number): void;
  closePath(): void;
  fill(): void;
  stroke(): void;
  fillRect(x: number, y: number, width: number, height: number): void;
  fillText(text: string, x: number, y: number, maxWidth?: number): void;
  measureText(text: string): { readonly width: number };
  setLineDash(segments: number[]): void;
}
type CanvasGradientLike = object;

/** The texts in the diagram, in the user's language. */
export interface Words {
  readonly node: (node: number) => string;
  readonly violation: string;
  readonly leads: (epoch: number | null) => string;
  /** A shorter form, for when there is little space. */
  readonly leadsShort: (epoch: number | null) => string;
  /** Alternative labels for a local event, longest first. */
  readonly eventLabels: (event: Traced) => readonly string[];
  readonly down: string;
  readonly gap: (size: number) => string;
  readonly mark: (value: number) => string;
}

const dimmed = 0.22;
const radius = 5;

export function paint(pen: Pen, scene: Scene, palette: Palette, words: Words, font: string): void {
  pen.globalAlpha = 1;
  pen.setLineDash([]);
  pen.fillStyle = palette.ground;
  pen.fillRect(0, 0, scene.width, scene.height);
  pen.font = `12px ${font}`;
  pen.textBaseline = 'middle';
  for (const band of scene.bands) paintBand(pen, scene, band, palette);
  paintGrid(pen, scene, palette, words);
  // Draw dimmed arrows first, so that they lie underneath.
  for (const arrow of [...scene.arrows].sort((a, b) => Number(b.dim) - Number(a.dim)))
    paintArrow(pen, arrow, palette, words);
  for (const dot of scene.dots) paintDot(pen, dot, palette);
  for (const { x, top } of scene.breaks) paintCross(pen, x, crossAt(top), palette.fault);
  paintLabels(pen, scene, palette, words);
}

const halfBand = ({ laneWidth }: Scene): number => Math.min(26, laneWidth / 2 - 2);

function paintBand(pen: Pen, scene: Scene, band: Band, palette: Palette): void {
  const half = halfBand(scene);
  pen.fillStyle = palette.band;
  pen.fillRect(band.x - half, band.top, half * 2, band.bottom - band.top);
}

/** The cross goes below the last event of a node that went down. */
const crossAt = (top: number): number => top + 14;

function paintLabels(pen: Pen, scene: Scene, palette: Palette, words: Words): void {
  const leads = (epoch: number | null): Pick<Wanted, 'texts' | 'colour' | 'beside'> => {
    return { texts: [words.leads(epoch), words.leadsShort(epoch)], colour: 'ink', beside: halfBand(scene) + 4 };
  };
  const down = scene.breaks.map(({ x, top }): Wanted => ({ x, y: crossAt(top), texts: [words.down], colour: 'fault' }));
  const events = scene.dots
    .filter(({ event }) => event.kind === 'local')
    .map(({ event, x, y }): Wanted => {
      const said = event.what === 'leads' ? leads(event.epoch ?? null) : { texts: words.eventLabels(event) };
      return { x, y, colour: 'ink', ...said };
    });
  // Label the terms that began before the window.
  const terms = scene.bands
    .filter(({ x, top, bottom }) => bottom - top >= 24 && !scene.dots.some((dot) => dot.x === x && dot.y === top))
    .map(({ x, top, epoch }): Wanted => ({ x, y: top + 9, ...leads(epoch) }));
  pen.textAlign = 'left';
  for (const label of labelsOf(scene, [...down, ...terms, ...events], (text) => pen.measureText(text).width)) {
    const { left, right, top, bottom, text, colour, isCrossed } = label;
    if (isCrossed) {
      pen.fillStyle = palette.ground;
      pen.fillRect(left - 2, top, right - left + 4, bottom - top);
    }
    pen.fillStyle = palette[colour];
    pen.fillText(text, left, (top + bottom) / 2);
  }
}

function paintGrid(pen: Pen, scene: Scene, palette: Palette, words: Words): void {
  pen.textAlign = 'center';
  pen.lineWidth = 1;
  for (const { node, x } of scene.lanes) {
    pen.fillStyle = palette.ink;
    pen.fillText(words.node(node), x, headHeight / 2, scene.laneWidth);
    pen.strokeStyle = palette.faint;
    paintLane(
      pen,
      x,
      scene.bottom + 8,
      scene.breaks.filter((one) => one.node === node),
    );
  }
  pen.textAlign = 'right';
  const first = (scene.lanes[0]?.x ?? 0) - scene.laneWidth / 2;
  let free = 0;
  for (const { y, value } of scene.marks) {
    if (y < free) continue;
    pen.fillStyle = palette.ink;
    pen.fillText(words.mark(value), first - 6, y, first - 8);
    free = y + 14;
  }
  for (const { y, size } of scene.gaps) paintGap(pen, scene, first, y, words.gap(size), palette);
}

/** Draws a node's line, dashed while the node was down. */
function paintLane(pen: Pen, x: number, bottom: number, breaks: readonly Break[]): void {
  let from = headHeight;
  for (const gone of [...breaks].sort((a, b) => a.top - b.top)) {
    line(pen, x, from, x, gone.top);
    pen.setLineDash([3, 7]);
    line(pen, x, gone.top, x, gone.bottom);
    pen.setLineDash([]);
    from = gone.bottom;
  }
  line(pen, x, from, x, bottom);
}

/** Draws a zigzag across all lanes, to show that time was skipped. */
function paintGap(pen: Pen, scene: Scene, from: number, y: number, word: string, palette: Palette): void {
  pen.strokeStyle = palette.faint;
  pen.lineWidth = 1;
  pen.beginPath();
  pen.moveTo(from, y);
  for (let x = from + 6, up = true; x < scene.width - 4; x += 6, up = !up) pen.lineTo(x, y + (up ? -2.5 : 2.5));
  pen.stroke();
  pen.textAlign = 'center';
  const x = from + scene.laneWidth / 2 + (scene.lanes.length > 1 ? scene.laneWidth / 2 : 24);
  const width = word.length * 7 + 8;
  pen.fillStyle = palette.ground;
  pen.fillRect(x - width / 2, y - 7, width, 14);
  pen.fillStyle = palette.ink;
  pen.fillText(word, x, y);
}

function paintArrow(pen: Pen, arrow: Arrow, palette: Palette, words: Words): void {
  const colour = arrow.violation ? palette.violation : palette[arrow.group];
  const isFaint = arrow.fate === 'flying' || arrow.fate === 'unseen' || arrow.fate === 'cutOff';
  pen.globalAlpha = arrow.dim ? dimmed : isFaint ? 0.6 : 1;
  pen.strokeStyle = colour;
  pen.fillStyle = colour;
  pen.lineWidth = arrow.violation || arrow.group === 'election' ? 2 : 1.4;
  pen.setLineDash(arrow.violation ? [6, 4] : isFaint ? [2, 3] : []);
  line(pen, arrow.x1, arrow.y1, arrow.x2, arrow.y2);
  pen.setLineDash([]);
  if (arrow.fate === 'lost') paintCross(pen, arrow.x2, arrow.y2, palette.fault);
  else if (arrow.fate === 'unseen') paintUnknown(pen, arrow, palette);
  else paintHead(pen, arrow);
  if (arrow.violation) {
    pen.textAlign = 'center';
    pen.fillStyle = palette.violation;
    pen.fillText(words.violation, (arrow.x1 + arrow.x2) / 2, (arrow.y1 + arrow.y2) / 2 - 9);
  }
  pen.globalAlpha = 1;
}

function paintHead(pen: Pen, { x1, y1, x2, y2, fate }: Arrow): void {
  const angle = Math.atan2(y2 - y1, x2 - x1);
  const back = fate === 'arrived' || fate === 'cutOff' ? radius : 0;
  const [tipX, tipY] = [x2 - Math.cos(angle) * back, y2 - Math.sin(angle) * back];
  pen.beginPath();
  pen.moveTo(tipX, tipY);
  for (const turn of [-0.42, 0.42]) pen.lineTo(tipX - Math.cos(angle + turn) * 8, tipY - Math.sin(angle + turn) * 8);
  pen.closePath();
  pen.fill();
}

/** Ends an arrow in a question mark, because the frame's fate is unknown. */
function paintUnknown(pen: Pen, { x2, y2 }: Arrow, palette: Palette): void {
  pen.globalAlpha = 1;
  pen.fillStyle = palette.ground;
  pen.fillRect(x2 - 5, y2 - 7, 10, 14);
  pen.textAlign = 'center';
  pen.fillStyle = palette.ink;
  pen.fillText('?', x2, y2);
}

function paintCross(pen: Pen, x: number, y: number, colour: string): void {
  pen.strokeStyle = colour;
  pen.lineWidth = 2;
  line(pen, x - 4, y - 4, x + 4, y + 4);
  line(pen, x - 4, y + 4, x + 4, y - 4);
}

function paintDot(pen: Pen, { event, x, y, relation }: Dot, palette: Palette): void {
  const colour = event.violation ? palette.violation : palette[event.group];
  const isConcurrent = relation === 'concurrent';
  // Concurrent events are hollow, so that they differ by shape and not only by being dimmed.
  pen.globalAlpha = isConcurrent ? 0.55 : 1;
  pen.lineWidth = 1.6;
  pen.strokeStyle = colour;
  pen.fillStyle = isConcurrent ? palette.ground : colour;
  pen.beginPath();
  if (event.kind === 'local') pen.rect(x - radius, y - radius, radius * 2, radius * 2);
  else pen.arc(x, y, event.kind === 'send' ? radius - 0.5 : radius, 0, Math.PI * 2);
  pen.fill();
  pen.stroke();
  pen.globalAlpha = 1;
  if (relation !== 'self') return;
  pen.strokeStyle = palette.selected;
  pen.lineWidth = 3;
  pen.beginPath();
  pen.arc(x, y, radius + 5, 0, Math.PI * 2);
  pen.stroke();
}

function line(pen: Pen, x1: number, y1: number, x2: number, y2: number): void {
  pen.beginPath();
  pen.moveTo(x1, y1);
  pen.lineTo(x2, y2);
  pen.stroke();
}
