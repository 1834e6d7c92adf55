/**
 * Generated from the declarations, so that no new field escapes it. Every field of every call gets values just within its limits and
 * just beyond them. The node must refuse exactly what its OpenAPI document refuses, briefly, and never fail.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { addJobs, completeJobs } from '../../../api/batches.ts';
import type { Call } from '../../../api/call.ts';
import { calls } from '../../../api/calls.ts';
import { mediaTypes } from '../../../api/content.ts';
import { HttpError } from '../../../api/errors.ts';
import type { Example } from '../../../api/examples.ts';
import { receiptText } from '../../../api/receipts.ts';
import { Fault } from '../../../api/schema/faults.ts';
import type { Schema } from '../../../api/schema/jsonSchema.ts';
import { parseParameters } from '../../../api/schema/parse.ts';
import { openApiOf } from '../../../http/docs/openapi/document.ts';
import { defaultLimits } from '../../../http/load/limits.ts';
import { type OpenApi, OpenApiValidator } from '../../support/describedApi.ts';
import { atNodes, callAt, type Listening } from '../../support/nodeCalls.ts';
import { heavy, isSoak } from '../../support/seeds.ts';
import { largeWrites } from '../../support/testCluster.ts';
import { unlimitedIn, Variants } from './variants.ts';

const maxErrorBytes = 1_024;

/** A valid value for each string whose form no schema can express. */
const samples = {
  at: '2040-01-31T09:00:00Z',
  added_at: '2020-01-31T09:00:00Z',
  since: '2020-01-31T09:00:00Z',
  until: '2040-01-31T09:00:00Z',
  cron: '0 9 * * *',
  time_zone: 'UTC',
  receipt: receiptText({ stream: 1, lease: 1, offset: 1, count: 1 }),
  base64: 'eA==',
  digest: '0123456789abcdef',
};

/** The refusals that rest on more than a schema can say. The descriptions of their fields state these rules. */
const beyondSchemas: readonly RegExp[] = [
  // These values need or exclude another one.
  /in the query or in the body, not both|a live read needs an offset|last needs envelope|after_timer needs after/,
  /without wait, timeout must be|id needs state=dead|with .+unique.+, it must add one job/,
  /with .+job.+, its stream must be jobs/,
  // These must come from the node, or fit its state.
  /cursor.* must come from|first_offset.* needs a new cluster|appends.* is only for a restore/,
  // These share their limit with others.
  /messages and appends together|is too long by \d+ bytes/,
  // The limit on a timer's value leaves out its indentation.
  /the timer .* has a value of \d+ bytes/,
  // The span of an incident report has forms of its own.
  /(?:from|to|since) must be a (?:time such as|number with s)/,
];

const api = new OpenApiValidator(openApiOf({ chaos: true, base: 'http://127.0.0.1' }) as unknown as OpenApi, {
  isExact: true,
});
const isValid = (schema: Schema, value: unknown): boolean => api.faultsOfValue({ ...schema }, value).length === 0;
const variants = new Variants({ isValid, samples, maxSize: isSoak ? Infinity : 100_000 });

const bodySchemaOf = ({ body }: Call): Schema | undefined => body?.contents[mediaTypes.json]?.schema;

interface Trial {
  readonly label: string;
  readonly url: URL;
  readonly body: string | undefined;
  readonly isValid: boolean;
}

function trialsOf(call: Call, example: Example): Trial[] {
  const base = new URL(example.path, 'http://node');
  const trials: Trial[] = [];
  for (const [name, { schema }] of Object.entries(call.query ?? {})) {
    for (const { label, value } of variants.of(schema, variants.sampleOf(schema, name), name)) {
      const url = new URL(base);
      url.searchParams.set(name, `${value}`);
      const isText = [schema.type].flat().includes('string');
      const fits = url.pathname.length + url.search.length <= defaultLimits.maxUrlBytes;
      trials.push({
        label: `?${name}${label}`,
        url,
        body: example.body?.text,
        isValid: fits && isValid(schema, isText ? `${value}` : value),
      });
    }
  }
  const schema = bodySchemaOf(call);
  if (!schema) return trials;
  const sent = example.body?.type === mediaTypes.json ? JSON.parse(example.body.text) : undefined;
  const valid = sent && isValid(schema, sent) ? sent : variants.sampleOf(schema, 'body');
  for (const { label, value } of variants.of(schema, valid, 'body')) {
    const body = JSON.stringify(value);
    trials.push({ label: `body${label}`, url: base, body, isValid: isValid(schema, JSON.parse(body)) });
  }
  return trials;
}

interface Verdict {
  readonly status: number;
  readonly text: string;
}

/** A valid call that controls the node might stop it, so only its parsers are asked. */
function verdictOfParsers({ query = {}, body: declared }: Call, { url, body = '' }: Trial): Verdict {
  try {
    parseParameters(query, { get: (name) => url.searchParams.get(name) ?? undefined });
    declared?.parse?.(Buffer.from(body));
    return { status: 200, text: '' };
  } catch (error) {
    if (!(error instanceof HttpError)) throw error;
    return { status: error.status, text: error.toJson(true) };
  }
}

async function verdictOfNode(node: Listening, call: Call, example: Example, trial: Trial): Promise<Verdict> {
  const url = new URL(trial.url);
  // A call that would wait is stopped by a wrong Log-Id, which is checked after its query.
  const mayWait = call.waits === true || Object.keys(call.waits ?? {}).some((name) => url.searchParams.has(name));
  const variesQuery = trial.label.startsWith('?');
  if (mayWait && !variesQuery) url.searchParams.set('timeout', '0');
  const type = variesQuery ? example.body?.type : mediaTypes.json;
  const headers = {
    ...example.headers,
    ...(type && { 'Content-Type': type }),
    ...(mayWait && variesQuery && { 'Log-Id': 'other' }),
  };
  const sent = { method: call.method, headers, ...(trial.body !== undefined && { body: trial.body }) };
  const { status, body } = await callAt(node, `${url.pathname}${url.search}`, sent);
  return { status, text: status < 400 ? '' : body.toString() };
}

/** A batch refuses an invalid job by leaving it out. Its response does not say whether that was the reason, but its parser does. */
function dropsJob(call: Call, { body = '' }: Trial): boolean {
  const batch = [addJobs, completeJobs].find((each) => each === call);
  return batch?.body?.parse?.(Buffer.from(body)).jobs.some((job) => job instanceof Fault) ?? false;
}

function faultIn(call: Call, trial: Trial, { status, text }: Verdict): string | undefined {
  const isRefused = [400, 413, 414, 431].includes(status) || (status === 200 && dropsJob(call, trial));
  if (status >= 500) return 'fails';
  if (text.length > maxErrorBytes) return `has an error of ${text.length} bytes`;
  if (!trial.isValid && !isRefused) return 'is not refused, although its description forbids it';
  if (trial.isValid && isRefused && !beyondSchemas.some((rule) => rule.test(text)))
    return 'is refused, although its description allows it';
  return undefined;
}

const Limits = suite('the limits of all calls');

Limits('cover every string, number, list and object of a request', () => {
  const unlimited = calls.flatMap((call) => {
    const parameters = Object.entries({ ...call.params, ...call.query });
    const body = bodySchemaOf(call);
    return [
      ...parameters.flatMap(([name, { schema }]) => unlimitedIn(schema, `${call.id} ?${name}`)),
      ...(body ? unlimitedIn(body, `${call.id} body`) : []),
    ];
  });
  assert.equal(unlimited, []);
});

heavy(Limits)(
  'are the same at the node as in its description, and no value within or beyond them makes it fail',
  atNodes(
    async ([node]) => {
      const faults: string[] = [];
      let count = 0;
      for (const call of calls) {
        const example = call.examples.find(({ code }) => code === undefined) ?? call.examples[0];
        assert.ok(example, `${call.id} needs an example`);
        for (const trial of trialsOf(call, example)) {
          const asksParsers = call.effect === 'control' || call.isWebSocket;
          const verdict = asksParsers ? verdictOfParsers(call, trial) : await verdictOfNode(node, call, example, trial);
          const fault = faultIn(call, trial, verdict);
          if (fault)
            faults.push(
              `${call.id}: ${trial.label} ${fault}: ${verdict.status} ${/"detail":.{0,160}/.exec(verdict.text) ?? verdict.text.slice(0, 60)}`,
            );
          count++;
        }
      }
      assert.ok(faults.length === 0, faults.join('\n'));
      assert.ok(count > 2_000, `only ${count} requests were tried`);
    },
    { ...largeWrites, nodes: 1 },
  ),
);

Limits.run();
