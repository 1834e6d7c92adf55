/** Translates the names of node events. Pure. */
import type { NodeEventName } from '../actors/observation.ts';
import type { Language } from './words.ts';

/** In English, the event names are shown unchanged. */
const eventNamesEs: Readonly<Record<NodeEventName, string>> = {
  started: 'arrancó',
  joined: 'se unió',
  campaigns: 'se presenta',
  promises: 'vota por',
  adopts: 'adopta el registro',
  leads: 'lidera',
  follows: 'sigue',
  'lost the leader': 'perdió al líder',
  'hands over': 'cede el liderazgo',
  'handover failed': 'falló el traspaso',
  'steps down': 'deja de ser líder',
  connected: 'conectado',
  cut: 'enlace cortado',
  refused: 'rechazado',
  damaged: 'registro dañado',
  healed: 'registro reparado',
  'lost log': 'perdió el registro',
  'lost identity': 'perdió la identidad',
  mismatch: 'configuración distinta',
  'disk full': 'disco lleno',
  'disk nearly full': 'disco casi lleno',
  'disk has room': 'disco con espacio',
  violation: 'violación',
  failed: 'falló',
};
export const eventNameIn = (language: Language, what: string): string =>
  language === 'es' && Object.hasOwn(eventNamesEs, what) ? eventNamesEs[what as NodeEventName] : what;
