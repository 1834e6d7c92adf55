/** The calls that serve the API reference. */

import { type Call, call, languages } from './call.ts';
import { jsonContents, otherAnswer } from './content.ts';
import { refused } from './examples.ts';
import { ifNoneMatch } from './headers.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';

const describing = {
  method: 'GET',
  topic: 'description',
  effect: 'read',
  headers: [ifNoneMatch],
  rights: ['read', 'admin'],
  errors: [],
} as const;
const notModified = otherAnswer(304, "The client's cached copy is still current.", undefined, 'ETag');

const document = shape.object('', {
  openapi: { schema: { type: 'string', pattern: '^3\\.1\\.\\d+$' } },
  info: { schema: { type: 'object' } },
  paths: { schema: { type: 'object' } },
});

export const getDescription = call({
  ...describing,
  id: 'getDescription',
  path: '/openapi.json',
  summary: { en: 'Get the OpenAPI document', es: 'Obtener el documento OpenAPI' },
  description: 'An OpenAPI 3.1 document with the endpoints that this node serves.',
  answers: [otherAnswer(200, 'The document.', jsonContents(document), 'ETag'), notModified],
  examples: [{ path: '/openapi.json', status: 200, answer: { openapi: '3.1.1', info: {}, paths: {} } }],
});

const html = 'text/html';
const page = { [html]: { schema: { type: 'string', pattern: '^<!doctype html>' } } } as const;

export const getDocs = call({
  ...describing,
  id: 'getDocs',
  path: '/docs',
  summary: { en: 'This page', es: 'Esta página' },
  description: 'The API reference as a self-contained HTML page. It needs no scripts, other files or other hosts.',
  query: {
    lang: field.optional(
      field.oneOf('The language of the headings. The default comes from `Accept-Language`.', languages),
    ),
  },
  answers: [otherAnswer(200, 'The page.', page, 'ETag', 'Content-Language'), notModified],
  examples: [
    { path: '/docs?lang=es', status: 200, type: html, answer: '<!doctype html>\n<html lang="es">\n…\n' },
    refused('/docs?lang=tlh', 'PARAMETER_INVALID', 'lang must be one of en, es, not "tlh"'),
  ],
});

export const descriptionCalls: readonly Call[] = [getDescription, getDocs];
