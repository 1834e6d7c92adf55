/** Lets Vite evaluate modules that start workers, again after each edit. Prints the steps, between which the library's warnings appear. */
import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'vite';

mkdirSync('reloading');
process.chdir('reloading');
const say = (text) => process.stdout.write(`${text}\n`);
Object.assign(globalThis, { notice: (text) => /hot reload/.test(text) && say(text) });
const server = { middlewareMode: true, ws: false, watch: null };
const vite = await createServer({ server, logLevel: 'silent', optimizeDeps: { noDiscovery: true } });

let edits = 0;
/** A file's time is coarser than the clock, so this sets it. */
async function edit() {
  await new Promise((resolve) => setTimeout(resolve, 5));
  writeFileSync('handler.js', `export const handle = () => ${++edits};`);
  utimesSync('handler.js', new Date(), new Date());
  vite.moduleGraph.invalidateAll();
}

async function load(name, code) {
  const head = `
    import { openLog } from 'distributed-log';
    import { handle } from './handler.js';
    const open = () => openLog({ dir: 'data', notice });
    export const log = await open();`;
  if (code) writeFileSync(`${name}.js`, `${head}\n${code}`);
  await edit();
  return (await vite.ssrLoadModule(`/${name}.js`)).log;
}

say('a loop');
await load('loop', "for (let i = 0; i < 3; i++) (await open()).queue('a').work(handle);");
say('a second module');
await load('second', "log.queue('a').work(handle);");
say('a log that was closed');
await (await load('closed', "log.queue('b').work(handle);")).close();
await load('closed');

say('the advice');
await load('mended', "globalThis.worker?.stop(); globalThis.worker = log.queue('c').work(handle);");
const log = await load('mended');
for (const job of await log.queue('c').addAll([1, 2, 3, 4]))
  if ((await job.result()) !== edits) say('old code has run');

say('a group');
await load('group', "log.consume('d', { streams: 'd' }, () => {});");
await load('group');
say('once more');
await load('group');
process.exit();
