/** Puts together the cases of one operation: its samples, the examples of its description, and their variations. */
import type { Operation } from './description.ts';
import { combinations, FieldVariations } from './fieldVariations.ts';
import { type Case, pathOf, type Request, type Variation, withHeaders, withParameter, withPath } from './request.ts';
import { type Sample, samples } from './samples.ts';
import { fitsOnSocket, isCarried, jointWrites, socketVariations } from './socket.ts';
import { type TokenName, tokenNames } from './tokens.ts';
import {
  bodyVariations,
  faultsFor,
  hasParameter,
  headerVariations,
  methodVariations,
  parameterVariations,
  pathVariations,
  queryVariations,
  repetitions,
} from './variations.ts';

function samplesOf({ id, examples }: Operation): readonly [Sample, ...Sample[]] {
  const [first, ...others] = samples[id] ?? [];
  return first ? [first, ...others] : [['example', 'node', examples[0] as Request]];
}

const casesFrom = ({ id }: Operation, [name, scene]: Sample, variations: Iterable<Variation>): Case[] =>
  [...variations].map(([change, request]) => ({ operation: id, label: `${name}: ${change}`, scene, request }));

const onSocket = (cases: readonly Case[]): readonly Case[] =>
  cases
    .filter(({ request }) => fitsOnSocket(request))
    .map((one) => ({ ...one, label: `${one.label}, on the socket`, request: { ...one.request, socket: {} } }));

/** Without a body, `POST /kill` would end the node. */
const sparesNode = ({ operation, request }: Case): boolean => operation !== 'killNode' || Boolean(request.body);

function jsonOf({ headers, body }: Request): unknown {
  return headers?.['Content-Type'] === 'application/json' && body ? JSON.parse(body) : undefined;
}

function fieldCases(operation: Operation): readonly Case[] {
  if (!operation.body) return [];
  const fields = new FieldVariations(operation.body);
  const all = samplesOf(operation).filter(([, , request]) => jsonOf(request) !== undefined);
  return all.flatMap((sample, i) => {
    const [, , request] = sample;
    const json = jsonOf(request);
    const combined = all.slice(i + 1).flatMap(([, , other]) => [...combinations(json, jsonOf(other))]);
    const changes = new Map([...fields.of(json), ...combined].map((change) => [change.words, change]));
    return [...changes.values()].flatMap(({ words, json: body }) =>
      casesFrom(operation, sample, [[words, { ...request, body }]]),
    );
  });
}

/** Nearly every operation has these, and one piece of code reads each. */
const commonParameters = ['timeout', 'consistency', 'Lamport-Time', 'Log-Id', 'Idempotency-Key', 'Key-Since'];

/** A parameter is varied in the first sample that has it, or else in the first of all. */
function parameterCases(operation: Operation, isWanted: (name: string) => boolean): readonly Case[] {
  const all = samplesOf(operation);
  return operation.parameters
    .filter(({ name }) => isWanted(name))
    .flatMap((parameter) => {
      const sample = all.find(([, , request]) => hasParameter(request, parameter)) ?? all[0];
      return casesFrom(operation, sample, parameterVariations(parameter, sample[2]));
    });
}

function* doubleFaults(operation: Operation, request: Request): Generator<Variation> {
  const faults = Object.entries(faultsFor(operation));
  for (const [i, [first, addFirst]] of faults.entries())
    for (const [second, addSecond] of faults.slice(i + 1))
      yield [`${first} and ${second}`, addSecond(addFirst(request))];
}

/** Such a call takes ten seconds if its scene has nothing for it. */
const canWait = ({ parameters }: Operation): boolean =>
  parameters.some(({ name, schema }) => name === 'timeout' && schema.minimum === 0);

const examplesOf = (operation: Operation): readonly Variation[] =>
  operation.examples.map((example, i) => [
    `example ${i + 1}`,
    canWait(operation) ? withParameter(example, 'timeout', '0') : example,
  ]);

const unchangedSamples = (operation: Operation): readonly Case[] =>
  samplesOf(operation).flatMap((sample) => casesFrom(operation, sample, [['unchanged', sample[2]]]));

export function casesWithoutTokens(operation: Operation): readonly Case[] {
  const [first] = samplesOf(operation);
  const [, , request] = first;
  const from = (variations: Iterable<Variation>): readonly Case[] => casesFrom(operation, first, variations);
  const valid = unchangedSamples(operation);
  const isCommon = (name: string): boolean =>
    commonParameters.includes(name) && !(name === 'timeout' && canWait(operation));
  const examples = from(examplesOf(operation));
  const own = [
    ...from(methodVariations(request)),
    ...from(repetitions(operation, request)),
    ...from(queryVariations(operation, request)),
    ...parameterCases(operation, (name) => !isCommon(name)),
    ...fieldCases(operation),
  ];
  const common = [
    ...from(pathVariations(operation, request)),
    ...from(headerVariations(request)),
    ...from(bodyVariations(request)),
    ...from(doubleFaults(operation, request)),
    ...parameterCases(operation, isCommon),
  ];
  const socketCases = isCarried(operation) ? onSocket([...examples, ...own, ...common]) : [];
  return [
    ...valid,
    ...examples,
    ...own,
    ...common,
    ...onSocket(valid),
    ...socketCases,
    ...from(socketVariations(operation, request)),
  ].filter(sparesNode);
}

const withTokens = (names: readonly TokenName[], cases: readonly Case[]): readonly Case[] =>
  cases.flatMap((one) =>
    names.map((token) => ({ ...one, label: `${one.label}, token ${token}`, request: { ...one.request, token } })),
  );

/** Requests that could slip past a check of rights, or show whether it comes before another check. */
function* evasions(operation: Operation, request: Request): Generator<Variation> {
  for (const [fault, add] of Object.entries(faultsFor(operation))) yield [fault, add(request)];
  for (const method of ['HEAD', 'OPTIONS', 'PROPFIND']) yield [`method ${method}`, { ...request, method }];
  const path = pathOf(request);
  yield ['path with a trailing slash', withPath(request, `${path}/`)];
  yield [
    'path in upper case',
    withPath(
      request,
      path.replace(/^\/(?:v1\/)?\w+/, (start) => start.toUpperCase()),
    ),
  ];
  yield ['name percent-encoded', withPath(request, path.replace(/(?<=\/(?:m|ch|))a(?=ils|t\/|udit)/, '%61'))];
  yield ['a reserved key', withHeaders(request, { 'Idempotency-Key': 'reserved/{{key}}' })];
  yield ['from a browser', withHeaders(request, { Accept: 'text/html' })];
}

export function casesWithTokens(operation: Operation): readonly Case[] {
  const [first] = samplesOf(operation);
  const valid = withTokens(tokenNames, unchangedSamples(operation));
  const evading = casesFrom(operation, first, evasions(operation, first[2]));
  const odd = withTokens(['none', 'stranger', 'worker'], evading);
  const socketCases = isCarried(operation) ? onSocket([...valid, ...odd]) : [];
  const joint = isCarried(operation) ? [...jointWrites(operation, first[2])].slice(0, 1) : [];
  const jointCases = withTokens(['none', 'stranger', 'worker'], casesFrom(operation, first, joint));
  return [...valid, ...odd, ...socketCases, ...jointCases].filter(sparesNode);
}
