/** The operations that serve the API reference. */
import { ofParameters } from './errorAnswers.ts';
import { fields } from './legacySchema.ts';
import { ifNoneMatch, language } from './parameters.ts';
import { type Answer, jsonAnswer, type Operation, refused } from './vocabulary.ts';

const html = 'text/html';
const notModified: Answer = {
  status: 304,
  description: "The client's cached copy is still current.",
  headers: ['ETag'],
};

const document: Operation = {
  id: 'getDescription',
  method: 'GET',
  path: '/openapi.json',
  group: 'description',
  summary: { en: 'Get the OpenAPI document', es: 'Obtener el documento OpenAPI' },
  description: 'An OpenAPI 3.1 document with the endpoints that this node serves.',
  parameters: [ifNoneMatch],
  answers: [
    jsonAnswer(
      200,
      'The document.',
      fields({
        openapi: { type: 'string', pattern: '^3\\.1\\.\\d+$' },
        info: { type: 'object' },
        paths: { type: 'object' },
      }),
      'ETag',
    ),
    notModified,
  ],
  errors: [],
  examples: [{ path: '/openapi.json', status: 200, answer: { openapi: '3.1.1', info: {}, paths: {} } }],
};

const page: Operation = {
  id: 'getDocs',
  method: 'GET',
  path: '/docs',
  group: 'description',
  summary: { en: 'This page', es: 'Esta página' },
  description: 'The API reference as a self-contained HTML page. It needs no scripts, other files or other hosts.',
  parameters: [language, ifNoneMatch],
  answers: [
    {
      status: 200,
      description: 'The page.',
      headers: ['ETag', 'Content-Language'],
      content: { [html]: { schema: { type: 'string', pattern: '^<!doctype html>' } } },
    },
    notModified,
  ],
  errors: [...ofParameters],
  examples: [
    { path: '/docs?lang=es', status: 200, type: html, answer: '<!doctype html>\n<html lang="es">\n…\n' },
    refused('/docs?lang=tlh', 'PARAMETER_INVALID', 'lang must be en or es'),
  ],
};

export const descriptionOperations: readonly Operation[] = [document, page];
