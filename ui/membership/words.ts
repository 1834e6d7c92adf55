/** The texts of the cluster page. Pure. */
import { english } from '../../diagnosis/cluster/clusterSteps.ts';
import { dictionary } from '../words.ts';

export const clusterWords = dictionary(
  {
    asSeenBy: (self: number) => `as seen by node ${self}`,
    release: 'Release',
    heard: 'Reachable',
    behind: 'Lag',
    space: 'Log and free space',
    logAndFree: (log: string, free: string) => `${log}, ${free} free`,
    address: 'Address',
    unknown: 'unknown',
    disk: (disk: string) => `disk ${disk}`,
    roles: { votes: 'voter', joins: 'joining', leaves: 'leaving', copies: 'learner' },
    leads: 'leader',
    self: 'this node',
    up: 'yes',
    notHeard: (self: number) => `not from ${self}`,
    copied: (node: number) => `Catch-up progress of ${node}`,
    nobodyVotes: (self: number) => `Node ${self} does not know the voters yet.`,
    format: (agreed: number, self: number, known: number) =>
      `The cluster uses log format ${agreed}; node ${self} supports formats up to ${known}.`,
    rescued: (when: string, from: string) =>
      `This log was rescued on ${when} without a majority of its nodes: acknowledged messages from id ${from} onward may be lost.`,
    retention: 'Retention',
    kept: (age: string, size: string) =>
      age || size
        ? `Messages leave the disks once they ${[age && `are older than ${age}`, size && `fall outside the newest ${size}`].filter(Boolean).join(' or ')}. Kept streams stay.`
        : 'There is no limit, so messages stay on the disks until you trim them.',
    begins: (firstId: string) => `The log on the disks begins at id ${firstId}.`,
    takes: (size: string) => `It takes up to ${size} on each reachable node.`,
    blocked: {
      smallLog: 'Retention waits until the log is about twice as large as the kept streams, which it must copy.',
      archive: 'Only archived messages can leave the disks, and the leader is not uploading.',
    },
    noLeaderReport: 'Without a report from a leader, it is unknown whether trimming and uploads work.',
    toLimit: 'To set the limits',
    archive: 'Archive',
    noArchive: 'There is no archive. To copy the log to an object store, restart every node with ARCHIVE_URL.',
    notBegun: 'A node has ARCHIVE_URL, but the log has no archive yet. All nodes need that setting.',
    archived: (firstId: string, age: string) =>
      `The archive begins at id ${firstId}, and keeps ${age ? `at least the last ${age}` : 'everything'}.`,
    uploaded: (timeline: string, lag: string) => `Its timeline ${timeline} is ${lag ? `${lag} behind` : 'up to date'}.`,
    uploadFailed: (error: string) => `The leader cannot upload: ${error}`,
    withoutUrl: (nodes: string) => `ARCHIVE_URL is missing on ${nodes}. Set it as on the other nodes, and restart.`,
    changing: (who: string) => `A membership change is in progress${who === '' ? '' : `: ${who}`}.`,
    steps: english,
    cutOff: (node: number, self: number, others: string) =>
      `Node ${self} cannot reach ${node}, but ${others} can, so the node is up. Check the link between ${self} and ${node}.`,
    lost: (nodes: string, self: number) =>
      `Node ${self} cannot reach voter ${nodes}. Start it with its original data folder. If that is permanently lost, start it with an empty one: it will copy the log and can then vote again.`,
    noMajority: (nodes: string, self: number) =>
      `Node ${self} cannot reach a majority of the voters. Start ${nodes} with the original data folders, or repair the network. If those folders are permanently lost, stop a node that still has its data and run this on its machine`,
  },
  {
    asSeenBy: (self: number) => `según el nodo ${self}`,
    release: 'Versión',
    heard: 'Accesible',
    behind: 'Retraso',
    space: 'Registro y espacio libre',
    logAndFree: (log: string, free: string) => `${log}, ${free} libres`,
    address: 'Dirección',
    unknown: 'desconocido',
    disk: (disk: string) => `disco ${disk}`,
    roles: { votes: 'votante', joins: 'entrando', leaves: 'saliendo', copies: 'aprendiz' },
    leads: 'líder',
    self: 'este nodo',
    up: 'sí',
    notHeard: (self: number) => `no desde ${self}`,
    copied: (node: number) => `Progreso de la copia en ${node}`,
    nobodyVotes: (self: number) => `El nodo ${self} aún no conoce a los votantes.`,
    format: (agreed: number, self: number, known: number) =>
      `El clúster usa el formato de registro ${agreed}; el nodo ${self} admite hasta el ${known}.`,
    rescued: (when: string, from: string) =>
      `Este registro se rescató el ${when} sin una mayoría de sus nodos: pueden faltar mensajes confirmados a partir del id ${from}.`,
    retention: 'Retención',
    kept: (age: string, size: string) =>
      age || size
        ? `Los mensajes salen de los discos cuando ${[age && `tienen más de ${age}`, size && `quedan fuera de los ${size} más recientes`].filter(Boolean).join(' o ')}. Los flujos conservados permanecen.`
        : 'No hay límite, así que los mensajes siguen en los discos hasta que los recortes.',
    begins: (firstId: string) => `En los discos, el registro empieza en el id ${firstId}.`,
    takes: (size: string) => `Ocupa hasta ${size} en cada nodo accesible.`,
    blocked: {
      smallLog:
        'La retención espera a que el registro ocupe cerca del doble que los flujos conservados, que debe copiar.',
      archive: 'Solo los mensajes archivados pueden salir de los discos, y el líder no los está subiendo.',
    },
    noLeaderReport: 'Sin noticias de un líder, no se sabe si el recorte y las subidas funcionan.',
    toLimit: 'Para fijar los límites',
    archive: 'Archivo',
    noArchive: 'No hay archivo. Para copiar el registro a un almacén de objetos, reinicia cada nodo con ARCHIVE_URL.',
    notBegun: 'Un nodo tiene ARCHIVE_URL, pero el registro aún no tiene archivo. Todos los nodos necesitan ese ajuste.',
    archived: (firstId: string, age: string) =>
      `El archivo empieza en el id ${firstId} y conserva ${age ? `el historial durante al menos ${age}` : 'todo'}.`,
    uploaded: (timeline: string, lag: string) =>
      `Su línea temporal ${timeline} ${lag ? `lleva ${lag} de retraso` : 'está al día'}.`,
    uploadFailed: (error: string) => `El líder no puede subir datos: ${error}`,
    withoutUrl: (nodes: string) => `Falta ARCHIVE_URL en ${nodes}. Defínela como en los demás nodos y reinicia.`,
    changing: (who: string) => `Hay un cambio de miembros en curso${who === '' ? '' : `: ${who}`}.`,
    steps: {
      upgrade: (format: number) =>
        `Todos los votantes admiten el formato de registro ${format}. Si no vas a volver a una versión anterior`,
      replace: (lost: string) => `Si la carpeta de datos de ${lost} se ha perdido definitivamente`,
      keepLess: (nodes: string, days: number, gb: number) =>
        `El registro llenará el disco de ${nodes} antes de que se eliminen mensajes antiguos. Para conservar como máximo ${gb} GB, ${days > 0 ? `durante un máximo de ${days} ${days === 1 ? 'día' : 'días'}` : 'sin límite de antigüedad'}`,
    },
    cutOff: (node: number, self: number, others: string) =>
      `El nodo ${self} no tiene conexión con ${node}, pero ${others} sí, así que el nodo funciona. Revisa el enlace entre ${self} y ${node}.`,
    lost: (nodes: string, self: number) =>
      `El nodo ${self} no tiene conexión con el votante ${nodes}. Arráncalo con su carpeta de datos original. Si se ha perdido definitivamente, arráncalo con una vacía: copiará el registro y podrá volver a votar.`,
    noMajority: (nodes: string, self: number) =>
      `El nodo ${self} no tiene conexión con una mayoría de los votantes. Arranca ${nodes} con las carpetas de datos originales o repara la red. Si esas carpetas se han perdido definitivamente, detén un nodo que aún conserve sus datos y ejecuta esto en su máquina`,
  },
);
