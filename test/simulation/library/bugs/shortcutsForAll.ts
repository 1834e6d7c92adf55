/** A node does not check the rights of a shortcut. */
import * as real from '../../../../http/streams/shortcuts.ts';
import { overlaid } from './seeing.ts';

export * from '../../../../http/streams/shortcuts.ts';

export const shortcutsOf: typeof real.shortcutsOf = (edge, ...rest) =>
  real.shortcutsOf(overlaid(edge, { access: overlaid(edge.access, { isNeeded: false }) }), ...rest);
