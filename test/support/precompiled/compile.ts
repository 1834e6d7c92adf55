/**
 * `node compile.js SCRIPT FOLDER` bundles a script with all that it imports, and compiles every function to bytecode.
 * `FOLDER/start.cjs` runs the result. See precompiled.ts.
 */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { isBuiltin } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';
import { build, type Plugin } from 'esbuild';

/** Replaces the imports of Node's own modules, and `import.meta`, because only an ES module may contain them. */
const plainScript: Plugin = {
  name: 'plain script',
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^[a-z]/ }, ({ path, kind }) =>
      isBuiltin(path) && kind !== 'require-call' ? { path, namespace: 'builtin' } : undefined,
    );
    onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({ contents: `module.exports = require('${path}');` }));
    onLoad({ filter: /\.m?js$/ }, async ({ path }) => ({
      contents: (await readFile(path, 'utf8')).replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path).href)),
    }));
  },
};

/** Returns the source of a function that takes `require`. It is async, because the script may use top-level await. */
async function bundle(script: string): Promise<string> {
  const { outputFiles } = await build({
    // As the entry point, the script would keep its `export` statements.
    stdin: { contents: `import ${JSON.stringify(script)};`, resolveDir: dirname(script) },
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
    // The first is a native addon. The second is a whole node, which only `distributed-log node` loads.
    external: ['dtrace-provider', '../serve.js'],
    plugins: [plainScript],
    logLevel: 'error',
  });
  return `(async function (require) {'use strict';\n${outputFiles[0]?.text}\n})`;
}

function bytecodeOf(code: string, filename: string): Buffer {
  setFlagsFromString('--no-lazy');
  const compiled = new Script(code, { filename });
  setFlagsFromString('--lazy'); // V8 accepts bytecode only if it was saved with the same flags.
  return compiled.createCachedData();
}

const starterOf = (script: string): string => `
const { readFileSync } = require('node:fs');
const { Script } = require('node:vm');
const filename = __dirname + '/bundle.js';
const cachedData = readFileSync(__dirname + '/bytecode');
process.argv[1] = ${JSON.stringify(script)};
new Script(readFileSync(filename, 'utf8'), { filename, cachedData }).runInThisContext()(require);
`;

const [script = '', folder = ''] = process.argv.slice(2);
const code = await bundle(script);
const draft = `${folder}.${process.pid}`;
mkdirSync(draft, { recursive: true });
writeFileSync(join(draft, 'bundle.js'), code);
writeFileSync(join(draft, 'bytecode'), bytecodeOf(code, join(folder, 'bundle.js')));
writeFileSync(join(draft, 'start.cjs'), starterOf(script));
try {
  renameSync(draft, folder);
} catch (error) {
  if (!existsSync(folder)) throw error;
  rmSync(draft, { recursive: true }); // Another test file was faster.
}
