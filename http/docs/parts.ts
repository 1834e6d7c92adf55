/** Renders the parts of the page at /docs: calls, schemas and the error table. */

import type { Call, Language, WebSocketTalk } from '../../api/call.ts';
import { type Contents, mediaTypes } from '../../api/content.ts';
import { type ErrorCode, errors } from '../../api/errors.ts';
import type { Example } from '../../api/examples.ts';
import type { Schema } from '../../api/schema/jsonSchema.ts';
import { html, type Markup, type Part, prose } from '../answer/markup.ts';
import { curlOf, streamCommandOf } from './openapi/commands.ts';
import { templateOf } from './openapi/document.ts';
import { byStatus, errorValue, ownErrorsOf, rightsOf } from './openapi/errorAnswers.ts';
import { type Parameter, parametersOf } from './openapi/parameters.ts';
import type { Words } from './words.ts';

/** The context that all parts share. */
export interface Reader {
  readonly language: Language;
  readonly words: Words;
  /** The base URL for the example commands. */
  readonly base: string;
}

/** Descriptions are in English. A page in another language marks them as such for screen readers. */
const englishIn = ({ language }: Reader): Markup => (language === 'en' ? html`` : html` lang="en"`);

const joined = (parts: readonly Part[], between: Part): Part[] =>
  parts.flatMap((part, i) => (i === 0 ? [part] : [between, part]));

/** One row of a definition list. */
const row = (term: Part, meaning: Part): Markup => html`<div><dt>${term}</dt><dd>${meaning}</dd></div>
`;

const code = (text: string): Markup => html`<code>${text}</code>`;

// -------------------------------------------------------------------------------------------------------- schemas

export function kindOf(schema: Schema, reader: Reader): Part {
  const { words } = reader;
  const { $ref, items, type } = schema;
  const oneOf = schema.oneOf ?? schema.anyOf;
  if ($ref !== undefined) {
    const name = $ref.slice($ref.lastIndexOf('/') + 1);
    return html`<a href="#schema-${name}">${name}</a>`;
  }
  if (oneOf)
    return joined(
      oneOf.map((one) => kindOf(one, reader)),
      ` ${words.or} `,
    );
  if (schema.enum)
    return joined(
      schema.enum.map((value) => code(JSON.stringify(value))),
      ` ${words.or} `,
    );
  if (schema.const !== undefined) return code(JSON.stringify(schema.const));
  if (items) return [`${words.listOf} `, kindOf(items, reader)];
  if (schema.properties) {
    const members = Object.entries(schema.properties).map(([name, member]) => [
      code(name),
      ': ',
      kindOf(member, reader),
    ]);
    return ['{ ', joined(members, ', '), ' }'];
  }
  if (type === undefined) return words.anyValue;
  return html`<span lang="en">${[type].flat().join(' | ')}</span>`;
}

/** A maximum that is too large to matter is left out. */
function rangeOf(min: number | undefined, max: number | undefined): string {
  if (max === undefined || max >= 2 ** 52) return `≥ ${min}`;
  return min === undefined ? `≤ ${max}` : `${min} … ${max}`;
}

/** The bounds and the default, in short notation. */
function boundsOf(schema: Schema, { words }: Reader): Part {
  const { minimum, maximum, maxLength, minItems, maxItems, pattern } = schema;
  const bounds: Part[] = [];
  if (minimum !== undefined || maximum !== undefined) bounds.push(rangeOf(minimum, maximum));
  if (maxItems !== undefined) bounds.push(rangeOf(minItems ?? 0, maxItems));
  if (maxLength !== undefined) bounds.push(rangeOf(undefined, maxLength));
  if (pattern !== undefined) bounds.push(code(pattern));
  if (schema.default !== undefined) bounds.push([`${words.defaultIs} `, code(String(schema.default))]);
  return bounds.map((bound) => [', ', bound]);
}

/** Detects the enum of all error codes. It would bury the other fields, so we link to the error table instead. */
const isCodes = ({ enum: values }: Schema): boolean =>
  values !== undefined && values.length === Object.keys(errors).length;

/** The description of an object ends with its rules about which fields go together. */
const descriptionOf = ({ description, allOf = [] }: Schema): string =>
  [description, ...allOf.map((rule) => rule.description)].filter(Boolean).join(' ');

function membersOf({ properties = {}, required = [] }: Schema, reader: Reader): Markup {
  const rows = Object.entries(properties).map(([name, member]) => {
    const optional = required.includes(name) ? undefined : `(${reader.words.optional}) `;
    const kind = isCodes(member)
      ? html`<a href="#errors">${reader.words.allErrors}</a>`
      : [kindOf(member, reader), boundsOf(member, reader)];
    return row(
      html`<code>${name}</code> <span class="kind">${optional}${kind}</span>`,
      html`<p${englishIn(reader)}>${prose(descriptionOf(member))}</p>`,
    );
  });
  return html`<dl class="members">${rows}</dl>`;
}

export const schemaPart = (name: string, schema: Schema, reader: Reader): Markup =>
  html`<article id="schema-${name}"><h3${englishIn(reader)}><a href="#schema-${name}">${name}</a></h3>
<p${englishIn(reader)}>${prose(descriptionOf(schema))}</p>
${schema.properties ? membersOf(schema, reader) : html`<p class="kind">${kindOf(schema, reader)}${boundsOf(schema, reader)}</p>`}
</article>
`;

// ----------------------------------------------------------------------------------------------------- calls

function parametersPart(parameters: readonly Parameter[], reader: Reader): Part {
  if (parameters.length === 0) return undefined;
  const { words } = reader;
  const rows = parameters.map(({ name, in: place, schema, description, required }) =>
    row(
      html`<code>${name}</code> <span class="kind">${words[place]}, ${required && place !== 'path' && `${words.required}, `}${kindOf(schema, reader)}${boundsOf(schema, reader)}</span>`,
      html`<p${englishIn(reader)}>${prose(description)}</p>`,
    ),
  );
  return html`<h4>${words.parameters}</h4><dl class="members">${rows}</dl>`;
}

function contentsPart(contents: Contents, reader: Reader): Part {
  const { words } = reader;
  return Object.entries(contents).map(([type, { schema, itemSchema }]) => {
    const unit = type === mediaTypes.eventStream ? words.eachEvent : words.eachLine;
    const kind = itemSchema ? [`${unit}: `, kindOf(itemSchema, reader)] : kindOf(schema, reader);
    return html`<p><code>${type}</code> <span class="kind">${kind}</span></p>`;
  });
}

const bodyPart = ({ body }: Call, reader: Reader): Part =>
  body &&
  html`<h4>${reader.words.body}</h4><dl class="members">${row(
    html`<span class="kind">${reader.words[body.isOptional ? 'optional' : 'required']}</span>`,
    contentsPart(body.contents, reader),
  )}</dl>`;

function answersPart({ answers }: Call, reader: Reader): Part {
  if (answers.length === 0) return undefined;
  const rows = answers.map(({ status, description, headers, contents = {} }) =>
    row(html`<code>${status}</code> <span class="kind">${joined(headers.map(code), ', ')}</span>`, [
      html`<p${englishIn(reader)}>${prose(description)}</p>`,
      contentsPart(contents, reader),
    ]),
  );
  return html`<h4>${reader.words.answers}</h4><dl class="members">${rows}</dl>`;
}

/** Lists error codes, one line per HTTP status. */
export const codesPart = (codes: readonly ErrorCode[], ...more: readonly Part[]): Markup => {
  const rows = [...byStatus(codes)].map(([status, names]) => {
    const links = names.map((name) => html`<a href="#error-${name}"><code>${name}</code></a> `);
    return html`<li><b>${status}</b> <span>${links}</span></li>`;
  });
  return html`<ul class="codes">${rows}${more}</ul>`;
};

function errorsPart(call: Call, { words }: Reader): Markup {
  const write =
    call.effect !== 'read' ? html`<li><a href="#errors-of-writes">${words.andOfEveryWrite}</a></li>` : undefined;
  const common = html`<li><a href="#errors-of-calls">${words.andOfEveryCall}</a></li>`;
  return html`<h4>${words.errors}</h4>${codesPart(ownErrorsOf(call), write, common)}`;
}

/** The example's response body, as the node would send it. */
function answerText({ answer, code: error, detail, type = mediaTypes.json }: Example): string | undefined {
  if (error !== undefined) return JSON.stringify(errorValue(error, detail));
  if (answer === undefined) return undefined;
  return type === mediaTypes.json ? JSON.stringify(answer) : String(answer).trimEnd();
}

/** A label for an example, with the request type and the response status. */
function labelOf({ body, status, code: error, type = mediaTypes.json }: Example, { words }: Reader): string {
  const comes = status === undefined ? words.noAnswer : `${status} ${error ?? type}`;
  return body === undefined ? `→ ${comes}` : `${body.type} → ${comes}`;
}

const shown = (label: string, command: string, answer: string | undefined): Markup =>
  html`<p class="label">${label}</p><pre class="command"><code>${command}</code></pre>${
    answer === undefined ? undefined : html`<pre><code>${answer}</code></pre>`
  }`;

function examplesPart(call: Call, reader: Reader): Markup {
  const { examples, webSocket } = call;
  const commands = examples.map((example) =>
    shown(labelOf(example, reader), curlOf(call, example, reader.base), answerText(example)),
  );
  const stream =
    webSocket && shown('→ 101', streamCommandOf(webSocket, reader.base), JSON.stringify(webSocket.example.line));
  return html`<h4>${reader.words.examples}</h4>${stream}${commands}`;
}

function webSocketPart({ send, receive, lineSchema, closeCodes }: WebSocketTalk, reader: Reader): Markup {
  const { words } = reader;
  const lang = englishIn(reader);
  const codes = Object.entries(closeCodes).map(
    ([number, meaning]) => html`<p${lang}><code>${number}</code> ${meaning}</p>`,
  );
  const each = html`<p class="kind">${words.eachLine}: ${kindOf(lineSchema, reader)}</p>`;
  return html`<h4>WebSocket</h4><dl class="members">${[
    row(words.send, html`<p${lang}>${prose(send)}</p>`),
    row(words.receive, [html`<p${lang}>${prose(receive)}</p>`, each]),
    row(words.closeCodes, codes),
  ]}</dl>`;
}

function rightsPart(call: Call, words: Words): Part {
  const rights = rightsOf(call).map(code);
  return rights.length > 0 && [`${words.tokenMay} `, joined(rights, ` ${words.or} `), '.'];
}

export function callPart(call: Call, reader: Reader): Markup {
  const { id, method, path, summary, description, topic, effect, webSocket } = call;
  const { words } = reader;
  return html`<article id="${id}"><h3><a href="#${id}">${summary[reader.language]}</a></h3>
<p class="route"><span class="method ${method}">${method}</span> ${templateOf(path)}</p>
<p${englishIn(reader)}>${prose(description)}</p>
${topic === 'chaos' && html`<p class="note">${words.onlyChaos}</p>`}${effect !== 'read' && html`<p class="note">${words.needsToken} ${rightsPart(call, words)}</p>`}
${parametersPart(parametersOf(call), reader)}${bodyPart(call, reader)}${answersPart(call, reader)}
${webSocket && webSocketPart(webSocket, reader)}${errorsPart(call, reader)}${examplesPart(call, reader)}
</article>
`;
}

// --------------------------------------------------------------------------------------------------------- errors

/** Lets a long name wrap after each underscore. */
const breakable = (name: string): Part => joined(name.split(/(?<=_)/), html`<wbr>`);

export function errorTable(codes: readonly ErrorCode[], reader: Reader): Markup {
  const { words } = reader;
  const rows = codes.map((name) => {
    const { status, error, hint } = errors[name];
    return html`<tr id="error-${name}"><th scope="row"><code>${breakable(name)}</code></th><td>${status}</td><td${englishIn(
      reader,
    )}>${error}. ${hint}</td></tr>
`;
  });
  return html`<table><thead><tr><th scope="col">${words.code}</th><th scope="col">${words.status}</th><th scope="col">${
    words.meaning
  }</th></tr></thead><tbody>
${rows}</tbody></table>`;
}
