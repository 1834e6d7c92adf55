/** The texts of the message dialog. Pure. */
import { dictionary } from '../words.ts';

export const messageWords = dictionary(
  {
    messageOf: (id: string) => `Message ${id}`,
    close: 'Close',
    text: 'Text',
    takenBy: 'Accepted by node',
    written: 'Written',
    seen: 'That node had seen',
    seenUpTo: (id: string) => `up to message ${id}`,
    seenNone: 'no messages',
    size: 'Size',
    bytes: (count: string) => `${count} bytes`,
    reading: 'Loading the rest…',
    unread: 'Could not load the rest from the node.',
    isEmpty: 'The message is empty.',
    cut: (shown: string) => `Showing the first ${shown} characters; “Copy text” copies everything.`,
    copy: 'Copy text',
    copyRefused: 'The browser blocked copying, so the text is selected instead.',
    toTrace: 'Show in space-time',
    broken: (own: string, before: string, id: string) =>
      `Its Lamport time ${own} is not greater than ${before}, the time of the earlier message ${id}.`,
    backTo: (id: string) => `Back to message ${id}`,
  },
  {
    messageOf: (id: string) => `Mensaje ${id}`,
    close: 'Cerrar',
    text: 'Texto',
    takenBy: 'Aceptado por el nodo',
    written: 'Escrito',
    seen: 'Ese nodo había visto',
    seenUpTo: (id: string) => `hasta el ${id}`,
    seenNone: 'ningún mensaje',
    size: 'Tamaño',
    bytes: (count: string) => `${count} bytes`,
    reading: 'Cargando el resto…',
    unread: 'No se pudo cargar el resto desde el nodo.',
    isEmpty: 'El mensaje está vacío.',
    cut: (shown: string) => `Se muestran los primeros ${shown} caracteres; «Copiar texto» lo copia todo.`,
    copy: 'Copiar texto',
    copyRefused: 'El navegador no permite copiar; el texto está seleccionado.',
    toTrace: 'Ver en espacio-tiempo',
    broken: (own: string, before: string, id: string) =>
      `Su tiempo de Lamport ${own} no es mayor que ${before}, el del mensaje ${id}, que lo precede.`,
    backTo: (id: string) => `Volver al mensaje ${id}`,
  },
);
