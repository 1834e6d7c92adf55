/** Presents a message's content. JSON is handled as text, because parsing it would round numbers and drop repeated keys. Pure. */

const jsonToken = /"[^"\\]*(?:\\.[^"\\]*)*"|[{[]\s*[}\]]|[{}[\],:]|[^\s"{}[\],:]+/g;
const depthChange = (token: string): number => Number(token === '{' || token === '[') - Number(/^[}\]]/.test(token));
/** Deeper levels are not indented further, or a megabyte of brackets would become terabytes of spaces. */
const maxIndent = 20;

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Indents valid JSON, and changes nothing but the white space between its tokens. */
export function indented(json: string): string {
  let depth = 0;
  const newLine = (): string => `\n${'  '.repeat(Math.min(depth, maxIndent))}`;
  const tokens = (json.match(jsonToken) ?? []).map((token) => {
    const change = depthChange(token);
    depth += change;
    if (change < 0) return newLine() + token;
    if (change > 0 || token === ',') return token + newLine();
    return token === ':' ? ': ' : token;
  });
  return tokens.join('');
}

/** Replaces each `value` in a list of envelopes with a string that holds its JSON. */
export function withQuotedValues(envelopes: string): string {
  let [result, copied, depth, previous, start] = ['', 0, 0, '', -1];
  for (const { 0: token, index } of envelopes.matchAll(jsonToken)) {
    if (depth === 2 && token === ':' && previous === '"value"') start = index + 1;
    if (depth === 2 && start >= 0 && (token === ',' || token === '}')) {
      result += envelopes.slice(copied, start) + JSON.stringify(envelopes.slice(start, index));
      [copied, start] = [index, -1];
    }
    depth += depthChange(token);
    previous = token;
  }
  return result + envelopes.slice(copied);
}

/** The bytes as text, or null if they are not UTF-8 or contain control characters that text does not. */
export function textIn(bytes: Uint8Array): string | null {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: matching control characters is the purpose.
  return /[\u0000-\u0008\u000e-\u001a\ufffd]/.test(text) ? null : text;
}

const hexBytes = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));
export const hexOf = (bytes: Uint8Array): string => Array.from(bytes, (byte) => hexBytes[byte]).join(' ');

/** Lines of a position, 16 bytes, and the printable ones among them, as `hexdump -C` writes them. */
export function hexDump(bytes: Uint8Array): string {
  const lines = Array.from({ length: Math.ceil(bytes.length / 16) }, (_, i) => {
    const line = bytes.subarray(i * 16, i * 16 + 16);
    const printable = String.fromCharCode(...line).replace(/[^ -~]/g, '.');
    return `${(i * 16).toString(16).padStart(6, '0')}  ${hexOf(line).padEnd(47)}  ${printable}`;
  });
  return lines.join('\n');
}
