/** The output of a running experiment: permanent lines, and on a terminal a progress line that is updated in place. */
const everyMs = 2_000;

export interface Say {
  line(text: string): void;
  /** Reports progress, at once on a terminal and otherwise at most every `everyMs`. */
  progress(text: string): void;
}

export function sayOn(output: NodeJS.WriteStream): Say {
  let printedAt = 0;
  let isOpen = false;
  const clear = (): void => {
    if (isOpen) output.write('\r\u001b[K');
    isOpen = false;
  };
  return {
    line(text) {
      clear();
      output.write(`${text}\n`);
    },
    progress(text) {
      if (output.isTTY) {
        clear();
        output.write(`  ${text}`.slice(0, output.columns - 1));
        isOpen = true;
      } else if (performance.now() - printedAt >= everyMs) {
        printedAt = performance.now();
        output.write(`  ${text}\n`);
      }
    },
  };
}
