/** The HTML of the /docs page: its content and its languages. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { languages } from '../../../api/call.ts';
import { callsOf } from '../../../api/calls.ts';
import { errors } from '../../../api/errors.ts';
import { html, prose } from '../../../http/answer/markup.ts';
import { schemasOf, templateOf } from '../../../http/docs/openapi/document.ts';
import { pageOf } from '../../../http/docs/page.ts';
import { languageOf } from '../../../http/request/language.ts';
import { call } from '../../support/httpCall.ts';
import { inWorld } from '../../support/httpWorld.ts';
import { unescaped } from './pageText.ts';

const base = 'http://127.0.0.1:8001';

// -------------------------------------------------------------------------------------------------------- content

const Page = suite('docs page');

Page('lists every operation, error and schema in every language', () => {
  for (const language of languages) {
    const page = pageOf(language, { chaos: true, base });
    const ids = [...page.matchAll(/ id="([^"]*)"/g)].map(([, id = '']) => id);
    assert.equal([...new Set(ids)], ids, 'an id is there twice');
    for (const { id, method, path, summary } of callsOf(true)) {
      assert.ok(ids.includes(id), id);
      assert.ok(page.includes(`<span class="method ${method}">${method}</span> ${templateOf(path)}</p>`), path);
      assert.ok(unescaped(page).includes(`<h3><a href="#${id}">${summary[language]}</a></h3>`), id);
    }
    for (const code of Object.keys(errors)) assert.ok(ids.includes(`error-${code}`), code);
    for (const name of Object.keys(schemasOf(true))) assert.ok(ids.includes(`schema-${name}`), name);
    for (const [, target = ''] of page.matchAll(/href="#([^"]*)"/g)) assert.ok(ids.includes(target), `#${target}`);
  }
});

Page('shows the chaos routes only when chaos is on', () => {
  assert.match(pageOf('en', { chaos: true, base }), /id="killNode"/);
  assert.not.match(pageOf('en', { chaos: false, base }), /killNode|metrics\/reset|id="chaos"/);
});

Page('loads nothing from other sites and runs no scripts', () => {
  for (const language of languages) {
    const page = pageOf(language, { chaos: true, base });
    assert.not.match(page, /<script|javascript:|\son\w+=|@import|url\(|<iframe|<img|\sstyle="/i);
    const targets = [...page.matchAll(/(?:href|src)="([^"]*)"/g)].map(([, target = '']) => target);
    assert.equal(
      targets.filter((target) => !/^(?:#|\?lang=|\.\/openapi\.json$|data:image)/.test(target)),
      [],
    );
  }
});

Page('escapes interpolated values', () => {
  const evil = `<b a="1">&'`;
  assert.is(
    html`<p title="${evil}">${[evil, html`<i>${evil}</i>`, undefined]}</p>`.text,
    [
      '<p title="&lt;b a=&quot;1&quot;&gt;&amp;&#39;">&lt;b a=&quot;1&quot;&gt;&amp;&#39;',
      '<i>&lt;b a=&quot;1&quot;&gt;&amp;&#39;</i></p>',
    ].join(''),
  );
  assert.is(html`${prose('a `<b>` c')}`.text, 'a <code>&lt;b&gt;</code> c');
});

Page("is served in the reader's preferred language", () => {
  const offered = ['en', 'es'] as const;
  for (const [accept, expected] of [
    [undefined, 'en'],
    ['', 'en'],
    ['es', 'es'],
    ['es-MX,es;q=0.9,en;q=0.8', 'es'],
    ['en;q=0.5, ES;q=0.6', 'es'],
    ['fr, es;q=0.1', 'es'],
    ['fr', 'en'],
    ['*', 'en'],
    ['es;q=0, en;q=0.1', 'en'],
    ['es;q=nonsense', 'en'],
  ] as const) {
    assert.is(languageOf(accept, offered), expected, String(accept));
  }
});

Page(
  'is served in both languages, with an ETag and a policy that allows only its own style',
  inWorld(async ({ port, lines }) => {
    const get = async (path: string, headers: Record<string, string> = {}) => {
      const { status, headers: said, body } = await call(port, path, { headers });
      return { status, body: body.toString(), said };
    };
    const english = await get('/docs');
    const spanish = await get('/docs', { 'Accept-Language': 'es-ES,es;q=0.9' });
    assert.match(english.body, /^<!doctype html>\n<html lang="en">/);
    assert.match(spanish.body, /^<!doctype html>\n<html lang="es">/);
    assert.is((await get('/docs?lang=es', { 'Accept-Language': 'en' })).body, spanish.body);
    assert.equal([english.said['content-language'], spanish.said['content-language']], ['en', 'es']);
    assert.is(english.said.vary, 'Accept-Language');
    const policy = String(english.said['content-security-policy']);
    assert.match(policy, /^default-src 'none'; style-src 'sha256-[\w+/=]{44}'; img-src data:;/);
    assert.not.match(policy, /unsafe|\*|http/);
    assert.is(english.said['x-content-type-options'], 'nosniff');
    const tag = String(english.said.etag);
    assert.is.not(tag, spanish.said.etag);
    assert.equal((await get('/docs', { 'If-None-Match': tag })).status, 304);
    assert.equal((await get('/docs?lang=es', { 'If-None-Match': tag })).status, 200);
    assert.is((await get('/docs?lang=tlh')).status, 400);
    assert.is((await get('/docs?language=es')).status, 400);
    const failures = lines.filter(({ event }) => event === 'http_request_failed');
    assert.equal(
      failures.map(({ fields }) => fields.status),
      [400, 400],
    );
    assert.match(
      (await get('/metrics', { Accept: 'text/plain' })).body,
      /http_requests_total\{method="GET",route="\/docs",status="3xx"\} 1\n/,
    );
  }),
);
Page(
  'lists everything it depends on in Vary, and answers HEAD',
  inWorld(
    async ({ port }) => {
      const page = await call(port, '/docs', { headers: { Origin: 'https://log.example' } });
      assert.is(page.headers.vary, 'Origin, Accept-Language');
      const head = await call(port, '/docs', { method: 'HEAD' });
      assert.equal([head.status, head.body.length], [200, 0]);
      assert.is(head.headers['content-length'], String(page.body.length));
      assert.is(head.headers.etag, page.headers.etag);
    },
    { allowedOrigins: ['https://log.example'] },
  ),
);
Page.run();
