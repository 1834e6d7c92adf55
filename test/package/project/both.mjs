/** Runs the scenarios with the imported and the required package, in both roles. Prints how many copies those are. */
import * as imported from './imported.mjs';
import required from './required.cjs';
import scenarios from './scenarios.cjs';

await scenarios.run(imported, required);
await scenarios.run(required, imported);
process.stdout.write(`copies: ${new Set([imported.client.connect, required.client.connect]).size}\n`);
