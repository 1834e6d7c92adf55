/** Renders a chart to PNG at three times its size, so that it is sharp at column width. Uses the installed fonts. */
import { Resvg } from '@resvg/resvg-js';

const zoom = 3;

export const pngOf = (svg: string): Uint8Array =>
  new Resvg(svg, { fitTo: { mode: 'zoom', value: zoom } }).render().asPng();
