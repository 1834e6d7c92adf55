/** Translates the names of node events. Pure. */
import type { NodeEventName } from '../actors/observation.ts';
import type { Language } from './words.ts';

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
  cut: 'perdió el contacto',
  refused: 'rechazado',
  damaged: 'registro dañado',
  healed: 'registro reparado',
  'lost log': 'perdió el registro',
  'lost identity': 'perdió la identidad',
  mismatch: 'configuración distinta',
  'disk full': 'disco lleno',
  'disk nearly full': 'disco casi lleno',
  'disk has room': 'disco con espacio',
  sick: 'enfermo',
  recovering: 'en recuperación',
  fit: 'apto',
  violation: 'violación',
  failed: 'falló',
};
/** In English, only `cut` is renamed: a node that loses contact cannot know whether the link or the peer has failed. */
export function eventNameIn(language: Language, what: string): string {
  if (language === 'en') return what === 'cut' ? 'lost contact' : what;
  return Object.hasOwn(eventNamesEs, what) ? eventNamesEs[what as NodeEventName] : what;
}
