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
    holding: (sizes: string) => `The log of this node: ${sizes}.`,
    compacts: 'Compaction frees the space of deleted data by itself.',
    ...english,
  },
  {
    title: 'Espacio en disco',
    full: (nodes) => `No queda espacio en el disco de ${nodes}.`,
    nearlyFull: 'El disco de este nodo está casi lleno.',
    holding: (sizes) => `El registro de este nodo: ${sizes}.`,
    compacts: 'La compactación libera por sí sola el espacio de los datos borrados.',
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
    sizes: (live, reclaimable) => `unos ${size(live)} en uso, ${size(reclaimable)} recuperables`,
    heldBack: 'La compactación está detenida',
    holds: {
      setting: (node) =>
        `La compactación está desactivada en el nodo ${node}, así que los datos borrados siguen en el disco. Para liberarlos, reinicia ese nodo sin COMPACTION=0, --no-compaction ni compaction: false.`,
      failure: () =>
        'La compactación no pudo reescribir un archivo y volverá a intentarlo. No se ha perdido nada, y /health indica el motivo.',
      damage: () => 'La compactación espera a que se repare el registro dañado, como describe /health.',
      space: () => 'La compactación no tiene sitio para lo que debe escribir primero. Libera otro espacio en el disco.',
      catching_up: () => 'La compactación espera a que el nodo se ponga al día.',
      snapshot: () => 'La compactación espera a una copia de seguridad o a un listado de flujos que sigue en curso.',
      follower: (node) =>
        `La compactación espera a que el nodo ${node} se ponga al día, salvo que falte diez minutos o escasee el espacio.`,
      archive: () => 'La compactación espera al siguiente bloque del archivo. Es normal, salvo que sus subidas fallen.',
      trim: () => 'La compactación espera a que un recorte haya copiado los flujos conservados.',
    },
    waiting: {
      enough: 'La compactación libera por sí sola suficientes datos borrados, así que no hace falta eliminar nada.',
      partly: 'La compactación libera por sí sola algunos datos borrados, pero probablemente no los suficientes.',
    },
    stalled: (nodes) =>
      `La compactación no puede liberar el disco de ${nodes.join(', ')}, donde no caben ni las entradas que indican qué se ha borrado. Con sitio para todo lo que le falta, un nodo se pone al día y se compacta por sí solo.`,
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
    finishedLetters: (stream, bytes) =>
      `${stream} ocupa unos ${size(bytes)} con mensajes ya descartados o reenviados. Para liberar ese espacio`,
    deleted: (bytes, logBytes) =>
      `Cerca del ${Math.floor((100 * bytes) / logBytes)} % de los ${size(logBytes)} del registro son datos borrados, que siguen en los discos sin compactación ni límite de retención.`,
  },
);
