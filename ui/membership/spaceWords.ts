/** The texts of the advice about disk space. Pure. */
import { sizeOf } from '../../diagnosis/cluster/space/size.ts';
import { english, megabytesOf } from '../../diagnosis/cluster/space/words.ts';
import { dictionary } from '../words.ts';

const size = (bytes: number): string => sizeOf(bytes).replace('.', ',');

export const spaceWords = dictionary(
  {
    title: 'Disk space',
    full: (nodes: string) => `There is no space left on the disk of ${nodes}.`,
    nearlyFull: 'The disk of this node is nearly full.',
    ...english,
  },
  {
    title: 'Espacio en disco',
    full: (nodes) => `No queda espacio en el disco de ${nodes}.`,
    nearlyFull: 'El disco de este nodo está casi lleno.',
    upgrade: 'Este formato de registro no permite eliminar nada, así que ejecuta primero',
    limit: (bytes) => `Para limitar el registro a ${size(bytes)}`,
    alsoRemoves: (plainMessages, hasUnkept) => {
      const others = [
        plainMessages > 0 && `los mensajes simples más antiguos (el registro tiene ${plainMessages})`,
        hasUnkept && 'los mensajes más antiguos de los flujos no conservados',
      ].filter(Boolean);
      return others.length === 0
        ? 'Por ahora eso solo elimina datos borrados, porque no hay mensajes simples y todos los flujos se conservan.'
        : `Además de los datos borrados, eso elimina ${others.join(' y ')}. Los trabajos y los demás flujos conservados permanecen.`;
    },
    limitFits: 'El límite de tamaño cabe en los discos, así que la retención libera espacio por sí sola.',
    trim: 'Para eliminar una sola vez la mitad más antigua de los mensajes simples',
    addSpace: (bytes) =>
      `Para hacer sitio sin eliminar nada del registro, libera ${bytes > 0 ? `${megabytesOf(bytes)} en cada disco lleno` : 'otro espacio'} o mueve la carpeta de datos a un disco mayor.`,
    noRoom: (bytes) =>
      `El recorte está bloqueado, porque no hay espacio para copiar los flujos conservados. Añade ${bytes > 0 ? `${megabytesOf(bytes)} de ` : ''}espacio libre en cada disco lleno. La retención continuará sola, pero un trim rechazado debe repetirse.`,
    keptFillsDisks: (bytes) =>
      `Los datos conservados ocupan ${size(bytes)}, demasiado para estos discos, y la retención nunca los elimina.`,
    keptOverLimit: (bytes, logBytes) =>
      `Los datos conservados ocupan ${size(bytes)}, más de la mitad del límite de tamaño, así que el registro puede crecer hasta unos ${size(logBytes)}.`,
    raise: 'Para fijar un límite que la retención pueda cumplir',
    hidden: 'Para ver dónde están, ejecuta esto con un token que pueda leer todos los flujos',
    prefix: (prefix, bytes, queue) =>
      `${prefix} ocupa unos ${size(bytes)}${queue ? ` con trabajos de la cola ${queue}` : ''}.`,
    removals: {
      see: 'Para verlo',
      cancel: 'Para cancelar trabajos que no hace falta ejecutar',
      clean: 'Para borrar ya los trabajos terminados y cancelados',
      discard: 'Para descartar lo que ha fallado definitivamente',
      truncate: 'Para borrar sus mensajes',
      delete: 'Para borrarlo todo',
    },
    deleted: (bytes, logBytes) =>
      `Cerca del ${Math.floor((100 * bytes) / logBytes)} % de los ${size(logBytes)} del registro son datos borrados, que siguen en los discos hasta que fijes un límite de retención.`,
  },
);
