/** The output of the cluster script: either readable lines, or JSON events for programs. */

/** A line without an event appears only in the readable output. */
export type Say = (line: string, event?: string, facts?: Readonly<Record<string, unknown>>) => void;

export const printText: Say = (line) => {
  process.stdout.write(`${line}\n`);
};

/** Prints one JSON event per line. */
export const printJson: Say = (_line, event, facts) => {
  if (event !== undefined) process.stdout.write(`${JSON.stringify({ event, ...facts })}\n`);
};
