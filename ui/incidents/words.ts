/** The texts of the incidents page. The English sentences about incidents come from http/incidents/words.ts. Pure. */

import type { Incident } from '../../http/incidents/view.ts';
import { duration, english, type Words } from '../../http/incidents/words.ts';
import { dictionary } from '../words.ts';

const list = (all: readonly number[]): string =>
  all.length < 2 ? `${all[0] ?? ''}` : `${all.slice(0, -1).join(', ')} y ${all.at(-1)}`;
const time = (ms: number): string => duration(ms, ',');
const lasted = ({ from, to, goes_on }: Incident): string => `${time(to - from)}${goes_on ? ' hasta ahora' : ''}`;
const waited = ({ max_ms, failed, goes_on }: Extract<Incident, { failed: number }>): string =>
  `tardaron hasta ${time(max_ms)}${goes_on ? ' por ahora' : ''}${failed > 0 ? `, y ${failed} fallaron` : ''}`;

const spanish: Words = {
  what: {
    no_leader: (one) => {
      const { unnoticed_ms: unnoticed, election_ms: election } = one;
      const parts =
        unnoticed === null || election === null || unnoticed < 1
          ? ''
          : `, ${time(unnoticed)} hasta que alguien lo notó y ${time(election)} de elección`;
      return `nadie lideró durante ${lasted(one)}${parts}`;
    },
    writes: (one) => `las escrituras en ${one.node} ${waited(one)}`,
    reads: (one) => `las lecturas linealizables en ${one.node} ${waited(one)}`,
    node_away: (one) => `${one.node} estuvo ausente ${lasted(one)}`,
    node_paused: (one) => `el proceso de ${one.node} se detuvo durante ${lasted(one)}`,
    disk_full: (one) => `el disco de ${one.node} estuvo lleno ${lasted(one)}`,
    disk_slow: (one) => `el disco de ${one.node} tardó hasta ${time(one.max_ms)} en una escritura`,
    link_slow: (one) => `las respuestas entre ${one.node} y ${one.peer} tardaron hasta ${time(one.max_ms)}`,
    link_lost: (one) => `${one.node} y ${one.peer} no tuvieron conexión durante ${lasted(one)}`,
    voters_changed: ({ voters }) => `ahora votan ${list(voters)}`,
    upgraded: ({ node, release }) => `${node} ejecuta la versión ${release}`,
    format_agreed: ({ format }) => `el registro tiene el formato ${format}`,
    trimmed: ({ first_id }) => `se borraron los mensajes anteriores al ${first_id}`,
  },
  why: {
    unknown: () => 'nada de lo que saben los nodos lo explica',
    died: ({ node }) => `el proceso de ${node} terminó sin que nadie lo pidiera`,
    stopped: ({ node }) => `se pidió a ${node} que parara`,
    paused: ({ node, ms }) => `el proceso de ${node} se detuvo durante ${time(ms)}`,
    cut_off: ({ node, peers }) => `${node} no tuvo conexión con ${list(peers)}`,
    not_heard: ({ node, by }) => `${list(by)} no oyen a ${node}; por qué, solo él puede decirlo`,
    link_slow: ({ node, peer, ms }) => `las respuestas entre ${node} y ${peer} tardaron hasta ${time(ms)}`,
    disk_slow: ({ node, ms }) => `el disco de ${node} tardó hasta ${time(ms)} en una escritura`,
    disk_full: ({ nodes }) => `el disco de ${list(nodes)} estaba lleno`,
    no_majority: ({ away }) => `faltaban ${list(away)}, y sin ellos no hay mayoría`,
    handed_over: ({ node, to }) => `${node} cedió el mando a ${to}, que tiene preferencia`,
    renewed: ({ node }) => `${node} siguió en una época más alta`,
    voters_changed: ({ voters }) => `los votantes pasaron a ser ${list(voters)}`,
    started: ({ node }) => `${node} acababa de arrancar`,
    no_leader: ({ ms, because }, say) => `nadie lideró durante ${time(ms)}, porque ${say(because)}`,
  },
  because: (what, why) => `${what}: ${why}`,
};

export const incidentWords = dictionary(
  {
    sentences: english,
    intro: 'Why was it slow, or without a leader? Choose a peak or a mark.',
    from: 'From',
    length: 'Length',
    earlier: 'Earlier',
    later: 'Later',
    now: 'Now',
    goesOn: 'goes on',
    copyLink: 'Copy link',
    save: 'Save as a file',
    open: 'Open a file',
    dropHere: 'or drop one here',
    ofFile: (name: string, node: number) =>
      `This is the file ${name}, as node ${node} saved it: it says nothing about the cluster of this node.`,
    closeFile: 'Back to this cluster',
    writesAt: (node: number) => `Writes at ${node}`,
    readsAt: (node: number) => `Reads at ${node}`,
    chart: (what: string) => `${what}, as its clients had them: choose a moment with the arrow keys`,
    noRequests: 'no requests',
    scale: (most: string) => `Height: 1 ms to ${most}, each line ten times the one below`,
    p50: 'half of them (p50)',
    p99: '99 of 100 (p99)',
    failed: 'some failed',
    untold: 'nothing is known',
    nobody: 'nobody leads',
    leads: 'leads',
    changes: 'Changes',
    line: 'What happened to the cluster, on one line of time',
    moment: (p50: string, p99: string, most: string) => `p50 ${p50}, p99 ${p99}, longest ${most}`,
    counts: (done: string, failed: string, waiting: string) =>
      `${done} done, ${failed} failed, ${waiting} still waiting`,
    seenBy: (nodes: string) => `As seen by ${nodes}.`,
    byClients: (node: number) => `As clients of ${node} had it.`,
    noLonger: 'The nodes say nothing more of what this link points at.',
    happened: 'What happened',
    brief: (count: string) => `with what was slow for less than a second (${count})`,
    nothing: 'Nothing out of the ordinary, by all that the nodes here know.',
    andMore: (count: string) => `${count} more: choose a shorter time.`,
    asked: (node: number, at: string, zone: string) =>
      `Node ${node} and those that it reached, up to ${at}. Times are yours: ${zone}.`,
    unreachable: (nodes: string) =>
      `${nodes} did not answer: what happened there, and what only it saw, is missing until it is back.`,
    tooOld: (nodes: string) => `${nodes} runs a release that keeps no record.`,
    sinceOnly: (node: number, when: string) => `${node} has kept a record only since ${when}.`,
    failure: 'The node did not say',
    unreadable: {
      tooLong: (name: string, detail: string) => `${name} has ${detail}; a saved time is never longer than 100 MB.`,
      packed: (name: string) => `${name} is compressed. Unpack it first.`,
      notText: (name: string) => `${name} is no text in UTF-8 or UTF-16, so it was not saved here, or is damaged.`,
      empty: (name: string) => `${name} is empty.`,
      damaged: (name: string, detail: string) => `${name} is damaged or cut off, so it is no JSON: ${detail}`,
      foreign: (name: string, detail: string) =>
        `${name} was not saved by this page: its JSON has no valid “${detail}”.`,
    },
  },
  {
    sentences: spanish,
    intro: '¿Por qué fue lento, o estuvo sin líder? Elige un pico o una marca.',
    from: 'Desde',
    length: 'Duración',
    earlier: 'Antes',
    later: 'Después',
    now: 'Ahora',
    goesOn: 'sigue',
    copyLink: 'Copiar enlace',
    save: 'Guardar como archivo',
    open: 'Abrir un archivo',
    dropHere: 'o suéltalo aquí',
    ofFile: (name: string, node: number) =>
      `Este es el archivo ${name}, tal como lo guardó el nodo ${node}: no dice nada del clúster de este nodo.`,
    closeFile: 'Volver a este clúster',
    writesAt: (node: number) => `Escrituras en ${node}`,
    readsAt: (node: number) => `Lecturas en ${node}`,
    chart: (what: string) => `${what}, como las tuvieron sus clientes: elige un momento con las flechas`,
    noRequests: 'sin peticiones',
    scale: (most: string) => `Altura: de 1 ms a ${most}, cada línea diez veces la de abajo`,
    p50: 'la mitad (p50)',
    p99: '99 de 100 (p99)',
    failed: 'algunas fallaron',
    untold: 'no se sabe nada',
    nobody: 'nadie lidera',
    leads: 'lidera',
    changes: 'Cambios',
    line: 'Qué le pasó al clúster, en una sola línea de tiempo',
    moment: (p50: string, p99: string, most: string) => `p50 ${p50}, p99 ${p99}, la más larga ${most}`,
    counts: (done: string, failed: string, waiting: string) =>
      `${done} hechas, ${failed} fallidas, ${waiting} aún en espera`,
    seenBy: (nodes: string) => `Según ${nodes}.`,
    byClients: (node: number) => `Como lo tuvieron los clientes de ${node}.`,
    noLonger: 'Los nodos ya no dicen nada de lo que señala este enlace.',
    happened: 'Qué ha pasado',
    brief: (count: string) => `con lo que fue lento menos de un segundo (${count})`,
    nothing: 'Nada fuera de lo normal, según todo lo que saben aquí los nodos.',
    andMore: (count: string) => `${count} más: elige un tiempo más corto.`,
    asked: (node: number, at: string, zone: string) =>
      `El nodo ${node} y los que alcanzó, hasta las ${at}. Las horas son las tuyas: ${zone}.`,
    unreachable: (nodes: string) =>
      `${nodes} no respondió: falta lo que pasó allí, y lo que solo él vio, hasta que vuelva.`,
    tooOld: (nodes: string) => `${nodes} ejecuta una versión que no guarda nada.`,
    sinceOnly: (node: number, when: string) => `${node} solo guarda lo que pasó desde ${when}.`,
    failure: 'El nodo no lo dijo',
    unreadable: {
      tooLong: (name: string, detail: string) => `${name} tiene ${detail}; un tiempo guardado nunca pasa de 100 MB.`,
      packed: (name: string) => `${name} está comprimido. Descomprímelo primero.`,
      notText: (name: string) => `${name} no es texto en UTF-8 ni UTF-16: no se guardó aquí, o está dañado.`,
      empty: (name: string) => `${name} está vacío.`,
      damaged: (name: string, detail: string) => `${name} está dañado o cortado, así que no es JSON: ${detail}`,
      foreign: (name: string, detail: string) =>
        `${name} no lo guardó esta página: su JSON no tiene un «${detail}» válido.`,
    },
  },
);
