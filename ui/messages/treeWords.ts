/** The texts of the stream tree. Pure. */
import { dictionary } from '../words.ts';

export const treeWords = dictionary(
  {
    streams: 'Streams',
    filter: 'Filter by prefix',
    streamCount: (count: string) => `${count} ${count === '1' ? 'stream' : 'streams'}`,
    messageCount: (count: string) => `${count} ${count === '1' ? 'message' : 'messages'}`,
    totals: 'Counts and sizes include trimmed messages.',
    closed: 'closed',
    kept: 'kept',
    more: (shown: string) => `Show more than these ${shown}`,
    allMessages: 'Messages of all these streams',
    none: 'There are no streams yet. To create one, run:',
    noMatch: (prefix: string) => `No stream begins with “${prefix}”.`,
    notReadable: 'Your token may not read streams with this prefix.',
    failed: (why: string) => `Cannot list the streams (${why}). Retrying…`,
    old: 'The node cannot list the streams, so these figures are out of date. Retrying…',
  },
  {
    streams: 'Flujos',
    filter: 'Filtrar por prefijo',
    streamCount: (count: string) => `${count} ${count === '1' ? 'flujo' : 'flujos'}`,
    messageCount: (count: string) => `${count} ${count === '1' ? 'mensaje' : 'mensajes'}`,
    totals: 'Las cifras incluyen los mensajes ya eliminados del registro.',
    closed: 'cerrado',
    kept: 'conservado',
    more: (shown: string) => `Mostrar más de ${shown}`,
    allMessages: 'Mensajes de todos estos flujos',
    none: 'Aún no hay flujos. Para crear uno, ejecuta:',
    noMatch: (prefix: string) => `Ningún flujo empieza por «${prefix}».`,
    notReadable: 'Tu token no permite leer flujos con este prefijo.',
    failed: (why: string) => `No se pueden listar los flujos (${why}). Reintentando…`,
    old: 'El nodo no puede listar los flujos, así que estas cifras están desactualizadas. Reintentando…',
  },
);
