/** The page that a person gets instead of JSON when a URL needs a token. It links to the dashboard's sign-in, which leads back. */
import type { IncomingMessage } from 'node:http';
import type { HttpError } from '../../api/errors.ts';
import { negotiate } from '../request/accept.ts';
import { languageOf } from '../request/language.ts';
import { policyForStyle } from './fixedAnswer.ts';
import { html, Markup } from './markup.ts';

const words = {
  en: { 401: 'This page requires a token.', 403: 'Your token may not open this page.', signIn: 'Sign in' },
  es: {
    401: 'Esta página requiere un token.',
    403: 'Tu token no permite abrir esta página.',
    signIn: 'Iniciar sesión',
  },
};
const style =
  ':root { color-scheme: light dark; background: Canvas; font: 1.1rem system-ui; margin: 20vh 1rem; text-align: center }';
export const signInPolicy = policyForStyle(style);

/** Returns undefined if the refusal is not about the token, or the caller is a program. */
export function signInPageFor({ method, url = '', headers }: IncomingMessage, { code }: HttpError): string | undefined {
  if ((code !== 'TOKEN_REQUIRED' && code !== 'RIGHT_MISSING') || method !== 'GET' || !url.startsWith('/')) return;
  const [path = '', query] = url.split('?', 2);
  // Java's HTTP client prefers HTML too, so API routes also require a header that browsers send when they navigate.
  if (path !== '/docs' && headers['upgrade-insecure-requests'] === undefined) return;
  if (negotiate(headers.accept, ['application/json', 'text/html']) !== 'text/html') return;
  const lang = languageOf(new URLSearchParams(query).get('lang') ?? headers['accept-language'], ['en', 'es']);
  // The link is relative, because a proxy may serve the node under a path prefix.
  const link = `./${'../'.repeat(path.split('/').length - 2)}dashboard?${new URLSearchParams({ lang, next: url.slice(1) })}`;
  return html`<!doctype html>
<html lang="${lang}">
<head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>distributed-log</title><link rel="icon" href="data:,"><style>${new Markup(style)}</style></head>
<body><main><h1>distributed-log</h1><p>${words[lang][code === 'TOKEN_REQUIRED' ? 401 : 403]}</p>
<p><a href="${link}">${words[lang].signIn}</a></p></main></body>
</html>
`.text;
}
