/** Checks the README and docs/ against the code: error codes, commands, links, paths, rules and response fields. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { calls } from '../../api/calls.ts';
import { errors } from '../../api/errors.ts';
import { argumentsOf } from '../../command/localCluster/plan.ts';
import { anHttpWorld } from '../support/httpWorld.ts';

/** The compiled test is one folder deeper than its source. */
const root = join(import.meta.dirname, '../../');
const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');
const readme = textOf('README.md');
const api = textOf('docs/api.md');
/** The pages that state the protocol's rules. */
const protocolPages = [
  'docs/how-it-works.md',
  'docs/how-streams-work.md',
  'docs/how-groups-work.md',
  'docs/how-queues-work.md',
  'docs/how-steps-work.md',
  'docs/how-the-archive-works.md',
  'docs/how-compaction-works.md',
];
const pagesIn = (folder: string): string[] =>
  readdirSync(join(root, folder))
    .filter((file) => file.endsWith('.md'))
    .map((file) => `${folder}/${file}`);
const guides = pagesIn('docs/guides');
const pages = [
  'README.md',
  'README.es.md',
  ...guides,
  ...pagesIn('docs'),
  'docs/monitoring/README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'examples/README.md',
  'gcp/README.md',
  'report/README.md',
  'tools/bench/README.md',
];

const lines = (text: string): string[] => text.split('\n');
/** Returns the text between two marker comments. */
function between(page: string, name: string): string {
  const [begin, end] = [`<!-- ${name} -->`, `<!-- /${name} -->`].map((mark) => page.indexOf(mark)) as [number, number];
  assert.ok(begin >= 0 && end > begin, `there is no place named ${name}`);
  return page.slice(begin + `<!-- ${name} -->`.length, end).trim();
}
/** Returns the fenced blocks in these languages, without their fences. */
const blocks = (text: string, ...languages: readonly string[]): string[] =>
  [...text.matchAll(/^```(\w*)\n([\s\S]*?)^```$/gm)]
    .filter(([, language = '']) => languages.includes(language))
    .map(([, , block = '']) => block);

// --------------------------------------------------------------------------------------------------------- tables

function errorList(): string {
  const all = Object.entries(errors);
  const statuses = [...new Set(all.map(([, { status }]) => status))].sort((a, b) => a - b);
  const codesOf = (wanted: number) => all.filter(([, { status }]) => status === wanted).map(([code]) => `\`${code}\``);
  return statuses.map((status) => `- ${status}: ${codesOf(status).join(', ')}`).join('\n');
}

const Tables = suite('docs');

Tables('list every error code under its status', () => {
  assert.is(between(api, 'errors'), errorList());
});

Tables('show only options that npm start accepts', () => {
  for (const page of pages) {
    for (const [, command = ''] of textOf(page).matchAll(/\bnpm start -- ([^`\n#&]+)/g)) {
      const outcome = argumentsOf((command.split('  ')[0] ?? '').trim().split(/\s+/)); // Two spaces end the command.
      assert.ok('ok' in outcome, `npm start -- ${command}: ${'faults' in outcome ? outcome.faults.join('; ') : ''}`);
    }
  }
});

const routesOf = (page: string): string[] =>
  [...page.matchAll(/(?<=^\|.*)`(?:GET|POST) (\/[^`]*)`/gm)].map(([, path = '']) => path);

Tables('list exactly the routes that exist', () => {
  const listed = routesOf(api);
  const there = calls.map(({ path }) => path);
  assert.equal([...new Set(listed)].sort(), [...new Set(there)].sort());
  for (const page of ['README.md', 'README.es.md']) {
    for (const route of routesOf(textOf(page))) assert.ok(there.includes(route), `${page}: there is no ${route}`);
  }
});

// ------------------------------------------------------------------------------------------------- commands, paths

const Pages = suite('README and docs');

Pages('name only scripts that package.json has', () => {
  const { scripts } = JSON.parse(textOf('package.json')) as { scripts: Record<string, string> };
  for (const page of pages) {
    for (const [, run, own] of textOf(page).matchAll(/\bnpm (?:run ([\w:-]+)|(start|test)\b)/g)) {
      const name = run ?? own ?? '';
      assert.ok(Object.hasOwn(scripts, name), `${page}: there is no script ${name}`);
    }
  }
});

Pages('send no POST without a length, which some load balancers refuse', () => {
  for (const page of [...pages, 'command/localCluster/cluster.ts']) {
    for (const [command] of textOf(page).matchAll(/\bcurl .*(?:--request|-X) ?POST.*/g))
      assert.match(command, /--data|--json|content-length/i, page);
  }
});

Pages('have no broken relative links', () => {
  for (const page of pages) {
    for (const [, target = ''] of textOf(page).matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^[a-z]+:/.test(target)) continue;
      const [path = '', anchor] = target.split('#');
      const file = path === '' ? page : join(dirname(page), path);
      assert.ok(existsSync(join(root, file)), `${page}: ${target} does not exist`);
      if (anchor !== undefined) assert.ok(anchorsOf(textOf(file)).has(anchor), `${page}: no heading for ${target}`);
    }
  }
});

/** Derives anchors from headings as GitHub does. */
const anchorsOf = (text: string): Set<string> =>
  new Set(
    [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
      heading
        .toLowerCase()
        .replace(/[^\p{L}\p{N}\- ]/gu, '')
        .replaceAll(' ', '-'),
    ),
  );

const folders = 'actors|transport|storage|diagnosis|http|scripts|test|docs';

Pages('name only files and folders that exist', () => {
  const named = new RegExp(`(?<![\\w/.-])(?:${folders})/(?:[\\w.-]+/)*(?:[\\w-]+(?:\\.[\\w]+)+)?(?![\\w*<])`, 'g');
  for (const page of pages) {
    for (const [path] of textOf(page).matchAll(named)) {
      assert.ok(existsSync(join(root, path)), `${page}: ${path} does not exist`);
    }
  }
});

Pages('leave older releases and log formats to the page about upgrading', () => {
  const { version } = JSON.parse(textOf('package.json')) as { version: string };
  for (const page of pagesIn('docs')) {
    if (page === 'docs/upgrading.md' || textOf(page).includes('*Internals*')) continue;
    const text = textOf(page)
      .replace(/^\| format \| version \|.*?\n\n/ms, '')
      .replaceAll(version, '');
    assert.is(/\bformats?\s+\d|(?<![\d.])0\.\d+\.\d+(?!\.\d)/.exec(text)?.[0], undefined, page);
  }
});

Pages('refer to nothing outside the repository', () => {
  for (const page of pages) {
    // The benchmark's page is two folders deep, and links to the manual.
    const text = page === 'tools/bench/README.md' ? textOf(page).replaceAll('(../../docs/', '(') : textOf(page);
    assert.not.match(text, /(?:^|[\s(`'"])(?:\/(?:home|root|work|Users)\/|\.\.\/\.\.)/m, page);
  }
});

// ---------------------------------------------------------------------------------------------------------- guides

const Guides = suite('guides');

Guides('are marked as guides, and have an example', () => {
  assert.ok(guides.length >= 9, `${guides.length} guides`);
  for (const page of guides) {
    assert.match(textOf(page), /^# .+\n\n\*Guide\* · \[Manual\]\(\.\.\/README\.md\)\n\n/, page);
    assert.ok(blocks(textOf(page), 'ts').length > 0, `${page} has no example`);
  }
});

Guides('mention no log format, rule number or older release', () => {
  const { version } = JSON.parse(textOf('package.json')) as { version: string };
  const forbidden = [
    /\blog[\s-]+formats?\b|\bformats?\s+\d/i,
    /\bR(?:-D)?\d+[a-z]?\b|§/,
    /(?<![\d.])0\.\d+\.[\dx]+|\b(?:release|version)\s+0\.\d/i, // The lookbehind spares 127.0.0.1.
    /\b(?:older|earlier|previous)\s+(?:releases?|nodes?)\b/i,
  ];
  for (const page of guides) {
    const text = textOf(page).replaceAll(version, '');
    for (const pattern of forbidden) assert.is(pattern.exec(text)?.[0], undefined, page);
  }
});

// ----------------------------------------------------------------------------------------------------------- rules

function sources(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return sources(path);
    return entry.name.endsWith('.ts') ? [path.split(sep).join('/')] : [];
  });
}
const code = [
  'protocol',
  'database',
  'api',
  'actors',
  'transport',
  'storage',
  'diagnosis',
  'http',
  'server',
  'command',
  'scripts',
  'client',
].flatMap(sources);
const howItWorks = textOf('docs/how-it-works.md');
/** A short rule is a row: `| R10a | what | where |`. */
const ruleAsRow = /^\| (R(?:-D)?\d+[a-z]?) \| (.*) \| (.*) \|$/gm;
/** A longer one is a section: `### R52. Title`, the rule, and a last line `Code: where`. */
const ruleAsSection = /^### (R(?:-D)?\d+[a-z]?)\. .+\n((?:(?!#|Code: ).*\n)+)(?:Code: (.*))?/gm;
const ruleRows = protocolPages
  .flatMap((page) => [...textOf(page).matchAll(ruleAsRow), ...textOf(page).matchAll(ruleAsSection)])
  .map(([, rule = '', words = '', where = '']) => ({ rule, words, where }));

Pages('explain every rule and every section that the code cites', () => {
  const rules = new Set(ruleRows.map(({ rule }) => rule));
  assert.is(rules.size, ruleRows.length, 'a rule is stated twice');
  const sections = new Set([...howItWorks.matchAll(/^## (\d+)\. /gm)].map(([, number]) => number));
  for (const path of code) {
    const source = textOf(path);
    for (const [rule] of source.matchAll(/\bR(?:-D)?\d+[a-z]?\b/g)) {
      assert.ok(rules.has(rule), `${path} cites ${rule}, which no page of the protocol explains`);
    }
    for (const [, number] of source.matchAll(/(?:PROTOCOL |, )§(\d+)/g)) {
      assert.ok(sections.has(number), `${path} cites section ${number}, which docs/how-it-works.md does not have`);
    }
  }
});

Pages('name the files of each rule, at least one of which cites it', () => {
  assert.ok(ruleRows.length > 25, `${ruleRows.length} rules`);
  for (const { rule, where } of ruleRows) {
    if (where === 'not built') continue;
    const files = [...where.matchAll(/`([\w/.-]+)`/g)].map(([, name = '']) =>
      code.filter((path) => path === name || path === `actors/${name}`),
    );
    assert.ok(files.length > 0, `${rule} has no place`);
    for (const [place, found] of files.entries()) assert.is(found.length, 1, `${rule}: place ${place + 1} of ${where}`);
    const citing = new RegExp(`\\b${rule}\\b`);
    const known = files.flat().some((path) => citing.test(textOf(path))) || isInRange(rule, files.flat());
    assert.ok(known, `${rule}: no file of ${where} cites it`);
  }
});

/** A range such as `R5-R11` in a header cites every rule in it. */
function isInRange(rule: string, files: readonly string[]): boolean {
  const number = Number.parseInt(rule.replace(/^R(?:-D)?/, ''), 10);
  return files.some((path) =>
    [...textOf(path).matchAll(/\bR(\d+)[-–]R(\d+)\b/g)].some(
      ([, from, to]) => !rule.startsWith('R-D') && number >= Number(from) && number <= Number(to),
    ),
  );
}

// ------------------------------------------------------------------------------------------------------- responses

/** Returns the paths of all fields, including nested ones: `count,first_id,messages[].id`. */
function shapeOf(value: unknown, prefix = ''): string[] {
  if (Array.isArray(value)) return [...new Set(value.flatMap((element) => shapeOf(element, `${prefix}[]`)))];
  if (typeof value !== 'object' || value === null) return prefix === '' ? [] : [prefix];
  return Object.entries(value).flatMap(([name, member]) => shapeOf(member, prefix === '' ? name : `${prefix}.${name}`));
}
const shapeText = (value: unknown): string => shapeOf(value).sort().join(',');

/** Returns the responses in a page's console blocks: JSON lines that stand alone, in a list, or in an event. */
const answersIn = (text: string): readonly object[] =>
  blocks(text, 'console').flatMap((block) =>
    lines(block).flatMap((line) => {
      const json = /^(?:data: )?(\{.*\})[,\]]?$/.exec(line)?.[1];
      return json === undefined ? [] : [JSON.parse(json) as object];
    }),
  );
const shownAnswers = answersIn(readme + api);

const Answers = suite('answers in docs');

Answers('have exactly the fields of real responses', async () => {
  const world = await anHttpWorld();
  const shapes = new Set<string>();
  const call = async (path: string, init?: RequestInit): Promise<void> => {
    const body: unknown = await (await fetch(`${world.url}${path}`, init)).json();
    for (const answer of Array.isArray(body) ? body : [body]) shapes.add(shapeText(answer));
  };
  const json = (body: unknown): RequestInit => ({
    method: 'POST',
    body: JSON.stringify(body),
    headers: { 'content-type': 'application/json' },
  });
  try {
    await call('/', json({ message: 'one' }));
    await call('/messages', json(['two', 'three']));
    for (const path of ['/messages', '/messages/1/relation/2', '/health', '/health/live', '/lamport_time', '/metrics'])
      await call(path);
  } finally {
    await world.stop();
  }
  assert.ok(shownAnswers.length > 20, `${shownAnswers.length} answers are shown`);
  for (const answer of shownAnswers) {
    if ('error' in answer) continue; // The next test checks errors.
    const shape = shapeText(answer);
    // A leader that has replicated nothing has no samples.
    const withSamples = `latency_measurements[].ms,latency_measurements[].source,latency_measurements[].target,`;
    const found = shapes.has(shape) || [...shapes].some((real) => real.replace(withSamples, '') === shape);
    assert.ok(found, `no call answers ${JSON.stringify(answer)}: ${[...shapes].join(' | ')}`);
  }
});

Answers('show errors as the error table defines them', () => {
  const all = [...shownAnswers, ...answersIn(textOf('docs/operations.md'))];
  const shown = all.filter((answer) => 'error' in answer) as readonly Record<string, unknown>[];
  assert.ok(shown.length >= 2);
  for (const { code: name, error, hint, outcome, ...rest } of shown) {
    const entry = errors[name as keyof typeof errors];
    assert.is(error, entry.error);
    assert.is(hint, entry.hint);
    assert.match(String(outcome), /^(?:not_done|unknown)$/);
    for (const key of Object.keys(rest)) assert.ok(['detail', 'retry_after_ms'].includes(key), key);
  }
});

// -------------------------------------------------------------------------------------------------------- programs

Answers('show what npm start prints', () => {
  const [, start = ''] = /^\$ npm start\n([\s\S]*?)^```$/m.exec(readme) ?? [];
  const cluster = textOf('command/localCluster/cluster.ts');
  assert.match(start, /^distributed-log: 3 nodes on this machine$/m);
  assert.is(
    [...start.matchAll(/^ {2}(\d+) {2}http:\/\/127\.0\.0\.1:\1 {2}peers on \d+ {2}pid \d+ {2}data in data\/\1$/gm)]
      .length,
    3,
  );
  for (const words of ['on this machine', 'peers on', 'ready in', 'leads']) assert.ok(cluster.includes(words), words);
});

Tables.run();
Pages.run();
Guides.run();
Answers.run();
