/** The texts of the incidents page. The English sentences about incidents come from diagnosis/incidents/words.ts. Pure. */

import type { Cause, Incident, OfKind } from '../../api/incidentKinds.ts';
import {
  duration,
  english,
  limitsOf,
  listOf,
  offsetOf,
  partsOf,
  period,
  type Words,
} from '../../diagnosis/incidents/words.ts';
import { formats } from '../format.ts';
import { dictionary } from '../words.ts';

const list = (all: readonly number[]): string => listOf(all, 'y');
const time = (ms: number): string => duration(ms, ',');
const lasted = ({ from, to, goes_on }: Incident): string => `${time(to - from)}${goes_on ? ' hasta ahora' : ''}`;
const waited = ({ max_ms, failed, goes_on }: Extract<Incident, { failed: number }>): string =>
  `tardaron hasta ${time(max_ms)}${goes_on ? ' por ahora' : ''}${failed > 0 ? `, y ${failed} fallaron` : ''}`;

const states = { paused: 'un bloqueo', died: 'una caída', stopped: 'una parada ordenada' } as const;
const allStates = { paused: 'se bloquearon', died: 'se cayeron', stopped: 'se detuvieron de forma ordenada' } as const;

function sickWords({
  node,
  nodes = [node],
  sickness,
  ahead_ms = 0,
  ms = 0,
  others_ms = 0,
  failures,
}: OfKind<Cause, 'sick'>): string {
  const areSeveral = nodes.length > 1;
  const disks = `${areSeveral ? 'los discos' : 'el disco'} de ${list(nodes)}`;
  return {
    clock: `el reloj de ${node} iba ${offsetOf(ahead_ms, ',')} ${ahead_ms > 0 ? 'adelantado' : 'atrasado'}`,
    slow_disk: `${disks} ${areSeveral ? 'tardaban' : 'tardaba'} ${time(ms)} por escritura, frente a ${time(Math.max(1, others_ms))} en los demás nodos`,
    hung_disk: `${disks} ${areSeveral ? 'dejaron' : 'dejó'} de responder`,
    unsteady: `el nodo ${node} había fallado ${failures} veces`,
  }[sickness];
}

const spanish: Words = {
  what: {
    no_leader: (one) =>
      `no hubo líder durante ${lasted(one)}${partsOf(one, ['de detección', 'sin mayoría', 'de elección'], 'casi todo', ',')}`,
    writes: (one) => `las escrituras en ${one.node} ${waited(one)}`,
    reads: (one) => `las lecturas linealizables en ${one.node} ${waited(one)}`,
    node_away: (one) =>
      `el nodo ${one.node} ${one.cause.kind === 'not_heard' ? 'no respondió' : 'no estuvo disponible'} durante ${lasted(one)}`,
    node_paused: (one) => `el nodo ${one.node} se quedó bloqueado durante ${lasted(one)}`,
    node_sick: (one) => `el nodo ${one.node} no fue apto para liderar durante ${lasted(one)}`,
    clocks_apart: (one) => `los nodos no tuvieron una hora común durante ${lasted(one)}`,
    disk_full: (one) => `el disco de ${one.node} estuvo lleno durante ${lasted(one)}`,
    disk_slow: (one) => `el disco de ${one.node} tardó hasta ${time(one.max_ms)} en una escritura`,
    link_slow: (one) => `las respuestas entre ${one.node} y ${one.peer} tardaron hasta ${time(one.max_ms)}`,
    link_lost: (one) => `los nodos ${one.node} y ${one.peer} no tuvieron conexión durante ${lasted(one)}`,
    voters_changed: ({ voters }) => `los votantes son ahora ${list(voters)}`,
    upgraded: ({ node, release }) => `el nodo ${node} pasó a la versión ${release}`,
    format_agreed: ({ format, automatic }) =>
      `${automatic ? 'el clúster nuevo eligió el' : 'el registro pasó al'} formato ${format}`,
    trimmed: ({ first_id, automatic }) =>
      `${automatic ? 'la retención eliminó' : 'se eliminaron'} de los discos los mensajes anteriores al ${first_id}`,
    retention_set: (one) =>
      `la retención ${one.bytes + one.seconds > 0 ? `se fijó en ${limitsOf(one, ',').join(' o ')}` : 'se desactivó'}`,
    admin_call: ({ node, call, is_certain }) =>
      is_certain ? `el nodo ${node} ejecutó ${call}` : `puede que el nodo ${node} haya ejecutado ${call}`,
    archive_on: () => 'se activó el archivo',
    archive_off: () => 'se desactivó el archivo',
    archive_limited: ({ seconds }) => `el archivo conserva ahora ${seconds > 0 ? period(seconds, ',') : 'todo'}`,
  },
  why: {
    unknown: () => 'se desconoce la causa',
    died: ({ node }) => `el nodo ${node} se cayó o se forzó su cierre`,
    stopped: ({ node }) => `el nodo ${node} se detuvo de forma ordenada`,
    paused: ({ node, ms }) => `el nodo ${node} se quedó bloqueado durante ${time(ms)}`,
    cut_off: ({ node, peers }) => `el nodo ${node} perdió la conexión con ${list(peers)}`,
    not_heard: ({ node, nodes = [node], by }) =>
      `no se pudo contactar con ${list(nodes)} desde ${list(by)}; sin su historial no se sabe por qué`,
    link_slow: ({ node, peer, ms }) => `las respuestas entre ${node} y ${peer} tardaron hasta ${time(ms)}`,
    disk_slow: ({ node, ms }) => `el disco de ${node} tardó hasta ${time(ms)} en una escritura`,
    disk_full: ({ nodes }) => `el disco de ${list(nodes)} estaba lleno`,
    no_majority: ({ away, state, all }) =>
      all
        ? `todos los nodos ${state ? allStates[state] : 'quedaron fuera de servicio'}`
        : `no había mayoría sin ${list(away)}${state ? `, debido a ${states[state]}` : ''}`,
    sick: (one) =>
      `${sickWords(one)}${one.to ? `, así que el nodo ${one.node} transfirió el liderazgo a ${one.to}` : ''}`,
    clocks_apart: ({ apart_ms }) =>
      `los relojes diferían en ${offsetOf(apart_ms, ',')}, así que los plazos fijados entretanto pueden vencer con ese retraso`,
    handed_over: ({ node, to }) => `el nodo ${node} transfirió el liderazgo a ${to}, el líder preferido`,
    renewed: ({ node }) => `el nodo ${node} renovó su liderazgo en una época posterior`,
    voters_changed: ({ voters }) => `los votantes pasaron a ser ${list(voters)}`,
    started: ({ node }) => `el nodo ${node} acababa de arrancar`,
    no_leader: ({ ms, because }, say) => `no hubo líder durante ${time(ms)} porque ${say(because)}`,
  },
  phrases: {
    lasted: 'duró',
    unended: 'duró al menos',
    ongoing: 'en curso desde hace',
    leaderless: 'sin líder durante',
    upTo: 'los clientes esperaron como máximo',
    atLeast: 'algunos clientes esperaron al menos',
  },
  unwritable: 'así que nadie pudo escribir',
  harmless: 'no constan llamadas lentas ni fallidas',
  overlapping: (wait) => `los clientes esperaron como máximo ${wait} en un incidente simultáneo`,
  failed: (calls) => (calls === 1 ? 'falló 1 llamada' : `fallaron ${formats('es').count(calls)} llamadas`),
  duration: time,
  thatLong: 'ese mismo tiempo',
};

export const incidentWords = dictionary(
  {
    sentences: english,
    intro: 'Why was the cluster slow or without a leader? Select a card, a peak or a marker.',
    from: 'From',
    length: 'Duration',
    earlier: 'Earlier',
    later: 'Later',
    now: 'Now',
    copyLink: 'Copy link',
    save: 'Save as a file',
    open: 'Open a file',
    dropHere: 'or drop one here',
    ofFile: (name: string, node: number) =>
      `Showing the file ${name}, saved from node ${node}. This is not live data from this cluster.`,
    closeFile: 'Back to this cluster',
    writesAt: (node: number) => `Writes at ${node}`,
    readsAt: (node: number) => `Reads at ${node}`,
    chart: (what: string) => `${what}, as seen by its clients: use the arrow keys to select a moment`,
    noRequests: 'no requests',
    latencyAxis: 'Latency (log scale)',
    timeAxis: (zone: string) => `Time (${zone})`,
    p50: 'median (p50)',
    p99: '99th percentile (p99)',
    failed: 'some failed',
    untold: 'no data',
    nobody: 'no leader',
    down: 'down, or major outage',
    slow: 'slow, or minor outage',
    leads: 'leader',
    changes: 'Changes',
    line: 'Timeline of cluster events',
    moment: (p50: string, p99: string, most: string) => `p50 ${p50}, p99 ${p99}, max ${most}`,
    counts: (done: string, failed: string, waiting: string) =>
      `${done} done, ${failed} failed, ${waiting} still waiting`,
    seenBy: (nodes: string) => `As seen by ${nodes}.`,
    byClients: (node: number) => `As seen by clients of ${node}.`,
    noLonger: 'The nodes no longer have a record of what this link points to.',
    outages: 'Outages',
    worstFirst: 'Outages, worst first',
    adminChanges: 'Administrative changes',
    major: 'Major',
    unexplained: 'A disruption with an unknown cause',
    slowCalls: (calls: number) => `Calls that took more than 100 ms: ${formats('en').count(calls)}.`,
    uncounted: 'Calls that were sent to a node while it was down cannot be counted.',
    provisional: (nodes: string) =>
      `There is no data from ${nodes}, so the cause is provisional and the harm may be greater.`,
    lastIncident: 'Last incident',
    lastMajor: 'Last major outage',
    lastLoss: 'Last loss of a node',
    noneSince: (at: string) => `No incidents since ${at}`,
    upTo: (at: string) => `old data, up to ${at}`,
    nothing: 'The nodes recorded no outage in this period.',
    andMore: (shown: string, all: string) => `Show more (${shown} of ${all} shown)`,
    asked: (node: number, at: string) => `Data from node ${node} and the nodes it could reach, up to ${at}.`,
    unreachable: (nodes: string) => `No answer from ${nodes}: events recorded only there are missing for now.`,
    sinceOnly: (node: number, when: string) => `The history of ${node} only goes back to ${when}.`,
    failure: 'Could not load incidents',
    outdated: (at: string) => `This is old data, up to ${at}. It could not be refreshed`,
    retrying: 'The page keeps trying.',
    unreadable: {
      tooLong: (name: string, detail: string) => `${name} is ${detail}; a saved file is never larger than 100 MB.`,
      notText: (name: string) => `${name} is not UTF-8 text. Decompress it if it is compressed, or save it as UTF-8.`,
      empty: (name: string) => `${name} is empty.`,
      damaged: (name: string, detail: string) => `${name} is damaged or truncated and is not valid JSON: ${detail}`,
      foreign: (name: string, detail: string) =>
        `${name} was not saved by this page: its JSON has no valid “${detail}”.`,
    },
  },
  {
    sentences: spanish,
    intro: '¿Por qué el clúster fue lento o se quedó sin líder? Selecciona una tarjeta, un pico o una marca.',
    from: 'Desde',
    length: 'Duración',
    earlier: 'Antes',
    later: 'Después',
    now: 'Ahora',
    copyLink: 'Copiar enlace',
    save: 'Guardar como archivo',
    open: 'Abrir un archivo',
    dropHere: 'o suéltalo aquí',
    ofFile: (name: string, node: number) =>
      `Se muestra el archivo ${name}, guardado desde el nodo ${node}. No son datos en vivo de este clúster.`,
    closeFile: 'Volver a este clúster',
    writesAt: (node: number) => `Escrituras en ${node}`,
    readsAt: (node: number) => `Lecturas en ${node}`,
    chart: (what: string) => `${what}, según sus clientes: selecciona un momento con las flechas`,
    noRequests: 'sin peticiones',
    latencyAxis: 'Latencia (escala logarítmica)',
    timeAxis: (zone: string) => `Hora (${zone})`,
    p50: 'mediana (p50)',
    p99: 'percentil 99 (p99)',
    failed: 'algunas fallaron',
    untold: 'sin datos',
    nobody: 'sin líder',
    down: 'caído, o incidente grave',
    slow: 'lento, o incidente leve',
    leads: 'líder',
    changes: 'Cambios',
    line: 'Cronología de los eventos del clúster',
    moment: (p50: string, p99: string, most: string) => `p50 ${p50}, p99 ${p99}, máx. ${most}`,
    counts: (done: string, failed: string, waiting: string) =>
      `${done} completadas, ${failed} fallidas, ${waiting} aún en espera`,
    seenBy: (nodes: string) => `Según ${nodes}.`,
    byClients: (node: number) => `Según los clientes de ${node}.`,
    noLonger: 'Los nodos ya no conservan los datos a los que apunta este enlace.',
    outages: 'Incidentes',
    worstFirst: 'Incidentes, de mayor a menor impacto',
    adminChanges: 'Cambios administrativos',
    major: 'Grave',
    unexplained: 'Un problema de causa desconocida',
    slowCalls: (calls: number) => `Llamadas que tardaron más de 100 ms: ${formats('es').count(calls)}.`,
    uncounted: 'No se pueden contar las llamadas enviadas a un nodo mientras estaba caído.',
    provisional: (nodes: string) =>
      `No hay datos de ${nodes}, así que la causa es provisional y el impacto puede ser mayor.`,
    lastIncident: 'Último incidente',
    lastMajor: 'Último incidente grave',
    lastLoss: 'Última pérdida de un nodo',
    noneSince: (at: string) => `Sin incidentes desde las ${at}`,
    upTo: (at: string) => `datos antiguos, hasta las ${at}`,
    nothing: 'Los nodos no registraron ningún incidente en este intervalo.',
    andMore: (shown: string, all: string) => `Mostrar más (se muestran ${shown} de ${all})`,
    asked: (node: number, at: string) => `Datos del nodo ${node} y de los nodos que pudo consultar, hasta las ${at}.`,
    unreachable: (nodes: string) =>
      `Sin respuesta de ${nodes}: por ahora faltan los eventos que solo se registraron allí.`,
    sinceOnly: (node: number, when: string) => `El historial de ${node} solo llega hasta ${when}.`,
    failure: 'No se pudieron cargar los incidentes',
    outdated: (at: string) => `Estos datos son antiguos y llegan hasta las ${at}. No se pudieron actualizar`,
    retrying: 'La página lo sigue intentando.',
    unreadable: {
      tooLong: (name: string, detail: string) =>
        `${name} ocupa ${detail}; un archivo guardado nunca supera los 100 MB.`,
      notText: (name: string) => `${name} no es texto UTF-8. Descomprímelo si está comprimido, o guárdalo como UTF-8.`,
      empty: (name: string) => `${name} está vacío.`,
      damaged: (name: string, detail: string) => `${name} está dañado o truncado y no es JSON válido: ${detail}`,
      foreign: (name: string, detail: string) =>
        `${name} no se guardó desde esta página: su JSON no tiene un «${detail}» válido.`,
    },
  },
);
