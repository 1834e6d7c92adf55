/** What the page of the cluster says beside the words of all pages. Pure. */
import { english } from '../../http/figures/clusterSteps.ts';
import { dictionary } from '../words.ts';

export const clusterWords = dictionary(
  {
    asSeenBy: (self: number) => `as node ${self} sees it`,
    release: 'Release',
    heard: 'Heard',
    behind: 'Behind',
    space: 'Log and free space',
    logAndFree: (log: string, free: string) => `${log}, ${free} free`,
    address: 'Address',
    unknown: 'unknown',
    disk: (disk: string) => `disk ${disk}`,
    roles: { votes: 'votes', joins: 'joins', leaves: 'leaves', copies: 'copies' },
    leads: 'leads',
    self: 'itself',
    up: 'yes',
    notHeard: (self: number) => `not by ${self}`,
    copied: (node: number) => `What ${node} has copied`,
    nobodyVotes: (self: number) => `Node ${self} does not know yet who votes.`,
    format: (agreed: number, self: number, known: number) =>
      `Format ${agreed} is agreed on; node ${self} knows formats up to ${known}.`,
    rescued: (when: string, from: string) =>
      `This log was rescued without a majority of its nodes on ${when}: acknowledged messages from ${from} on may be lost.`,
    begins: (firstId: string) => `The log begins with message ${firstId}.`,
    kept: (days: string, gb: string) =>
      `Messages go once they ${[days && `are older than ${days} days`, gb && `have ${gb} GB of the log behind them`].filter(Boolean).join(' or ')}.`,
    changing: (who: string) => `A change of the cluster is under way${who === '' ? '' : `: ${who}`}.`,
    steps: english,
    cutOff: (node: number, self: number, others: string) =>
      `${self} does not hear ${node}, but ${others} does: it runs. Look after the link between ${self} and ${node}.`,
    lost: (nodes: string, self: number) =>
      `${self} does not hear ${nodes}, which votes. Start it with its own data folder. If that is gone for good, start it with an empty one: it copies the log and can vote again.`,
    noMajority: (nodes: string, self: number) =>
      `${self} cannot reach a majority of the voters. Start ${nodes} with the original data folders, or repair the network. If those folders are gone for good, stop a node that still has its own, and run on its machine`,
  },
  {
    asSeenBy: (self: number) => `como lo ve el nodo ${self}`,
    release: 'Versión',
    heard: 'Se oye',
    behind: 'Retraso',
    space: 'Registro y espacio libre',
    logAndFree: (log: string, free: string) => `${log}, ${free} libres`,
    address: 'Dirección',
    unknown: 'no se sabe',
    disk: (disk: string) => `disco ${disk}`,
    roles: { votes: 'vota', joins: 'entra', leaves: 'sale', copies: 'copia' },
    leads: 'lidera',
    self: 'él mismo',
    up: 'sí',
    notHeard: (self: number) => `${self} no lo oye`,
    copied: (node: number) => `Lo que ha copiado ${node}`,
    nobodyVotes: (self: number) => `El nodo ${self} aún no sabe quién vota.`,
    format: (agreed: number, self: number, known: number) =>
      `Se ha acordado el formato ${agreed}; el nodo ${self} conoce hasta el ${known}.`,
    rescued: (when: string, from: string) =>
      `Este registro se rescató sin la mayoría de sus nodos el ${when}: pueden faltar mensajes confirmados desde el ${from}.`,
    begins: (firstId: string) => `El registro empieza con el mensaje ${firstId}.`,
    kept: (days: string, gb: string) =>
      `Los mensajes se borran cuando ${[days && `tienen más de ${days} días`, gb && `el registro tiene ${gb} GB detrás de ellos`].filter(Boolean).join(' o ')}.`,
    changing: (who: string) => `Hay un cambio del clúster en curso${who === '' ? '' : `: ${who}`}.`,
    steps: {
      upgrade: (format: number) =>
        `Todos los votantes conocen el formato ${format} del registro. Si no ha de volver ninguna versión anterior`,
      upgradeFirst: () => 'Se puede cambiar quién vota cuando se actualice el formato del registro',
      replace: (lost: string) => `Si la carpeta de datos de ${lost} se ha perdido para siempre`,
      keepLess: (nodes: string, days: number, gb: number) =>
        `El registro llenará el disco de ${nodes} antes de que se borren mensajes. Para guardar como máximo ${gb} GB, ${days > 0 ? `durante un máximo de ${days} días` : 'sin límite de antigüedad'}`,
    },
    cutOff: (node: number, self: number, others: string) =>
      `${self} no oye a ${node}, pero ${others} sí: funciona. Revisa el enlace entre ${self} y ${node}.`,
    lost: (nodes: string, self: number) =>
      `${self} no oye a ${nodes}, que vota. Arráncalo con su propia carpeta de datos. Si se ha perdido para siempre, arráncalo con una vacía: copia el registro y puede volver a votar.`,
    noMajority: (nodes: string, self: number) =>
      `${self} no llega a una mayoría de los votantes. Arranca ${nodes} con las carpetas de datos originales, o repara la red. Si esas carpetas se han perdido para siempre, detén un nodo que aún tenga la suya y ejecuta en su máquina`,
  },
);
