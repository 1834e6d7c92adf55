/**
 * `distributed-log token NAME --may RIGHTS`: makes a token, and the line by which nodes know it.
 *
 * T1. The token goes to standard output, once, and nowhere else.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { rights } from '../../http/door/rights.ts';
import { makeToken, nameAccepted, namePattern, rightsIn, tokensIn } from '../../http/door/tokenFile.ts';
import { messageOf } from '../node/messageOf.ts';
import { textOf } from '../node/textFile.ts';
import { Arguments } from './arguments.ts';
import { called } from './called.ts';
import type { Command } from './command.ts';
import { exitCodes } from './ending.ts';

const name = `${called} token`;

export const token: Command = {
  summary: 'makes a token for a person or a program, with a name and rights of its own',
  help: `${name} NAME --may RIGHTS [--file FILE]

Shows the token once. Nodes know it by the line that is made with it, in the file that their TOKENS_FILE names.

  --may RIGHTS          some of ${rights.join(', ')}, with commas between them
  --file FILE           adds the line to this file; else it is shown, too
  --json                one object: {"name":"anna","may":["read"],"token":"…","line":"…"}`,
  run: async (args) => {
    const given = new Arguments(args, {
      flags: ['json'],
      values: ['may', 'file'],
      files: [0, Number.POSITIVE_INFINITY],
    });
    const [who = '', ...more] = given.files;
    const may = rightsIn(given.text('may') ?? '');
    if (!namePattern.test(who) || more.length > 0)
      given.faults.push(`NAME: ${[who, ...more].join(' ') || '(nothing given)'}; accepted: ${nameAccepted}`);
    if (may === undefined)
      given.faults.push(`--may: ${given.text('may') ?? '(nothing given)'}; accepted: some of ${rights.join(', ')}`);
    if (given.faults.length > 0 || may === undefined) {
      process.stderr.write(`${name}:\n  ${given.faults.join('\n  ')}\n${name} --help says more.\n`);
      return exitCodes.misused;
    }
    const { token, line } = makeToken(who, may);
    const file = given.text('file');
    let where = `Put this line into the file that TOKENS_FILE names, at each node:\n${line}`;
    if (file !== undefined) {
      try {
        where = `Its line is in ${file}, which each node needs as TOKENS_FILE.${add(line, who, file)}`;
      } catch (error) {
        process.stderr.write(`No token was made. ${file}: ${messageOf(error)}\n`);
        return exitCodes.failed;
      }
    }
    const error = await print(given.has('json') ? JSON.stringify({ name: who, may, token, line }) : token);
    if (error) {
      const toDo = file === undefined ? '' : ` Remove the last line of ${file}, and run the command again.`;
      process.stderr.write(`The token could not be shown, and is lost: ${messageOf(error)}.${toDo}\n`);
      return exitCodes.failed;
    }
    process.stderr.write(`This token is not shown again. ${where}\n`);
    return exitCodes.done;
  },
};

const print = (line: string): Promise<Error | null | undefined> =>
  new Promise((resolve) => process.stdout.once('error', resolve).write(`${line}\n`, resolve));

/** Behind what is there, which must be right. Returns what else is to be said. */
function add(line: string, who: string, file: string): string {
  const bytes = existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
  const text = textOf(bytes);
  const isKnown = tokensIn(text).some(({ name: other }) => other === who);
  if (bytes[0] === 0xff || bytes[0] === 0xfe) throw new Error('it is UTF-16; save it as UTF-8 first');
  appendFileSync(file, `${text === '' || /[\r\n]$/.test(text) ? '' : '\n'}${line}\n`);
  return isKnown ? ` ${who} has another one there: remove that line once nobody uses it.` : '';
}
