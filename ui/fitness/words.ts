/** The texts about nodes that are sick or recovering (R100). The verdict is the serving node's. Pure. */
import type { Fitness } from '../../protocol/election/fitness.ts';
import type { Member } from '../cluster.ts';
import type { Formats } from '../format.ts';
import { dictionary, type Language } from '../words.ts';

export const fitnessWords = dictionary(
  {
    wrongClockOf: (node: number, time: string, isAhead: boolean) =>
      `The clock on node ${node} is ${time} ${isAhead ? 'ahead' : 'behind'}: correct it, and check NTP`,
    slowDiskOf: (node: number, time: string, others: string) =>
      `The disk on node ${node} takes ${time} for a write, and the others ${others}: look for other load on it`,
    hungDiskOf: (node: number, time: string) => `The disk on node ${node} has hung for ${time}: check its volume`,
    unsteadyOf: (node: number, count: number) => `Node ${node} has failed ${count} times lately: read its log`,
    clocksApart: (time: string) => `The nodes' clocks are ${time} apart, so timers may be late: check NTP`,
    recoveringOf: (node: number, cause: string, time: string) =>
      `Node ${node} is recovering (${cause}), and may lead again in ${time}`,
    clock: 'wrong clock',
    slowDisk: 'slow disk',
    hungDisk: 'hung disk',
    unsteady: 'repeated failures',
    rests: (time: string) => `may lead in ${time}`,
  },
  {
    wrongClockOf: (node: number, time: string, isAhead: boolean) =>
      `El reloj del nodo ${node} va ${time} ${isAhead ? 'adelantado' : 'atrasado'}: corrígelo y revisa NTP`,
    slowDiskOf: (node: number, time: string, others: string) =>
      `El disco del nodo ${node} tarda ${time} por escritura, y los demás ${others}: revisa qué más lo usa`,
    hungDiskOf: (node: number, time: string) =>
      `El disco del nodo ${node} lleva ${time} sin responder: revisa su volumen`,
    unsteadyOf: (node: number, count: number) => `El nodo ${node} ha fallado ${count} veces últimamente: revisa su log`,
    clocksApart: (time: string) => `Los relojes difieren en ${time} y los temporizadores pueden retrasarse: revisa NTP`,
    recoveringOf: (node: number, cause: string, time: string) =>
      `El nodo ${node} se está recuperando (${cause}) y podrá volver a liderar en ${time}`,
    clock: 'reloj desajustado',
    slowDisk: 'disco lento',
    hungDisk: 'disco bloqueado',
    unsteady: 'fallos repetidos',
    rests: (time: string) => `podrá liderar en ${time}`,
  },
);
type Words = (typeof fitnessWords)[Language];

/** A few words to put beside the node. They are empty for a fit one. */
export function fitnessLabel(fitness: Fitness, w: Words, f: Formats): string {
  if (fitness.state === 'fit') return '';
  return fitness.state === 'sick' ? `⚠ ${w[fitness.cause]}` : `◷ ${w.rests(f.span(fitness.restMs))}`;
}

/** Each finding has its figure and what to do. A rest is no problem, but it explains why the highest id does not lead. */
export function fitnessNotes(
  members: readonly Member[],
  clocksApartMs: number | undefined,
  w: Words,
  f: Formats,
): string {
  const notes = members.flatMap((member) => noteOn(member, w, f) ?? []);
  if (clocksApartMs) notes.push(w.clocksApart(f.span(clocksApartMs)));
  return notes.map((note) => ` ${note}.`).join('');
}

function noteOn({ node, fitness }: Member, w: Words, f: Formats): string | null {
  if (fitness.state === 'fit') return null;
  if (fitness.state === 'recovering') return w.recoveringOf(node, w[fitness.cause], f.span(fitness.restMs));
  switch (fitness.cause) {
    case 'clock':
      return w.wrongClockOf(node, f.span(Math.abs(fitness.ms)), fitness.ms > 0);
    case 'slowDisk':
      return w.slowDiskOf(node, f.duration(fitness.ms), f.duration(fitness.othersMs));
    case 'hungDisk':
      return w.hungDiskOf(node, f.span(fitness.ms));
    case 'unsteady':
      return w.unsteadyOf(node, fitness.failures);
  }
}
