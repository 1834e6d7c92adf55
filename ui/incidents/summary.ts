/** The headline of an outage, for its card, the chart and the overview. */
import type { Outage } from '../../api/incidentShapes.ts';
import { causeWords } from '../../diagnosis/incidents/words.ts';
import { words } from './texts.ts';

export const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

export const headlineOf = ({ cause }: Outage): string =>
  cause.kind === 'unknown' ? words.value.unexplained : capital(causeWords(cause, words.value.sentences));
