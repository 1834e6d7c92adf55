/** Runs one command as a process: `node verb.js append FILE …`. */
import type { Command } from '../../scripts/command/command.ts';

const [word = '', ...args] = process.argv.slice(2);
const module = (await import(`../../scripts/command/${word}.js`)) as Readonly<Record<string, Command>>;
process.exitCode = (await module[word]?.run(args)) ?? 1;
