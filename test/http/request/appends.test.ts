/** The hand-written parser of appends must accept the same as the field that describes them. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { streamAppend } from '../../../api/appends.ts';
import { HttpError } from '../../../api/errors.ts';
import { Fault } from '../../../api/schema/faults.ts';
import { appendsIn } from '../../../http/streams/appends.ts';

const test = suite('appends');

function isDescribed(json: string): boolean {
  try {
    streamAppend.fromJson(json);
    return true;
  } catch (error) {
    if (error instanceof Fault) return false;
    throw error;
  }
}

const isParsed = (json: string): boolean => !(appendsIn(Buffer.from(`{"appends":[${json}]}`)) instanceof HttpError);

const timerParts = [
  '"at":"2030-01-31 09:00Z"',
  '"after_ms":1.5',
  '"cron":"0 9 * * *"',
  '"time_zone":"UTC"',
  '"every_ms":60000',
];
/** Every subset of those parts. */
const timers = timerParts
  .reduce((subsets, part) => subsets.flatMap((subset) => [subset, `${subset},${part}`]), ['"value":1'])
  .map((members) => `{"t":{${members}}}`);

/** The values to try for each field, besides those of the wrong type. */
const samples: Readonly<Record<string, readonly string[]>> = {
  values: ['[1]', '[null,{}]'],
  base64: ['["AA=="]', '["AA"]', '[""]'],
  expected: ['"-1"', '"0000000000000001_0000000000000000"', '"9999999999999999_0000000000000000"'],
  keep: [],
  ttl_seconds: [`${2 ** 53}`],
  timers: [...timers, '{"t":null}', '{"t":{"after_ms":1}}', `{"t":{"after_ms":1,"value":"${'x'.repeat(4095)}"}}`],
  expected_timers: ['["t"]', '[""]', '["\\n"]'],
  finish: ['{"keep_seconds":0}', '{"keep_streams":null}', '{"keep_seconds":1,"keep_seconds":2}', '{"other":1}'],
  tenant: ['"\\n"', `"${'é'.repeat(200)}"`],
  priority: ['1000000'],
  take: ['{"group":"g"}', '{"group":"g","worker":"w","out_of_turn":true}', '{"group":"g","other":1}'],
  handled: [
    '{"group":"g"}',
    ...['{}', '{"offset":1}', '1'].map((value) => `{"group":"g","report":{"stream":"r","value":${value}}}`),
  ],
  other: [],
};
const ofAnyType = ['null', 'true', '0', '1', '-1', '1.5', '""', '"a"', '[]', '{}'];
const members = Object.entries(samples).flatMap(([name, values]) =>
  [...values, ...ofAnyType].map((value) => `"${name}":${value}`),
);

test('the parser and the description agree on every pair of fields', () => {
  const appends = members.flatMap((first, i) => [
    `{"stream":"a",${first}}`,
    ...members.slice(i).map((second) => `{"stream":"a",${first},${second}}`),
  ]);
  assert.ok(appends.some(isParsed));
  assert.equal(
    appends.filter((json) => isParsed(json) !== isDescribed(json)),
    [],
  );
});

test('they agree on the unique key of a job', () => {
  const jobWith = (unique: string): string =>
    `{"stream":"jobs/q/1","values":[{"value":1,"unique":"k"}],"unique":${unique}}`;
  const valid = ['{"key":"k"}', '{"key":"k","replace":true}'];
  const invalid = [...ofAnyType, '{"key":"k","replace":null}', '{"key":"k","other":1}', '{"key":"j","key":"k"}'];
  for (const unique of [...valid, ...invalid]) {
    assert.is(isParsed(jobWith(unique)), valid.includes(unique), unique);
    assert.is(isDescribed(jobWith(unique)), valid.includes(unique), unique);
  }
});

test.run();
