/**
 * Finds the LaTeX commands with which the report's text requests content from the build. Pure.
 *
 *   \dato{local.concurrency.latencyMs.average}{1}      a number and its format (data.ts)
 *   \codigo{protocol/epoch.ts}{nextEpoch}       a source excerpt (excerpt.ts); separate several with ` ; `
 *   \figura{failover}{leader-failure-local-failover}   a picture, by the name of its SVG; only the text uses the first argument
 */
export interface Asked {
  /** The command's location, such as `algorithms.tex:12`. */
  readonly at: string;
  readonly first: string;
  readonly second: string;
}
export interface AllAsked {
  readonly data: readonly Asked[];
  readonly excerpts: readonly Asked[];
  readonly pictures: readonly Asked[];
}

/** The contents of the LaTeX files, by file name. */
export type Texts = ReadonlyMap<string, string>;

const commented = /(?<!\\)%.*$/;

function find(texts: Texts, command: string): readonly Asked[] {
  const call = new RegExp(`\\\\${command}\\{([^{}#]+)\\}\\{([^{}#]+)\\}`, 'g');
  return [...texts].flatMap(([name, text]) =>
    text.split('\n').flatMap((line, i) =>
      [...line.replace(commented, '').matchAll(call)].map(([, first = '', second = '']) => ({
        at: `${name}:${i + 1}`,
        first,
        second,
      })),
    ),
  );
}

export const askedIn = (texts: Texts): AllAsked => ({
  data: find(texts, 'dato'),
  excerpts: find(texts, 'codigo'),
  pictures: find(texts, 'figura'),
});
