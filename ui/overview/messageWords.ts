/** The texts of the message dialog. Pure. */
import { dictionary } from '../words.ts';

export const messageWords = dictionary(
  {
    messageOf: (id: string) => `Message ${id}`,
    close: 'Close',
    text: 'Text',
    takenBy: 'Taken by node',
    written: 'Written',
    seen: 'Its node had seen',
    seenUpTo: (id: string) => `up to message ${id}`,
    seenNone: 'no message',
    size: 'Size',
    bytes: (count: string) => `${count} bytes`,
    reading: 'Reading the rest…',
    unread: 'The node does not give the rest now.',
    isEmpty: 'It is empty.',
    cut: (shown: string) => `The first ${shown} characters; “Copy text” takes all.`,
    copy: 'Copy text',
    copyRefused: 'The browser does not allow copying; the text is selected.',
    toTrace: 'Show in space-time',
    broken: (own: string, before: string, id: string) =>
      `Its Lamport time ${own} is not above ${before}, that of message ${id}, which stands before it.`,
    backTo: (id: string) => `Back to message ${id}`,
  },
  {
    messageOf: (id: string) => `Mensaje ${id}`,
    close: 'Cerrar',
    text: 'Texto',
    takenBy: 'Lo tomó el nodo',
    written: 'Escrito',
    seen: 'Su nodo había visto',
    seenUpTo: (id: string) => `hasta el ${id}`,
    seenNone: 'ningún mensaje',
    size: 'Tamaño',
    bytes: (count: string) => `${count} bytes`,
    reading: 'Leyendo el resto…',
    unread: 'El nodo no da el resto ahora.',
    isEmpty: 'Está vacío.',
    cut: (shown: string) => `Los primeros ${shown} caracteres; «Copiar texto» los toma todos.`,
    copy: 'Copiar texto',
    copyRefused: 'El navegador no permite copiar; el texto está seleccionado.',
    toTrace: 'Ver en espacio-tiempo',
    broken: (own: string, before: string, id: string) =>
      `Su tiempo de Lamport ${own} no es mayor que ${before}, el del mensaje ${id}, que está antes.`,
    backTo: (id: string) => `Volver al mensaje ${id}`,
  },
);
