/** The operations that let a browser exchange an API token for a session cookie. */
import { rights } from '../../auth/rights.ts';
import { fields, type Schema } from './legacySchema.ts';
import { jsonAnswer, type Operation } from './vocabulary.ts';

const signedIn: Schema = { type: 'boolean', description: 'Whether this client is authenticated.' };

const answer = jsonAnswer(200, 'Done.', fields({ signed_in: signedIn }));

const look: Operation = {
  id: 'getSession',
  method: 'GET',
  path: '/session',
  group: 'node',
  summary: { en: 'Get the authentication status', es: 'Consultar el estado de autenticación' },
  description:
    'Reports whether a token is required and whether this client has a valid one. The dashboard requests this first.',
  answers: [
    jsonAnswer(
      200,
      'The authentication status.',
      fields(
        { token_for: { type: 'string', enum: ['nothing', 'writes', 'all'] }, signed_in: signedIn },
        {
          name: { type: 'string', description: "The token's name." },
          may: {
            type: 'array',
            items: { type: 'string', pattern: `^(${rights.join('|')}|(read|write)[:=].+|key:.+|no-fork)$` },
            description: "The token's rights.",
          },
        },
      ),
    ),
  ],
  errors: [],
  examples: [{ path: '/session', status: 200, answer: { token_for: 'all', signed_in: false } }],
};

const begin: Operation = {
  id: 'postSession',
  method: 'POST',
  path: '/session',
  group: 'node',
  summary: { en: 'Sign in from a browser', es: 'Iniciar sesión en un navegador' },
  description:
    'Send the token as a bearer token. The response sets a cookie that replaces it for a week. Scripts cannot read the cookie, ' +
    'and other sites cannot send it. Programs should send the token with every request instead.',
  writes: true,
  answers: [answer],
  errors: [],
  examples: [{ path: '/session', status: 200, answer: { signed_in: true } }],
};

const end: Operation = {
  id: 'endSession',
  method: 'POST',
  path: '/session/end',
  group: 'node',
  summary: { en: 'Sign out from a browser', es: 'Cerrar sesión en un navegador' },
  description: 'Clears the session cookie.',
  writes: true,
  answers: [answer],
  errors: [],
  examples: [{ path: '/session/end', status: 200, answer: { signed_in: false } }],
};

export const sessionOperations: readonly Operation[] = [look, begin, end];
