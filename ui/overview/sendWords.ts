/** The texts that only the form for sending has. They load with it, after the first view. Pure. */
import { dictionary } from '../words.ts';

export const sendWords = dictionary(
  {
    sendIt: 'Send',
    signInToWrite: 'This node requires a token for writes.',
    sentAs: (id: string, lamport: string) => `Committed as id ${id}, Lamport ${lamport}`,
    mayNotWrite: (name: string, grant: string) =>
      `The token ${name} lacks the “${grant}” permission, so it cannot write here.`,
    sendFailed: 'Not sent',
    outcomeUnknown: 'It may already be in the log, or may still be committed.',
    notConnected: 'Not connected: sending is disabled until the node is back.',
    copyCurl: 'Copy as curl',
    copyFailed: 'The browser blocked copying. Here is the command:',
    sentBefore: 'Sent from here',
    sendAgain: 'Copy back to the message box',
  },
  {
    sendIt: 'Enviar',
    signInToWrite: 'Este nodo requiere un token para escribir.',
    sentAs: (id: string, lamport: string) => `Confirmado con id ${id}, Lamport ${lamport}`,
    mayNotWrite: (name: string, grant: string) =>
      `El token ${name} no tiene el permiso «${grant}», así que no puede escribir aquí.`,
    sendFailed: 'No enviado',
    outcomeUnknown: 'Puede que ya esté en el registro o que aún se confirme.',
    notConnected: 'Sin conexión: no se puede enviar hasta que vuelva el nodo.',
    copyCurl: 'Copiar como curl',
    copyFailed: 'El navegador no permite copiar. Este es el comando:',
    sentBefore: 'Enviados desde aquí',
    sendAgain: 'Copiar al campo de mensaje',
  },
);
