/** Describes a declared call for /docs and /openapi.json. Pure. */
import type { ErrorCode } from '../../answer/errors.ts';
import { type Call, writesToLog } from '../../api/call.ts';
import { mediaTypes } from '../../api/content.ts';
import type { Fields } from '../../api/fields.ts';
import { keyHeaders, sessionHeaders } from '../../api/headers.ts';
import { type Right, rights } from '../../auth/rights.ts';
import { ofParameters, ofReads, ofWrites } from './errorAnswers.ts';
import type { Operation, Parameter } from './vocabulary.ts';

const hasConsistency = ({ query }: Call): boolean => query?.consistency !== undefined;

const described = (place: Parameter['in'], fields: Fields = {}): readonly Parameter[] =>
  Object.entries(fields).map(([name, { schema, isOptional }]) => {
    const { description = '', ...rest } = schema;
    return { name, in: place, description, schema: rest, ...(!isOptional && { required: true }) };
  });

function parametersOf(call: Call): readonly Parameter[] {
  const headers = [
    ...(writesToLog(call) || hasConsistency(call) ? sessionHeaders : []),
    ...(call.isKeyed ? keyHeaders : []),
    ...(call.headers ?? []),
  ];
  return [
    ...described('path', call.params),
    ...described('query', call.query),
    ...headers.map((header): Parameter => ({ ...header, in: 'header' })),
  ];
}

/** The errors that follow from a call's declaration. */
function impliedErrorsOf(call: Call): readonly ErrorCode[] {
  const isScoped = call.rights === 'scoped';
  const readsJson = call.body?.contents[mediaTypes.json] !== undefined;
  const takesAnyParameter = call.ignoresOtherParameters && !call.refusedParameters;
  return [
    ...(call.params || call.query || call.body || call.refusedParameters ? ofParameters : []),
    ...(hasConsistency(call) || (isScoped && writesToLog(call)) ? ofReads : []),
    ...(writesToLog(call) ? ofWrites : []),
    ...(isScoped ? (['FORMAT_TOO_OLD'] as const) : []),
    ...(call.body || writesToLog(call) ? (['BODY_TOO_LARGE', 'MEDIA_TYPE_UNSUPPORTED'] as const) : []),
    ...(readsJson ? (['MALFORMED_JSON', 'NOT_UTF8', 'BATCH_TOO_LARGE'] as const) : []),
    ...(call.isLocalOnly ? (['NOT_FOUND'] as const) : []),
    ...(call.isWebSocket ? (['UPGRADE_REQUIRED', 'FOREIGN_ORIGIN'] as const) : []),
  ].filter((code) => !(takesAnyParameter && code === 'UNKNOWN_PARAMETER'));
}

function rightsOf(call: Call): readonly Right[] {
  if (call.rights === 'scoped') return [call.effect === 'read' ? 'read' : 'write'];
  return call.rights === 'none' ? [] : call.rights.length === rights.length ? [] : call.rights;
}

export const operationOf = (call: Call): Operation => ({
  id: call.id,
  method: call.method,
  path: call.path,
  group: call.topic,
  summary: call.summary,
  description: call.description,
  chaos: call.topic === 'chaos',
  writes: call.effect !== 'read',
  isOpen: call.rights === 'none',
  rights: rightsOf(call),
  parameters: parametersOf(call),
  ...(call.body && { body: call.body.contents, bodyOptional: call.body.isOptional }),
  answers: call.answers.map(({ status, description, headers, contents }) => ({
    status,
    description,
    headers,
    ...(contents && { content: contents }),
  })),
  errors: [...impliedErrorsOf(call), ...call.errors],
  examples: call.examples,
  ...(call.webSocket && { webSocket: call.webSocket }),
});
