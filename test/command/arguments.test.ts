import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Arguments, parse } from '../../command/shared/arguments.ts';
import { targetOf } from '../../command/shared/target.ts';

const accepted = { flags: ['json'], values: ['after', 'last', 'urls', 'timeout'], files: [0, 1] as const };
const given = (line: string): Arguments => new Arguments(line === '' ? [] : line.split(' '), accepted);

const Given = suite('command arguments');

Given('can be flags, values and files, in any order', () => {
  const one = given('--after=3 x.txt --json');
  assert.equal(
    [one.integer('after'), one.has('json'), one.integer('last'), one.files],
    [3, true, undefined, ['x.txt']],
  );
  assert.equal(given('-- --json').files, ['--json']);
  assert.equal([given('-').files, given('').faults], [['-'], []]);
});
Given('report all errors at once', () => {
  const one = given('--aftr 3 --json=yes --after x a b c --last');
  one.integer('after');
  one.exclude('after', 'last');
  assert.equal(one.faults, [
    '--aftr: unknown option; accepted: --json, --after, --last, --urls, --timeout',
    '--json: takes no value',
    '--last: needs a value',
    'a: only one file is accepted',
    '--after: x; accepted: integer 0 or greater',
  ]);
});
Given('say what an option accepts when its value is missing', () => {
  const one = given('--after= --last= --urls');
  const read = [
    one.integer('after', { min: 1, max: 7 }),
    one.oneOf('last', ['a', 'b']),
    one.someOf('urls', ['c', 'd']),
  ];
  assert.equal(read, [undefined, undefined, undefined]);
  assert.equal(one.faults, [
    '--after: needs a value; accepted: integer 1..7',
    '--last: needs a value; accepted: a, b',
    '--urls: needs a value; accepted: any of c, d',
  ]);
});
Given('are strict about repeats, dashes and number notation, except in npm scripts', () => {
  const line = '--last 1 --last 2 --urls -x --after 1e3 --timeout=';
  const read = (one: Arguments) => [one.integer('last'), one.text('urls'), one.integer('after'), one.text('timeout')];
  assert.equal(parse(line.split(' '), accepted, read), { ok: [2, '-x', 1000, ''] });
  const strict = given(line);
  read(strict);
  assert.equal(strict.faults, [
    '--last: given twice',
    '--urls: needs a value',
    '--timeout: needs a value',
    '--after: 1e3; accepted: integer 0 or greater',
  ]);
});
Given.run();

const Target = suite('the target cluster');
const tokenFile = (): string => ' from-a-file\n';
const noFile = (): never => {
  throw new Error('no such file');
};

Target('comes from --urls, then from the environment, and defaults to the cluster of `start`', () => {
  const urls = (line: string, env = {}): readonly string[] | undefined => targetOf(given(line), env, noFile)?.urls;
  const env = { DISTRIBUTED_LOG_URLS: ' http://a:1, https://b/log/ ' };
  assert.equal(urls('--urls 127.0.0.1:1,[::1]:2/', env), ['http://127.0.0.1:1', 'http://[::1]:2']);
  assert.equal(urls('', env), ['http://a:1', 'https://b/log']);
  assert.equal(
    urls(''),
    [8001, 8002, 8003].map((port) => `http://127.0.0.1:${port}`),
  );
});
Target("is the container's own node in the image, unless addresses are given", () => {
  const image = { DISTRIBUTED_LOG_OWN_NODE: '1', HOST: '0.0.0.0', PORT: '8080', TLS_CERT: 'node.crt' };
  const target = (line: string, env: NodeJS.ProcessEnv) => targetOf(given(line), env, noFile);
  assert.equal(target('', image), { urls: ['https://127.0.0.1:8080'], timeoutMs: 10_000, isOwnNode: true });
  const other = { urls: ['https://a:1'], timeoutMs: 10_000 };
  assert.equal(target('--urls https://a:1', image), other);
  assert.equal(target('', { ...image, DISTRIBUTED_LOG_URLS: 'https://a:1' }), other);
});
Target('reads the token from the environment or a file, and never prints it', () => {
  const auth = (env: NodeJS.ProcessEnv, read: () => string): string | undefined =>
    targetOf(given(''), env, read)?.auth?.();
  assert.is(auth({}, noFile), undefined);
  assert.is(auth({ API_TOKEN: 'secret' }, noFile), 'secret');
  assert.is(auth({ API_TOKEN_FILE: 'x' }, tokenFile), 'from-a-file');
  const wrong = given('--urls http://ana:secret@a,ftp://b --timeout 0');
  assert.is(targetOf(wrong, { API_TOKEN: 'two secrets' }, noFile), undefined);
  assert.equal(wrong.faults, [
    '--urls: a has a user name or password; set API_TOKEN instead',
    '--urls: ftp://b; accepted: addresses such as http://127.0.0.1:8001',
    '--timeout: 0; accepted: seconds, up to 86400',
    'API_TOKEN: (hidden); accepted: 1 to 512 printable characters, no spaces',
  ]);
});
Target.run();
