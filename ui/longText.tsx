/** A user's text of several lines. A long one is cut until the user asks for all of it, because it may have megabytes. */
import { useState } from 'preact/hooks';
import { manyLines } from './messages/rowWindow.ts';
import { wordsOf } from './preferences.ts';
import { cut } from './queues/jobs.ts';
import { dictionary } from './words.ts';

const texts = dictionary({ showAll: 'Show all of it' }, { showAll: 'Mostrarlo entero' });

export function LongText({ of, cutAt = 4_000 }: { readonly of: string; readonly cutAt?: number }) {
  const [isWhole, setWhole] = useState(false);
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard. */}
      <pre tabIndex={0}>{manyLines(isWhole ? of : cut(of, cutAt))}</pre>
      {!isWhole && of.length > cutAt && (
        <button type="button" class="small" onClick={() => setWhole(true)}>
          {wordsOf(texts).showAll}
        </button>
      )}
    </>
  );
}
