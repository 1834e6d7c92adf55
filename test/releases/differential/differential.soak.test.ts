/**
 * Sends the same valid and invalid requests to a node of the last release and to a current one, over HTTP and the socket, with and
 * without tokens. Statuses, headers, bodies and the states afterwards must be equal, except for an error's `detail` and the entries of
 * corrections.ts.
 *
 *   npm test -- differential                                   all operations
 *   OPERATIONS=addJob,getJob npm test -- differential          only those with these ids in /openapi.json
 *   DETAILS=1 node test/releases/differential/differential.soak.test.ts     also prints each reworded `detail`
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lastRelease } from '../../../tools/harness/releases.ts';
import { casesWithoutTokens, casesWithTokens } from './cases.ts';
import { Comparison, type Difference } from './comparison.ts';
import { type Correction, corrections } from './corrections.ts';
import { namesIn, type Operation, operationsIn } from './description.ts';
import type { TokenFor } from './node.ts';
import { reportOf, rewordingsText } from './report.ts';
import { type Case, get, type Request } from './request.ts';

const chosenIds = process.env.OPERATIONS?.split(',');
const isChosen = (id: string): boolean => chosenIds?.includes(id) ?? true;

const print = (text: string): void => void process.stdout.write(`${text}\n`);

const neededCorrections = new Set<Correction>();

const hasBeenTried = ({ operations }: Correction): boolean => operations?.every(isChosen) ?? !chosenIds;

function isCorrected({ operation, label, was, is }: Difference): boolean {
  const correction = corrections.find(
    (each) =>
      (each.operations?.includes(operation) ?? true) &&
      each.label.test(label) &&
      (each.was?.test(was) ?? true) &&
      each.is.test(is),
  );
  if (correction) neededCorrections.add(correction);
  return correction !== undefined;
}

/** Reads come first, while the log is still short. Changes of the cluster come last, because they cannot be undone. */
const rankOf = ({ id, method }: Operation): number => (method === 'GET' ? 0 : id === 'patchCluster' ? 2 : 1);

const metrics = get('/metrics', { Accept: 'text/plain' });

/** The names of the metrics, and the routes in their labels. */
const namesInMetrics = (text: string): readonly string[] => text.match(/^# TYPE .*|route="[^"]*"/gm) ?? [];

async function assertKeepsNames(
  comparison: Comparison,
  request: Request,
  namesOf: (body: string) => readonly string[],
): Promise<void> {
  const [released, today] = await comparison.ask(request);
  const names = new Set(namesOf(today.body));
  const lost = [...new Set(namesOf(released.body))].filter((name) => !names.has(name));
  assert.equal(lost, [], `${request.url} has lost these names.`);
}

async function chosenOperations(comparison: Comparison): Promise<readonly Operation[]> {
  const [{ body }] = await comparison.ask(get('/openapi.json'));
  const operations = operationsIn(JSON.parse(body));
  const unknownIds = chosenIds?.filter((chosen) => !operations.some(({ id }) => id === chosen)) ?? [];
  assert.equal(unknownIds, [], `OPERATIONS must list ids that ${lastRelease} has.`);
  return operations.filter(({ id }) => isChosen(id)).sort((a, b) => rankOf(a) - rankOf(b));
}

type CasesOf = (operation: Operation) => readonly Case[];

async function compare(tokenFor: TokenFor, casesOf: CasesOf): Promise<void> {
  const comparison = await Comparison.start(tokenFor);
  const unexpected = (): readonly Difference[] => comparison.differences.filter((each) => !isCorrected(each));
  try {
    for (const operation of await chosenOperations(comparison)) {
      // This call forgets the routes that have been counted so far.
      if (operation.id === 'resetMetrics') await assertKeepsNames(comparison, metrics, namesInMetrics);
      await comparison.run(casesOf(operation));
    }
    assert.is(unexpected().length, 0, 'Some answers differ; see above.');
    await assertKeepsNames(comparison, metrics, namesInMetrics);
    await assertKeepsNames(comparison, get('/openapi.json'), (body) => namesIn(JSON.parse(body)));
  } finally {
    await comparison.stop();
    print(`${comparison.caseCount} requests`);
    if (process.env.DETAILS) print(rewordingsText(comparison.rewordings));
    if (unexpected().length > 0) print(reportOf(unexpected()));
  }
}

const Differential = suite(`today's node, compared with ${lastRelease},`);

Differential('answers the same without tokens', () => compare('nothing', casesWithoutTokens));
Differential('answers the same if writes need a token', () => compare('writes', casesWithTokens));
Differential('answers the same if all calls need a token', () => compare('all', casesWithTokens));

Differential('needs every entry of corrections.ts', () => {
  const unneeded = corrections.filter((each) => hasBeenTried(each) && !neededCorrections.has(each));
  assert.equal(
    unneeded.map(({ reason }) => reason),
    [],
  );
});

Differential.run();
