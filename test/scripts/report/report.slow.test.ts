import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Summary } from '../../../scripts/experiment/results.ts';
import { askedIn } from '../../../scripts/report/asked.ts';
import { campaignIn, toldIn } from '../../../scripts/report/campaign.ts';
import {
  DataFault,
  definition,
  escaped,
  figureNamed,
  RunMissing,
  spanish,
  written,
} from '../../../scripts/report/data.ts';
import { ExcerptFault, excerptOf, excerptsOf } from '../../../scripts/report/excerpt.ts';
import { factsOf } from '../../../scripts/report/facts.ts';
import { judged } from '../../../scripts/report/latexLog.ts';
import {
  commandsFor,
  lookedUp,
  ReportInputError,
  sourcesOf,
  summaryIn,
  textsIn,
} from '../../../scripts/report/main.ts';

const Asking = suite('report text');
const Data = suite('report figures');
const Excerpts = suite('report excerpts');
const Log = suite('report log');
const Missing = suite('report without');
const Whole = suite('report');

const root = join(import.meta.dirname, '../../..');
const file = (name: string): string => readFileSync(join(root, name), 'utf8');
const messageOf = (work: () => unknown): string => {
  try {
    work();
  } catch (error) {
    return (error as Error).message;
  }
  return '';
};
const failsWith = (work: () => unknown, words: string | RegExp): void => assert.match(messageOf(work), words);

// ------------------------------------------------------------------------------------------------------------- asking

Asking('requests figures, excerpts and pictures with their locations, ignoring comments', () => {
  const text = [
    'Hay \\dato{fact.seeds}{0} de \\dato{local.a.b}{s1}\\%. % \\dato{no}{0}',
    '\\figura{x}{y-z}',
    '\\codigo{a.ts}{b ; c}',
  ];
  const { data, excerpts, pictures } = askedIn(new Map([['a.tex', text.join('\n')]]));
  assert.equal(data, [
    { at: 'a.tex:1', first: 'fact.seeds', second: '0' },
    { at: 'a.tex:1', first: 'local.a.b', second: 's1' },
  ]);
  assert.equal(excerpts, [{ at: 'a.tex:3', first: 'a.ts', second: 'b ; c' }]);
  assert.equal(pictures, [{ at: 'a.tex:2', first: 'x', second: 'y-z' }]);
});

// --------------------------------------------------------------------------------------------------------------- data

const summary = {
  format: 1,
  made: '',
  runs: {
    local: {
      concurrency: { began: '2026-03-09T10:00:00.000Z', figures: { latencyMs: { average: 3.456 }, floorMs: null } },
    },
    wan: {
      latency: {
        figures: {
          pairs: [
            { sourceRegion: 'eu', targetRegion: 'us', ms: { stdev: 2 } },
            { sourceRegion: 'us', targetRegion: 'eu', ms: { stdev: 0.75 } },
          ],
        },
      },
    },
  },
  table: [{ key: 'latency.us-eu', plan: 112.5, ours: { wan: 101.3 }, floor: { wan: 70.4 } }],
} as unknown as Summary;
const sources = { summary, facts: { seeds: 6340 }, timing: { heartbeatMs: 50 } };

Data('are found by name in a run, the table, the facts and the defaults', () => {
  assert.is(figureNamed(sources, 'local.concurrency.latencyMs.average'), 3.456);
  assert.is(figureNamed(sources, 'local.concurrency.began'), '2026-03-09T10:00:00.000Z');
  assert.is(figureNamed(sources, 'table.latency.us-eu.plan'), 112.5);
  assert.is(figureNamed(sources, 'table.latency.us-eu.wan'), 101.3);
  assert.is(figureNamed(sources, 'table.latency.us-eu.floor-wan'), 70.4);
  assert.is(figureNamed(sources, 'wan.latency.pairs.us-eu.ms.stdev'), 0.75);
  assert.is(figureNamed(sources, 'fact.seeds'), 6340);
  assert.is(figureNamed(sources, 'timing.heartbeatMs'), 50);
});

Data('that are unmeasured or missing are errors, never blanks', () => {
  for (const name of [
    'local.concurrency.floorMs',
    'local.concurrency.latencyMs',
    'local.concurrency.nothing',
    'wan.latency.pairs.us-asia.ms.stdev',
    'table.latency.us-eu.local',
    'table.latency.no-where.plan',
    'fact.nothing',
    'nothing',
  ])
    assert.throws(
      () => figureNamed(sources, name),
      (error: unknown) => error instanceof DataFault,
      name,
    );
  assert.throws(
    () => figureNamed(sources, 'wan.partition.lost'),
    (error: unknown) => error instanceof RunMissing,
  );
});

Data('use Spanish number formatting', () => {
  assert.equal([3.456, 0, 9999, 38070, 1911923].map((value) => spanish(value, 0)), ['3', '0', '9999', '38\\,070', '1\\,911\\,923']); // biome-ignore format: one line
  assert.is(spanish(12345.678, 2), '12\\,345,68');
  assert.is(spanish(-0.04, 1), '0,0');
  assert.is(spanish(-2, 0), '\\textminus{}2');
});

Data('use the format that the text requests', () => {
  assert.is(written(1766.4, 's2'), '1,77');
  assert.is(written(12.5, 'g2'), '12,5');
  assert.is(written(12, 'g2'), '12');
  assert.is(written('2026-03-09T10:00:00.000Z', 'date'), '9 de marzo de 2026');
  assert.is(written('AMD_EPYC 50%', 'text'), 'AMD\\_EPYC 50\\%');
  failsWith(() => written(1, '9'), 'not a known number format');
  failsWith(() => written('x', '1'), 'not a number');
  failsWith(() => written('x', 'date'), 'not a date');
});

Data("escape all of LaTeX's special characters", () => {
  assert.is(escaped('a_b & 5% of $x #1 {y} ~z ^w \\v'), 'a\\_b \\& 5\\% of \\$x \\#1 \\{y\\} \\textasciitilde{}z \\textasciicircum{}w \\textbackslash{}v'); // biome-ignore format: one line
});

Data('become definitions keyed by name and format', () => {
  assert.is(
    definition('dato', 'fact.seeds', '0', '6340'),
    '\\expandafter\\def\\csname dato@\\detokenize{fact.seeds:0}\\endcsname{6340}\n',
  );
});

Data('from the docs are found by their surrounding text, and a page that no longer matches is named', () => {
  assert.type(factsOf(file).invariants, 'number');
  failsWith(() => factsOf(() => 'nothing of the kind'), 'docs/testing.md no longer says');
});

/** The facts, given a saved benchmark result in which overload caused this many elections. */
function factsWith(elections: number) {
  const scenarios = {
    failover: {
      versions: { etcd: '3.4.23', nats: '2.9.10' },
      figures: { failover: { ours: [1], etcd: [2], nats: [3] } },
    },
    'versus-single': { figures: { 'single 64': { ours: [4], 'ours-http': [5], etcd: [6] } } },
    overload: { figures: { 'overload-percent': { ours: [89] }, 'overload-elections': { ours: [elections] } } },
  };
  return factsOf((name) => (name === 'docs/speed.json' ? JSON.stringify({ scenarios }) : file(name)));
}

Data('about speed come from the saved result', () => {
  const { gapOurs, gapEtcd, gapNats, clients64Ours, clients64OursHttp, clients64Etcd, etcdVersion } = factsWith(0);
  assert.equal([gapOurs, gapEtcd, gapNats, clients64Ours, clients64OursHttp, clients64Etcd], [1, 2, 3, 4, 5, 6]);
  assert.is(etcdVersion, '3.4');
});

Data('about overload are given only if it caused no election', () => {
  assert.is(factsWith(0).overloadPercent, 89);
  failsWith(() => factsWith(2), 'overload causes no election, but docs/speed.json counts some');
});

Data('from a simulation campaign are written into the page, unless it found a violation', () => {
  const figures = { from: 7, seeds: 1200, coreSeconds: 10_790, simulatedHours: 12.6, crashes: 1, powerCuts: 2 };
  const features = { voterChanges: 8, streamWrites: 9, leases: 10, chunks: 11, restores: 12 };
  const asked = { jobs: 2, options: ['--archive'] };
  const more = { partitions: 3, elections: 4, acknowledged: 56789, reads: 6, ...features, ...asked };
  const campaign = campaignIn(JSON.stringify({ ...figures, ...more, violation: null }));
  const page = 'a\n<!-- campaign -->\nold\n<!-- /campaign -->\nz';
  assert.match(
    toldIn(page, campaign),
    /^a\n<!-- campaign -->\n[^<]* 180 minutes of CPU time[^<]*\n1,200 seeds, 13 sim[^<]* 56,789 ack[^<]*\n<!-- \/campaign -->\nz$/,
  );
  assert.match(toldIn(page, campaign), '`npm run simulate -- --from 7 --seeds 1200 --jobs 2 --archive`');
  assert.match(
    toldIn(page, campaign),
    /8 voter changes.* 9 stream writes, 10 consumer leases,\s11 archive chunks and 12 restores/,
  );
  failsWith(
    () => campaignIn(JSON.stringify({ ...figures, ...more, leases: undefined, violation: null })),
    'lacks leases: run another campaign',
  );
  failsWith(() => toldIn('a', campaign), 'has no place for the campaign');
  const broken = JSON.stringify({ ...figures, ...more, violation: { seed: '9' } });
  failsWith(() => campaignIn(broken), 'ended at a violation, seed 9');
});

// ----------------------------------------------------------------------------------------------------------- excerpts

const source = `
export const one = (a: number): number => a;
/** Not this. */
export const oneMore = 1;
export class Box {
  #open(): void {
    const brace = '}'; // and }
    if (brace) {
      return;
    }
  }
  receive(event: Event): void {
    switch (event.type) {
      case 'a': {
        this.a();
        return;
      }
      case 'b':
        return;
    }
  }
}
const list = [
  1,
  2,
];
`;

Excerpts('end with the statement, ignore brackets in strings and comments, and are dedented', () => {
  assert.is(excerptOf(source, 'one'), 'export const one = (a: number): number => a;');
  assert.is(
    excerptOf(source, 'open'),
    "#open(): void {\n  const brace = '}'; // and }\n  if (brace) {\n    return;\n  }\n}",
  );
  assert.is(excerptOf(source, "case 'a'"), "case 'a': {\n  this.a();\n  return;\n}");
  assert.is(excerptOf(source, 'const list'), 'const list = [\n  1,\n  2,\n];');
  assert.is(
    excerptsOf(source, 'one ; oneMore'),
    'export const one = (a: number): number => a;\nexport const oneMore = 1;\n',
  );
});

Excerpts('that are missing, ambiguous or not ASCII are errors', () => {
  assert.throws(
    () => excerptOf(source, 'two'),
    (error: unknown) => error instanceof ExcerptFault,
  );
  failsWith(() => excerptOf(source, 'case'), 'begins lines 14, 18');
  failsWith(() => excerptOf('const x = "ñ";', 'x'), 'has a "ñ"');
});

// ---------------------------------------------------------------------------------------------------------------- log

const good = 'Output written on report.pdf (6 pages, 318380 bytes).\n';

Log('passes with six pages and warnings too small to be visible', () => {
  const log = `Overfull \\hbox (0.3pt too wide) in paragraph\nUnderfull \\vbox (badness 10000)\n${good}`;
  assert.equal(judged(log, 6), { pages: 6, again: false, faults: [] });
});

Log('reports page and layout problems', () => {
  assert.equal(judged(good, 5).faults, ['6 pages; the limit is 5']);
  for (const line of [
    'Overfull \\hbox (12.5pt too wide) in paragraph at lines 1--2',
    'Overfull \\vbox (3pt too high) has occurred',
    "LaTeX Warning: Reference `fig:x' on page 1 undefined on input line 3.",
    "LaTeX Warning: Citation `x' on page 1 undefined on input line 3.",
    'Missing character: There is no ñ in font nullfont!',
    "LaTeX Font Warning: Font shape `T1/txtt/b/sc' undefined",
  ])
    assert.equal(judged(`${line}\n${good}`, 6).faults, [line]);
});

Log('of an aborted run reports the cause, not the errors that follow from it', () => {
  const log =
    "LaTeX Warning: Citation `x' on page 1 undefined on input line 3.\n./a.tex:8: Undefined control sequence.\n";
  assert.equal(judged(log, 6).faults, ['./a.tex:8: Undefined control sequence.', 'no page was written']);
});

Log('requests another run while references change', () => {
  const moved = 'LaTeX Warning: Label(s) may have changed. Rerun to get cross-references right.\n';
  assert.is(judged(`${moved}${good}`, 6).again, true);
});

// ------------------------------------------------------------------------------------------------------------ missing

Missing('results names every missing figure and the commands that produce them', () => {
  const asked = askedIn(
    new Map([['a.tex', '\\dato{wan.partition.lost}{0} \\dato{local.durability.lost}{0} \\dato{fact.no}{0}']]),
  );
  const message = messageOf(() => lookedUp(asked, sources, file));
  assert.match(message, 'a.tex:1: there is no run of partition (wan)');
  assert.match(message, 'there is no figure fact.no');
  assert.match(
    message,
    'npm run experiment -- partition --wan\nnpm run experiment -- durability\nnpm run report -- --newest',
  );
  assert.equal(commandsFor([]), []);
  failsWith(() => lookedUp(asked, sources, file, ['and LaTeX is missing']), /no run of[\s\S]*and LaTeX is missing/);
});

Missing('the quoted code names the location, the file and what it searched for', () => {
  const asked = askedIn(new Map([['a.tex', '\\codigo{actors/clock.ts}{noSuchThing}']]));
  const work = (): unknown => lookedUp(asked, sources, file);
  assert.throws(work, (error: unknown) => error instanceof ReportInputError);
  assert.match(messageOf(work), 'a.tex:1, actors/clock.ts: nothing begins with "noSuchThing"');
});

// -------------------------------------------------------------------------------------------------------------- whole

Whole('finds everything that its text requests in the current sources, docs and results', () => {
  const asked = askedIn(textsIn(join(root, 'report')));
  const { definitions, excerpts } = lookedUp(asked, sourcesOf(summaryIn(join(root, 'report', 'results')), file), file);
  assert.ok(asked.data.length > 80 && excerpts.length >= 6 && asked.pictures.length >= 6);
  assert.match(definitions, 'csname dato@');
  for (const { second } of asked.pictures)
    assert.ok(
      ['report', 'report/results'].some((folder) => existsSync(join(root, folder, `${second}.svg`))),
      second,
    );
});

Whole('lists its references in order of first citation', () => {
  const texts = textsIn(join(root, 'report'));
  const textOf = (name: string): string => texts.get(`${name}.tex`) ?? '';
  const parts = [...textOf('report').matchAll(/\\input\{(\w+)\}/g)].map(([, name = '']) => textOf(name)).join('');
  const cited = [...parts.matchAll(/\\cite(?:\[[^\]]*\])?\{([^}]+)\}/g)].flatMap(([, keys = '']) => keys.split(','));
  const listed = [...textOf('references').matchAll(/\\bibitem\{(\w+)\}/g)].map(([, key]) => key);
  assert.ok(listed.length > 10);
  assert.equal(listed, [...new Set(cited)]);
});

Whole('has a PDF', () => {
  assert.is(
    readFileSync(join(root, 'report', 'report.pdf'))
      .subarray(0, 5)
      .toString(),
    '%PDF-',
  );
});

for (const each of [Asking, Data, Excerpts, Log, Missing, Whole]) each.run();
