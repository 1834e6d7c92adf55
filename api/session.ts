/** The calls that let a browser exchange an API token for a session cookie. */

import { type AnswerOf, type Call, call } from './call.ts';
import { jsonAnswer } from './content.ts';
import { type Grant, rights } from './rights.ts';
import * as shape from './schema/shapes.ts';

const signedIn = shape.flag('Whether this client is authenticated.');
const grant: shape.Shape<Grant> = {
  schema: { type: 'string', pattern: `^(${rights.join('|')}|(read|write)[:=].+|key:.+|no-fork)$` },
};

const status = shape.object('', {
  token_for: shape.oneOf('', ['nothing', 'writes', 'all']),
  signed_in: signedIn,
  name: shape.optional(shape.text("The token's name.")),
  may: shape.optional(shape.list("The token's rights.", grant)),
});

export const getSession = call({
  id: 'getSession',
  method: 'GET',
  path: '/session',
  topic: 'node',
  summary: { en: 'Get the authentication status', es: 'Consultar el estado de autenticación' },
  description:
    'Reports whether a token is required and whether this client has a valid one. The dashboard requests this first.',
  effect: 'read',
  rights: 'none',
  answers: [jsonAnswer(200, 'The authentication status.', status)],
  errors: [],
  examples: [{ path: '/session', status: 200, answer: { token_for: 'all', signed_in: false } }],
});

/** A dashboard that is mounted in an application answers `GET /session` itself (server/dashboard/). */
export type MountedSession = AnswerOf<typeof getSession> & {
  /** The ticket opens `/live`, and keeps it open. `urls` are the client's, and null for a log of `openLog`. */
  readonly mount?: { readonly ticket: string; readonly read_only: boolean; readonly urls: readonly string[] | null };
};

const signing = {
  method: 'POST',
  topic: 'node',
  effect: 'control',
  rights: [],
  answers: [jsonAnswer(200, 'Done.', shape.object('', { signed_in: signedIn }))],
  errors: [],
} as const;

export const postSession = call({
  ...signing,
  id: 'postSession',
  path: '/session',
  summary: { en: 'Sign in from a browser', es: 'Iniciar sesión en un navegador' },
  description:
    'Send the token as a bearer token. The response sets a cookie that replaces it for a week. Scripts cannot read the cookie, ' +
    'and other sites cannot send it. Programs should send the token with every request instead.',
  examples: [{ path: '/session', status: 200, answer: { signed_in: true } }],
});

export const endSession = call({
  ...signing,
  id: 'endSession',
  path: '/session/end',
  summary: { en: 'Sign out from a browser', es: 'Cerrar sesión en un navegador' },
  description:
    'Ends the session at all nodes, and clears its cookie. That is a write to the log, so it needs a majority of the nodes.',
  examples: [{ path: '/session/end', status: 200, answer: { signed_in: false } }],
});

export const sessionCalls: readonly Call[] = [getSession, postSession, endSession];
