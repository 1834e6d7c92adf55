/** Runs one command as a process: `node verb.js append FILE …`. */
import { commands } from '../../scripts/command/main.ts';

const [word = '', ...args] = process.argv.slice(2);
const command = await commands[word]?.();
process.exitCode = (await command?.run(args)) ?? 1;
